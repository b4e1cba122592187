//! SQL apps on the command line.

use crate::process::{Example, vltava};

/// Runs a command that must fail, and returns its errors.
fn errors(args: &[&str]) -> String {
    let output = vltava(args);
    assert_eq!(output.status.code(), Some(1));
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Returns the SQL example with a registry. Each order is an Avro record with the field `line`.
#[cfg(all(feature = "sql", feature = "registry"))]
pub(crate) fn example_with_avro_orders() -> Example {
    const REGISTRY: &str = "---
apiVersion: vltava.dev/v1alpha1
kind: SchemaRegistry
metadata: {name: demo}
spec: {clusterRef: {name: demo}}
";
    const AVRO: &str = "value.converter: io.confluent.connect.avro.AvroConverter
    value.converter.schema.registry.url: http://demo-registry:8081
    transforms: row
    transforms.row.type: org.apache.kafka.connect.transforms.HoistField$Value
    transforms.row.field: line";
    let example = Example::copy("sql");
    let text = "value.converter: org.apache.kafka.connect.storage.StringConverter";
    example.write("source.yaml", &example.read("source.yaml").replacen(text, AVRO, 1));
    example.append("cluster.yaml", REGISTRY);
    example
}

#[cfg(not(feature = "sql"))]
#[test]
fn error_names_the_missing_feature() {
    for args in [["app", "check", Example::copy("sql").dir()], ["sql", "-c", "SELECT 1"]] {
        let errors = errors(&args);
        assert!(errors.contains("this build has no SQL engine"), "{errors}");
        assert!(errors.contains("sql`"), "{errors}");
    }
}

#[cfg(feature = "sql")]
mod with_engine {
    use super::*;
    use crate::process::run_ok;

    #[test]
    fn init_writes_an_example_that_passes_its_tests() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path().to_str().unwrap();
        run_ok(&["init", dir, "--sql"], "");
        assert!(run_ok(&["app", "test", dir], "").contains("1 passed, 0 failed"));
    }

    #[test]
    fn check_reports_the_line_of_an_unknown_column() {
        let example = Example::copy("sql");
        let app = example.read("app.yaml");
        let line = 1 + app.lines().position(|line| line.contains("o.amount")).unwrap();
        example.write("app.yaml", &app.replace("o.amount", "o.amuont"));
        let errors = errors(&["app", "check", example.dir()]);
        assert!(errors.contains(&format!("app.yaml:{line}: ")), "{errors}");
        assert!(errors.contains("amuont"), "{errors}");
    }

    #[test]
    fn check_reports_the_line_of_a_quoted_string() {
        const APP: &str = r#"apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: quoted}
spec:
  clusterRef: {name: demo}
  sql: "CREATE SOURCE s (a int);\nCREATE MATERIALIZED VIEW v AS\nSELECT b FROM s;"
"#;
        let example = Example::copy("sql");
        example.write("app.yaml", APP);
        let errors = errors(&["app", "check", example.dir()]);
        assert!(errors.contains("app.yaml:6: ") && errors.contains("(line 3, "), "{errors}");
    }

    #[test]
    fn explain_marks_unbounded_state() {
        let plan = run_ok(&["app", "explain", Example::copy("sql").dir()], "");
        assert!(plan.contains("UNBOUNDED"), "{plan}");
        let errors = errors(&["app", "explain", Example::copy("wordcount").dir()]);
        assert!(errors.contains("has no SQL"), "{errors}");
    }

    #[cfg(feature = "registry")]
    #[test]
    fn up_takes_columns_from_the_schema_that_a_connector_registers() {
        const APP: &str = "apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: revenue}
spec:
  clusterRef: {name: demo}
  schemaRegistry: {url: 'http://demo-registry:8081'}
  sql: CREATE MATERIALIZED VIEW revenue WITH (format = 'csv') AS SELECT count(line) FROM orders
";
        let example = example_with_avro_orders();
        example.write("app.yaml", APP);
        let args = ["-f", example.dir(), "--ephemeral", "--once", "--registry-port", "0"];
        let (status, log) = crate::process::Process::up(args).wait();
        assert!(status.success(), "{log}");
        let orders = example.read("orders.jsonl").lines().count().to_string();
        assert_eq!(example.read("revenue.csv").lines().last(), Some(&*orders), "{log}");
    }
}
