//! Tests that need no database.

use std::path::Path;
use std::sync::Arc;

use connect_api::config::Config;
use connect_api::{
    ConnectError, Connector, ConnectorContext, ErrantRecordReporter, ExactlyOnceSupport,
    SinkConnector, SinkRecord, SinkTaskContext, SourceConnector,
};
use futures_util::future::BoxFuture;

use crate::{JdbcSinkConnector, JdbcSourceConnector, keys};

fn config(pairs: &str) -> Config {
    let pairs = format!("connection.url=jdbc:mysql://db/shop connection.user=me {pairs}");
    let pairs = pairs.split_whitespace().filter_map(|pair| pair.split_once('='));
    pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

#[test]
fn error_names_invalid_key() {
    let source = JdbcSourceConnector::default();
    let cases: [(&dyn Connector, &str, &str); 15] = [
        (&source, "", "mode"),
        (&source, "mode=timestamp", "timestamp.column.name"),
        (&source, "mode=bulk query=x", "topic.prefix"),
        (&source, "mode=bulk query=x topic.prefix=t table.whitelist=a", "table.whitelist"),
        (&source, "mode=bulk table.whitelist=a table.blacklist=b", "table.blacklist"),
        (&source, "mode=bulk table.include.list=(", "table.include.list"),
        (&source, "mode=bulk query.suffix=x", "query.suffix"),
        (&source, "mode=bulk db.timezone=Mars", "db.timezone"),
        (&source, "mode=bulk dialect.name=PostgreSqlDatabaseDialect", "dialect.name"),
        (&JdbcSinkConnector, "connection.url=jdbc:sqlite:a.db", "connection.url"),
        (&JdbcSinkConnector, "connection.user=", "connection.user"),
        (&JdbcSinkConnector, "insert.mode=upsert", "pk.mode"),
        (&JdbcSinkConnector, "delete.enabled=true pk.mode=kafka", "delete.enabled"),
        (&JdbcSinkConnector, "pk.mode=kafka pk.fields=a", "pk.fields"),
        (&JdbcSinkConnector, "table.name.format=a,b", "table.name.format"),
    ];
    for (connector, pairs, key) in cases {
        let problems = connector.validate(&config(pairs));
        assert_eq!(problems.iter().map(|(key, _)| key).collect::<Vec<_>>(), [key], "{pairs}");
    }
}

#[test]
fn reports_topics_of_listed_tables() {
    let config = config("mode=bulk topic.prefix=db- table.whitelist=shop.orders,items");
    assert_eq!(
        JdbcSourceConnector::default().uses(&config).topics_written,
        ["db-orders", "db-items"]
    );
}

#[test]
fn source_is_exactly_once_from_any_initial_time() {
    for initial in ["0", "-1"] {
        let config = config(&format!(
            "mode=timestamp+incrementing timestamp.column.name=at incrementing.column.name=id timestamp.initial={initial}"
        ));
        let support = JdbcSourceConnector::default().exactly_once_support(&config);
        assert!(matches!(support, ExactlyOnceSupport::Supported), "{support:?}");
    }
}

#[test]
fn debug_output_has_no_password() {
    for pairs in ["connection.password=s3cret", "connection.url=jdbc:mysql://me:s3cret@db/shop"] {
        let values = keys::Values::read(&keys::define([]), &config(pairs)).unwrap();
        let database =
            crate::database::Database::new(&values, crate::dialect::AccessMode::Read).unwrap();
        assert_eq!(database.url.password.as_ref().unwrap().0, "s3cret");
        assert!(!format!("{database:?}").contains("s3cret"));
    }
}

#[test]
fn debezium_sink_reports_problems_under_its_own_keys() {
    for (pairs, key, hint) in [
        ("connection.username=", "connection.username", "connection.username:"),
        ("insert.mode=upsert", "primary.key.mode", "primary.key.mode"),
        ("delete.enabled=true", "delete.enabled", "primary.key.mode=record_key"),
        ("use.time.zone=Mars", "use.time.zone", "UTC"),
        ("column.naming.strategy=com.example.Own", "column.naming.strategy", "ReplaceField"),
    ] {
        let config = config(&format!("connection.username=me {pairs}"));
        let (found, message) = crate::sink::DebeziumSinkConnector.validate(&config).remove(0);
        assert!(found == key && message.contains(hint), "{found}: {message}");
    }
}

#[derive(Debug)]
struct NoTolerance;

impl ErrantRecordReporter for NoTolerance {
    fn report<'a>(
        &'a self,
        _: &'a SinkRecord,
        error: ConnectError,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(std::future::ready(Err(error)))
    }
}

#[tokio::test]
async fn sink_identifies_records_by_offset_only_with_kafka_keys() {
    for mode in ["none", "kafka", "record_key", "record_value"] {
        let connector = ConnectorContext::new("test", Path::new("/"));
        let context = SinkTaskContext { connector, task: 0, errant: Arc::new(NoTolerance) };
        let mut task = JdbcSinkConnector.task();
        task.start(context, &config(&format!("pk.mode={mode}"))).await.unwrap();
        assert_eq!(task.identifies_records_by_offset(), mode == "kafka", "{mode}");
    }
}

#[tokio::test]
async fn destination_is_the_table_format_in_both_sink_classes() {
    let debezium = "connection.username=me collection.name.format=copy";
    let cases: [(&dyn SinkConnector, &str); 2] = [
        (&JdbcSinkConnector, "table.name.format=copy"),
        (&crate::sink::DebeziumSinkConnector, debezium),
    ];
    for (sink, pairs) in cases {
        let connector = ConnectorContext::new("test", Path::new("/"));
        let context = SinkTaskContext { connector, task: 0, errant: Arc::new(NoTolerance) };
        let mut task = sink.task();
        task.start(context, &config(pairs)).await.unwrap();
        assert_eq!(task.destination(), Some("copy"), "{pairs}");
        assert!(task.shares_destination(), "{pairs}");
    }
}
