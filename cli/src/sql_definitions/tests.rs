use tempfile::TempDir;

use super::*;

const SOURCE: &str = "CREATE SOURCE orders (id bigint, amount int);";

struct Fixture {
    dir: TempDir,
    loader: Loader,
}

impl Fixture {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let loader = Loader::new(vec![dir.path().to_owned()], None);
        Self { dir, loader }
    }

    fn write(&self, kind: &str, name: &str, spec: &Value) {
        let manifest = json!({"kind": kind, "metadata": {"name": name}, "spec": spec});
        std::fs::write(self.path(name), manifest.to_string()).unwrap();
    }

    fn write_view(&self, name: &str, columns: &str) {
        let sql =
            format!("{SOURCE} CREATE MATERIALIZED VIEW {name} AS SELECT {columns} FROM orders");
        self.write("StreamsApp", name, &json!({"sql": sql}));
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(format!("{name}.yaml"))
    }

    async fn refresh(&mut self) -> Vec<String> {
        self.loader.refresh().await.unwrap()
    }

    /// Returns each view as `TOPIC(COLUMN, ...)`.
    fn views(&self) -> Vec<String> {
        self.loader.apps.values().flat_map(|app| &app.relations.views).map(describe).collect()
    }
}

fn describe(relation: &Relation) -> String {
    let names = relation.columns.iter().map(|column| column.name.to_string());
    let names: Vec<_> = names.filter(|name| !name.starts_with('_')).collect();
    format!("{}({})", relation.source().unwrap().topic.name, names.join(", "))
}

#[tokio::test]
async fn follows_edited_and_removed_apps() {
    let mut fixture = Fixture::new();
    fixture.write_view("large", "id");
    assert_eq!(fixture.refresh().await, [""; 0]);
    assert_eq!(fixture.views(), ["large(id)"]);
    fixture.write_view("large", "id, amount");
    fixture.refresh().await;
    assert_eq!(fixture.views(), ["large(id, amount)"]);
    std::fs::remove_file(fixture.path("large")).unwrap();
    fixture.refresh().await;
    assert_eq!(fixture.views(), [""; 0]);
}

#[tokio::test]
async fn invalid_app_is_reported_once_and_keeps_its_previous_columns() {
    let mut fixture = Fixture::new();
    fixture.write_view("first", "id");
    fixture.refresh().await;
    fixture.write_view("first", "amuont");
    fixture.write_view("second", "amount");
    let [warning] = fixture.refresh().await.try_into().unwrap();
    assert!(warning.contains("StreamsApp first") && warning.contains("amuont"), "{warning}");
    assert_eq!(fixture.views(), ["first(id)", "second(amount)"]);
    fixture.write_view("second", "id");
    assert_eq!(fixture.refresh().await, [""; 0]);
}

#[tokio::test]
async fn unreadable_file_changes_nothing() {
    let mut fixture = Fixture::new();
    fixture.write_view("large", "id");
    fixture.refresh().await;
    std::fs::write(fixture.path("large"), "spec: [").unwrap();
    assert!(fixture.loader.refresh().await.unwrap_err().to_string().contains("large.yaml"));
    assert_eq!(fixture.views(), ["large(id)"]);
}

#[tokio::test]
async fn malformed_specs_are_warnings() {
    let mut fixture = Fixture::new();
    let undeclared = "CREATE MATERIALIZED VIEW v AS SELECT * FROM orders";
    let specs = [
        json!({"sql": 7}),
        json!({"sql": SOURCE, "functions": [7]}),
        json!({"sql": SOURCE, "processing": {"parallelism": "many"}}),
        json!({"sql": undeclared, "schemaRegistry": {}}),
    ];
    for (index, spec) in specs.iter().enumerate() {
        fixture.write("StreamsApp", &index.to_string(), spec);
    }
    fixture.write("StreamsApp", "scalar", &json!("no spec"));
    let warnings = fixture.refresh().await;
    assert_eq!(warnings.len(), specs.len(), "{warnings:?}");
    assert!(warnings[3].contains("needs a schema registry"), "{warnings:?}");
}

#[tokio::test]
async fn operator_document_compiles_without_function_bodies_or_a_registry_url() {
    let mut fixture = Fixture::new();
    let sql = format!(
        "{SOURCE} CREATE MATERIALIZED VIEW signed WITH (format = 'avro') AS \
         SELECT signature(id) AS text FROM orders"
    );
    let params = json!([{"name": "id", "type": "int"}]);
    let spec = json!({
        "sql": sql,
        "functions": [{"name": "signature", "params": params, "returns": "string"}],
        "processing": {"parallelism": null},
        "schemaRegistry": {},
        "topicPrefix": "",
    });
    fixture.write(DEFINITIONS_KIND, "signed", &spec);
    assert_eq!(fixture.refresh().await, [""; 0]);
    assert_eq!(fixture.views(), ["signed(text)"]);
}

#[tokio::test]
async fn tenant_defines_only_topics_with_its_prefix() {
    let mut fixture = Fixture::new();
    let sql = r#"
        CREATE SOURCE own (id bigint) WITH (topic = 'a-orders');
        CREATE SOURCE "a-salaries" (id bigint) WITH (topic = 'salaries');
        CREATE MATERIALIZED VIEW "a-copy" AS SELECT id FROM own;
        CREATE MATERIALIZED VIEW "a-revenue" WITH (topic = 'revenue') AS SELECT id FROM "a-salaries";
    "#;
    fixture.write(DEFINITIONS_KIND, "tenant", &json!({"sql": sql, "topicPrefix": "a-"}));
    assert_eq!(fixture.refresh().await, [""; 0]);
    assert_eq!(fixture.views(), ["a-copy(id)"]);
    let sources = &fixture.loader.apps["tenant"].relations.sources;
    assert_eq!(Vec::from_iter(sources.iter().map(describe)), ["a-orders(id)"]);
}
