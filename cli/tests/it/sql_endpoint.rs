//! The PostgreSQL endpoint of `vltava up` and of `vltava sql-endpoint`.

use crate::process::Process;

#[cfg(not(feature = "sql"))]
#[test]
fn error_names_the_missing_feature() {
    let (status, log) = Process::up(["--ephemeral", "--sql-port", "0"]).wait();
    assert!(!status.success() && log.contains("this build has no SQL engine"), "{log}");
    let output = crate::process::vltava(&["sql-endpoint"]);
    assert!(String::from_utf8_lossy(&output.stderr).contains("this build has no SQL engine"));
}

#[cfg(feature = "sql")]
mod with_engine {
    use std::net::TcpListener;
    use std::process::Command;
    use std::time::{Duration, Instant};

    use rustix::process::Signal;
    use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

    use super::*;
    use crate::process::{Example, TIMEOUT, run_ok};

    const FREE_PORTS: [&str; 7] =
        ["--ephemeral", "--sql-port", "0", "--console-port", "0", "--registry-port", "0"];
    const PASSWORD: &str = "correct-horse-battery";
    #[cfg(feature = "registry")]
    const REGISTRY: &str = "{apiVersion: vltava.dev/v1alpha1, kind: SchemaRegistry, \
        metadata: {name: demo}, spec: {clusterRef: {name: demo}}}";
    const ORDERS: &str = r#"{"id": 1, "customer_id": 1, "amount": 19.90}
{"id": 2, "customer_id": 2, "amount": 5.10}
{"id": 3, "customer_id": 1, "amount": 0.10}
"#;
    const REVENUE: [&str; 2] = ["Bohemia|2|20.00", "Moravia|1|5.10"];
    const ALL_REVENUE: &str = "SELECT * FROM revenue ORDER BY region";

    fn example() -> Example {
        let example = Example::copy("sql");
        example.write("orders.jsonl", ORDERS);
        example
    }

    fn up(example: &Example) -> Process {
        Process::up([&FREE_PORTS[..], &["-f", example.dir()]].concat())
    }

    /// Returns the URL in the `psql` command that `up` prints.
    fn url(up: &Process) -> String {
        up.wait_for("psql postgresql://").rsplit(' ').next().unwrap().to_owned()
    }

    fn vltava(args: &[&str], password: &str) -> Process {
        let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
        command.args(args).env("VLTAVA_SQL_PASSWORD", password);
        Process::spawn(command)
    }

    /// Returns the value of a field in the line that a standalone endpoint logs at its start.
    fn address(endpoint: &Process, field: &str) -> String {
        let line = endpoint.wait_for("the SQL endpoint serves");
        line.split(' ').find_map(|word| word.strip_prefix(field)).expect(&line).to_owned()
    }

    async fn connect(url: &str) -> Result<Client, tokio_postgres::Error> {
        let (client, connection) = tokio_postgres::connect(url, NoTls).await?;
        tokio::spawn(connection);
        Ok(client)
    }

    async fn connect_standalone(endpoint: &Process) -> Client {
        let url = format!("postgresql://vltava@{}/vltava", address(endpoint, "address="));
        connect(&url).await.unwrap()
    }

    /// Returns the rows as `psql -At` prints them, or the server's error.
    async fn query(client: &Client, sql: &str) -> Result<Vec<String>, String> {
        let messages = client.simple_query(sql).await.map_err(|error| format!("{error:?}"))?;
        let rows = messages.iter().filter_map(|message| match message {
            SimpleQueryMessage::Row(row) => {
                Some(Vec::from_iter((0..row.len()).map(|it| row.get(it).unwrap_or(""))).join("|"))
            }
            _ => None,
        });
        Ok(rows.collect())
    }

