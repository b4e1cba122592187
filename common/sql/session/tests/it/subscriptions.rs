use sql_session::Limits;
use sql_types::SqlState;

use crate::support::{Cluster, ORDERS, run, start, take};

#[tokio::test]
async fn follows_the_changes_of_a_table_after_its_rows() {
    let cluster = Cluster::start(Limits::default()).await;
    let text = "CREATE TABLE orders (id int PRIMARY KEY, amount int);
                SUBSCRIBE (SELECT id, amount FROM orders WHERE amount > 25)";
    let mut rows = start(&mut cluster.session("ann"), text).await.unwrap().unwrap();
    assert_eq!(take(&mut rows, 1).await.unwrap(), ["insert|3|30"]);

    cluster.produce("orders", "3", r#"{"id": 3, "amount": 31}"#).await;
    assert_eq!(take(&mut rows, 2).await.unwrap(), ["delete|3|30", "insert|3|31"]);
    cluster.produce("orders", "3", r#"{"id": 3, "amount": 1}"#).await;
    cluster.produce("orders", "1", r#"{"id": 1, "amount": 40}"#).await;
    assert_eq!(take(&mut rows, 2).await.unwrap(), ["delete|3|31", "insert|1|40"]);
}

#[tokio::test]
async fn rejects_a_query_that_needs_state() {
    let cluster = Cluster::start(Limits::default()).await;
    let session = &mut cluster.session("ann");
    run(session, ORDERS).await.unwrap();
    for query in [
        "SELECT count(*) FROM orders",
        "SELECT * FROM orders LIMIT 1",
        "SELECT * FROM orders a JOIN orders b USING (id)",
        "SELECT random() FROM orders",
        "SELECT * FROM pg_class",
    ] {
        let error = start(session, &format!("SUBSCRIBE ({query})")).await.unwrap_err();
        assert_eq!(error.state(), SqlState::FeatureNotSupported, "{query}");
    }
}
