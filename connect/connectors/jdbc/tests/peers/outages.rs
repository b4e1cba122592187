//! Outages reject no records and do not fail tasks permanently.

use std::sync::Arc;

use connect_api::{Connector, SourceConnector, SourceTaskContext};
use connect_jdbc::JdbcSourceConnector;
use tokio::net::TcpSocket;

use crate::database::Database;
use crate::worker::{Offsets, Sink, Source, context, item, with_timeout};

on_both!(outage_gives_retriable_errors, sink_times_out_on_locked_row);

async fn outage_gives_retriable_errors(db: Database) {
    // The port is this test's, and nothing listens on it.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let url = format!(
        "jdbc:{}://{}/shop",
        db.either("postgresql", "mysql"),
        socket.local_addr().unwrap()
    );
    let config = db.config(&format!("connection.url={url}; mode=bulk; max.retries=0"));
    let mut connector = JdbcSourceConnector::default();
    assert!(connector.start(context(), &config).unwrap_err().is_retriable());
    let task_config =
        SourceTaskContext { connector: context(), task: 0, offsets: Arc::new(Offsets::default()) };
    assert!(connector.task().start(task_config, &config).await.unwrap_err().is_retriable());
    let mut sink = Sink::start(&config).await;
    let records = sink.consume([item(1, Some("a"))]);
    for _ in 0..4 {
        assert!(sink.task.put(&records).await.unwrap_err().is_retriable());
    }
}

async fn sink_times_out_on_locked_row(db: Database) {
    db.run("CREATE TABLE items (id int PRIMARY KEY, name text); INSERT INTO items VALUES (1, 'a')")
        .await;
    let mut other = db.client().await;
    other.run("BEGIN; UPDATE items SET name = 'b'").await;
    let url = db.url("127.0.0.1", db.either("socketTimeout=1", "socketTimeout=1000"));
    let config = db.config(&format!(
        "connection.url={url}; insert.mode=upsert; pk.mode=record_key; pk.fields=id"
    ));
    let mut sink = Sink::start(&config).await;
    let records = sink.consume([item(1, Some("c"))]);
    let error = with_timeout(sink.task.put(&records)).await.unwrap_err();
    assert!(error.is_retriable() && error.to_string().contains("within 1s"), "{error}");
}

#[tokio::test]
async fn postgres_server_limit_rejects_no_record() {
    let db = Database::postgres().await;
    db.run(
        "CREATE SEQUENCE s MAXVALUE 2; SELECT setval('s', 2);
         CREATE TABLE used_up (id int, name text, n int DEFAULT nextval('s'));
         CREATE FUNCTION refuse() RETURNS int LANGUAGE plpgsql AS $$BEGIN RAISE 'wraparound' USING ERRCODE = '54000'; END$$;
         CREATE TABLE stopped (id int, name text, n int DEFAULT refuse())",
    )
    .await;
    for table in ["used_up", "stopped"] {
        let mut sink = Sink::start(&db.config(&format!("table.name.format={table}"))).await;
        let records = sink.consume([item(1, Some("a"))]);
        assert!(sink.task.put(&records).await.unwrap_err().is_retriable(), "{table}");
    }
}

#[tokio::test]
async fn source_waits_while_postgres_table_is_locked() {
    async fn wait_until_blocked(source: &mut Source, is_waiting: bool) {
        let mut polls_in_a_row = 0;
        while polls_in_a_row < 3 {
            source.task.poll().await.unwrap();
            let matches_suffix = source.task.is_waiting_for_source() == is_waiting;
            polls_in_a_row = if matches_suffix { polls_in_a_row + 1 } else { 0 };
        }
    }
    let db = Database::postgres().await;
    db.run("CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)").await;
    let config = db.config("mode=incrementing; incrementing.column.name=id; poll.interval.ms=50");
    let mut source = Source::start(&config).await;
    assert_eq!(source.ids(1).await, [1]);
    let mut other = db.client().await;
    other.run("BEGIN; LOCK TABLE items").await;
    with_timeout(wait_until_blocked(&mut source, true)).await;
    other.run("COMMIT").await;
    with_timeout(wait_until_blocked(&mut source, false)).await;
}