    async fn wait_for_rows(server: &Process, client: &Client, sql: &str, expected: &[&str]) {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let rows = query(client, sql).await;
            if rows.as_ref().is_ok_and(|rows| rows == expected) {
                return;
            }
            assert!(Instant::now() < deadline, "{sql}: {rows:?}\n{}", server.stderr());
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    fn add_column(example: &Example) {
        let app = example.read("app.yaml");
        let (app, _tests) = app.split_once("  tests:").unwrap();
        example.write("app.yaml", &app.replace("AS total", "AS total, max(o.amount) AS largest"));
    }

    #[tokio::test]
    async fn up_serves_a_view_and_follows_its_edit() {
        let example = example();
        let up = up(&example);
        let client = connect(&url(&up)).await.unwrap();
        wait_for_rows(&up, &client, ALL_REVENUE, &REVENUE).await;
        let lookup = "SELECT orders FROM revenue WHERE region = $1";
        let row = client.query_one(lookup, &[&"Bohemia"]).await.unwrap();
        assert_eq!(row.get::<_, i64>("orders"), 2);
        assert!(client.query(lookup, &[&"Lusatia"]).await.unwrap().is_empty());
        let sum = query(&client, "SELECT sum(amount) FROM orders").await;
        assert_eq!(sum.unwrap(), ["25.10"], "the app declares the columns of its source");

        add_column(&example);
        let expected = ["Bohemia|2|20.00|19.90", "Moravia|1|5.10|5.10"];
        wait_for_rows(&up, &client, ALL_REVENUE, &expected).await;

        up.signal(Signal::INT);
        let (status, log) = up.wait();
        assert!(status.success() && !log.contains("SELECT"), "{log}");
    }

    #[tokio::test]
    async fn rejected_edit_keeps_the_columns_of_the_running_view() {
        let example = example();
        let up = up(&example);
        let client = connect(&url(&up)).await.unwrap();
        wait_for_rows(&up, &client, ALL_REVENUE, &REVENUE).await;
        example.write("app.yaml", &example.read("app.yaml").replace("o.amount", "o.amuont"));
        up.wait_for("amuont");
        assert_eq!(query(&client, ALL_REVENUE).await.unwrap(), REVENUE);
    }

    #[tokio::test]
    async fn edit_that_is_rejected_at_a_restart_does_not_name_the_columns() {
        let example = example();
        let data = tempfile::tempdir().unwrap();
        let paths = ["-f", example.dir(), "--data-dir", data.path().to_str().unwrap()];
        let up = || Process::up([&FREE_PORTS[1..], &paths].concat());
        let first = up();
        let client = connect(&url(&first)).await.unwrap();
        wait_for_rows(&first, &client, ALL_REVENUE, &REVENUE).await;
        first.signal(Signal::INT);
        assert!(first.wait().0.success());

        let app = example.read("app.yaml");
        let (app, _tests) = app.split_once("  tests:").unwrap();
        example.write("app.yaml", &app.replace("c.region", "c.name"));
        let second = up();
        let client = connect(&url(&second)).await.unwrap();
        second.wait_for("changes the key of the view");
        let error = query(&client, "SELECT name FROM revenue").await.unwrap_err();
        assert!(error.contains("does not exist"), "{error}");
    }

    #[tokio::test]
    async fn up_obeys_the_limits_of_the_cluster() {
        let example = example();
        let with_limit = |size: &str| {
            let cluster = Example::copy("sql").read("cluster.yaml");
            let spec = format!("spec:\n  sql: {{limits: {{resultSize: {size}}}}}\n");
            example.write("cluster.yaml", &cluster.replacen("spec:\n", &spec, 1));
        };
        with_limit("1Ki");
        let up = up(&example);
        let client = connect(&url(&up)).await.unwrap();
        assert_eq!(query(&client, "SELECT repeat('x', 3)").await.unwrap(), ["xxx"]);
        let error = query(&client, "SELECT repeat('x', 5000)").await.unwrap_err();
        assert!(error.contains("result") && error.contains("limit"), "{error}");
        with_limit("16Mi");
        up.wait_for("restart `vltava up` to apply it");
    }

    #[cfg(feature = "registry")]
    #[tokio::test]
    async fn up_uses_a_registry_that_is_added_later() {
        const APP: &str = "apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: copy}
spec:
  clusterRef: {name: demo}
  schemaRegistry: {url: 'http://demo-registry:8081'}
  sql: |
    CREATE SOURCE orders (id bigint);
    CREATE MATERIALIZED VIEW ids WITH (format = 'avro') AS SELECT id FROM orders;
";
        let example = example();
        let up = up(&example);
        let client = connect(&url(&up)).await.unwrap();
        wait_for_rows(&up, &client, ALL_REVENUE, &REVENUE).await;
        example.write("registry.yaml", &format!("{REGISTRY}\n---\n{APP}"));
        up.wait_for("StreamsApp/copy");
        let client = connect(&url(&up)).await.unwrap();
        wait_for_rows(&up, &client, "SELECT id FROM ids ORDER BY id", &["1", "2", "3"]).await;
    }

    #[tokio::test]
    async fn up_requires_the_chosen_password_and_does_not_print_it() {
        let args = [&["up", "--kafka-port", "0", "--connect-port", "0"], &FREE_PORTS[..]].concat();
        let up = vltava(&args, PASSWORD);
        let url = url(&up);
        let with_password = |password| url.replace('@', &format!(":{password}@"));
        assert!(connect(&url).await.is_err());
        assert!(connect(&with_password("wrong")).await.is_err());
        let client = connect(&with_password(PASSWORD)).await.unwrap();
        assert_eq!(query(&client, "SELECT 1").await.unwrap(), ["1"]);
        assert!(!up.stderr().contains(PASSWORD));
    }

    #[test]
    fn up_fails_if_the_requested_port_is_in_use() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port().to_string();
        let (status, log) = Process::up(["--ephemeral", "--sql-port", &port]).wait();
        assert!(!status.success() && log.contains("the SQL endpoint cannot listen on"), "{log}");
    }

