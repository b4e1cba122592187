//! Outages reject no records and do not fail tasks permanently.

use std::sync::Arc;

use connect_api::{Connector, SourceConnector, SourceTaskContext};
use connect_jdbc::JdbcSourceConnector;
use tokio::net::TcpSocket;

use crate::database::Database;
use crate::worker::{Offsets, Sink, Source, context, in_time, item};

on_both!(
    a_server_that_is_down_gives_retriable_errors,
    a_locked_row_does_not_hold_the_sink_for_ever
);

async fn a_server_that_is_down_gives_retriable_errors(db: Database) {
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
    let of_task =
        SourceTaskContext { connector: context(), task: 0, offsets: Arc::new(Offsets::default()) };
    assert!(connector.task().start(of_task, &config).await.unwrap_err().is_retriable());
    let mut sink = Sink::start(&config).await;
    let records = sink.consume([item(1, Some("a"))]);
    for _ in 0..4 {
        assert!(sink.task.put(&records).await.unwrap_err().is_retriable());
    }
}

async fn a_locked_row_does_not_hold_the_sink_for_ever(db: Database) {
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
    let error = in_time(sink.task.put(&records)).await.unwrap_err();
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
async fn a_source_waits_for_postgres_while_its_table_is_locked() {
    async fn until_waiting(source: &mut Source, is_waiting: bool) {
        let mut polls_in_a_row = 0;
        while polls_in_a_row < 3 {
            source.task.poll().await.unwrap();
            let agrees = source.task.is_waiting_for_source() == is_waiting;
            polls_in_a_row = if agrees { polls_in_a_row + 1 } else { 0 };
        }
    }
    let db = Database::postgres().await;
    db.run("CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)").await;
    let config = db.config("mode=incrementing; incrementing.column.name=id; poll.interval.ms=50");
    let mut source = Source::start(&config).await;
    assert_eq!(source.ids(1).await, [1]);
    let mut other = db.client().await;
    other.run("BEGIN; LOCK TABLE items").await;
    in_time(until_waiting(&mut source, true)).await;
    other.run("COMMIT").await;
    in_time(until_waiting(&mut source, false)).await;
}
