//! Queries through a driver.

use std::time::{Duration, SystemTime};

use futures_util::future::try_join_all;
use tokio_postgres::NoTls;
use tokio_postgres::error::ErrorPosition;
use tokio_postgres::types::Type;

use crate::support::{Cluster, code, lines, relations};

#[tokio::test]
async fn looks_up_keys_in_a_pipeline() {
    let cluster = Cluster::start(|_| {}).await;
    let records = [("1", r#"{"id": 1, "name": "old"}"#), ("1", r#"{"id": 1, "name": "new"}"#)];
    cluster.create("users", &records).await;
    let view = relations("CREATE TABLE users (id int PRIMARY KEY, name varchar(10))");
    cluster.definitions.replace(view, Vec::new());
    let client = cluster.connect().await;
    let statement = client.prepare("SELECT name FROM users WHERE id = $1").await.unwrap();
    assert_eq!(statement.params(), [Type::INT4]);
    assert_eq!(statement.columns()[0].type_(), &Type::VARCHAR);
    let lookups =
        [Some(1), Some(2), None].map(async |id| client.query_opt(&statement, &[&id]).await);
    let rows = try_join_all(lookups).await.unwrap();
    let names: Vec<Option<&str>> = rows.iter().map(|row| Some(row.as_ref()?.get(0))).collect();
    assert_eq!(names, [Some("new"), None, None]);
}

#[tokio::test]
async fn exchanges_parameters_and_results_in_binary() {
    let cluster = Cluster::start(|_| {}).await;
    let client = cluster.connect().await;
    let time = SystemTime::UNIX_EPOCH + Duration::from_micros(1_500_000);
    let array = vec![Some(1_i64), None];
    let query =
        "SELECT $1::timestamptz, $1::timestamptz::text, $2::bigint[], $3::bytea, $4::float8";
    let row = client.query_one(query, &[&time, &array, &&b"\0"[..], &None::<f64>]).await.unwrap();
    assert_eq!(row.get::<_, SystemTime>(0), time);
    assert_eq!(row.get::<_, &str>(1), "1970-01-01 00:00:01.5+00");
    assert_eq!(row.get::<_, Vec<Option<i64>>>(2), array);
    assert_eq!(row.get::<_, &[u8]>(3), b"\0");
    assert_eq!(row.get::<_, Option<f64>>(4), None);
}

#[tokio::test]
async fn sends_a_result_of_many_buffers_in_order() {
    let cluster = Cluster::start(|_| {}).await;
    let client = cluster.connect().await;
    let query = "SELECT i, repeat('x', i % 100) FROM generate_series(0, 19999) AS i";
    let rows = client.query(query, &[]).await.unwrap();
    assert!(rows.iter().map(|row| row.get::<_, i32>(0)).eq(0..20_000));
}

#[tokio::test]
async fn errors_have_a_position_a_hint_and_the_offending_value() {
    let cluster = Cluster::start(|_| {}).await;
    cluster.create("orders", &[]).await;
    let client = cluster.connect().await;
    let error =
        async |query| lines(&client, query).await.unwrap_err().as_db_error().unwrap().clone();
    let missing = error("SELECT 1 FROM order_s").await;
    assert_eq!(missing.position(), Some(&ErrorPosition::Original(15)));
    assert!(missing.hint().unwrap().contains("orders"), "{missing:?}");
    assert_eq!(error("SELECT 'x'::int").await.detail(), Some("Value: \"x\""));
    assert_eq!(code(lines(&client, "DELETE FROM orders").await), "25006");
}

#[tokio::test]
async fn a_driver_cancels_a_running_query() {
    let cluster = Cluster::start(|_| {}).await;
    let client = cluster.connect().await;
    let token = client.cancel_token();
    let cancel = async {
        // A request has no effect until the query runs.
        loop {
            token.cancel_query_raw(cluster.tcp().await, NoTls).await.unwrap();
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    let result = tokio::select! {
        result = client.query("SELECT count(*) FROM generate_series(1, 1000000000000)", &[]) => result,
        never = cancel => never,
    };
    assert_eq!(code(result), "57014");
}