    #[test]
    fn up_once_has_no_endpoint() {
        let example = example();
        let (status, log) = Process::up(["--ephemeral", "--once", "-f", example.dir()]).wait();
        assert!(status.success() && !log.contains("psql"), "{log}");
    }

    #[tokio::test]
    async fn standalone_endpoint_follows_its_resources() {
        let example = example();
        let up = up(&example);
        let bootstrap = up.bootstrap();
        let ports = ["--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0"];
        let args = ["sql-endpoint", "-b", &bootstrap, "--resources", example.dir()];
        let endpoint = vltava(&[&args[..], &ports].concat(), "");
        let client = connect_standalone(&endpoint).await;
        wait_for_rows(&endpoint, &client, ALL_REVENUE, &REVENUE).await;
        run_ok(&["http", &format!("http://{}/healthz", address(&endpoint, "admin="))], "");

        let broken = "{apiVersion: vltava.dev/v1alpha1, kind: StreamsApp, metadata: {name: broken}, \
            spec: {clusterRef: {name: demo}, sql: CREATE VIEW}}";
        example.write("broken.yaml", broken);
        endpoint.wait_for("views of StreamsApp broken");
        add_column(&example);
        let largest = "SELECT largest FROM revenue WHERE region = 'Bohemia'";
        wait_for_rows(&endpoint, &client, largest, &["19.90"]).await;

        endpoint.signal(Signal::TERM);
        let (status, log) = endpoint.wait();
        assert!(status.success(), "{log}");
    }

    #[cfg(feature = "registry")]
    #[tokio::test]
    async fn standalone_endpoint_follows_the_schema_that_a_view_selects_from() {
        use serde_json::json;

        let example = example();
        example.write("registry.yaml", REGISTRY);
        let up = up(&example);
        let line = up.wait_for("SchemaRegistry/demo Ready");
        let registry = line.split(' ').find(|word| word.starts_with("http://")).expect(&line);
        let registry = registry.trim_end_matches([',', ';']);
        let register = |names: &[&str]| {
            let field = |name| json!({"name": name, "type": "long", "default": 0});
            let fields = Vec::from_iter(names.iter().map(field));
            let schema = json!({"type": "record", "name": "Click", "fields": fields});
            let body = json!({"schema": schema.to_string()}).to_string();
            let url = format!("{registry}/subjects/clicks-value/versions");
            run_ok(&["http", "-X", "POST", "--data", &body, &url], "");
        };
        register(&["page"]);
        let bootstrap = up.bootstrap();
        run_ok(&["topic", "create", "visits", "-b", &bootstrap], "");

        let resources = tempfile::tempdir().unwrap();
        let sql = "CREATE MATERIALIZED VIEW visits WITH (format = 'json') AS SELECT * FROM clicks";
        let spec = json!({"sql": sql, "schemaRegistry": {}});
        let app = json!({"kind": "StreamsApp", "metadata": {"name": "visits"}, "spec": spec});
        std::fs::write(resources.path().join("app.json"), app.to_string()).unwrap();
        let resources = format!("--resources={}", resources.path().display());
        let args = ["sql-endpoint", "-b", &bootstrap, "--listen=127.0.0.1:0", &resources];
        let endpoint = vltava(&[&args[..], &["--registry", registry]].concat(), "");
        let client = connect_standalone(&endpoint).await;
        let columns = "SELECT column_name FROM information_schema.columns \
            WHERE table_name = 'visits' ORDER BY ordinal_position";
        wait_for_rows(&endpoint, &client, columns, &["page"]).await;
        register(&["page", "millis"]);
        wait_for_rows(&endpoint, &client, columns, &["page", "millis"]).await;
    }
}
