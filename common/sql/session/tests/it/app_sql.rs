use sql_session::Limits;

use crate::support::{Cluster, ORDERS};

#[tokio::test]
async fn declares_the_relations_and_hidden_columns_that_the_query_reads() {
    let cluster = Cluster::start(Limits::default()).await;
    let text = "CREATE TABLE \"All\" (id int PRIMARY KEY, at timestamptz(3) NOT NULL,
                    item STRUCT<\"Tags\" varchar(4)[]>, twice int AS id * 2)
                WITH (topic = 'orders', 'timestamp.unit' = 'seconds');
                SELECT id, _offset FROM \"All\" -- the last line";
    let expected = "\
CREATE TABLE \"All\" (id integer, at timestamptz(3) NOT NULL, \
item STRUCT<\"Tags\" character varying(4)[]>, twice integer AS id * 2, _offset bigint, \
PRIMARY KEY (id))
INCLUDE offset AS _offset
WITH (topic = 'orders', 'timestamp.unit' = 'seconds');

CREATE MATERIALIZED VIEW result AS
SELECT id, _offset FROM \"All\";
";
    assert_eq!(cluster.session("ann").app_sql(text, "result").await.unwrap(), expected);
}

#[tokio::test]
async fn declares_a_topic_without_a_schema() {
    let cluster = Cluster::start(Limits::default()).await;
    let query = "SELECT _value->>'id' AS id FROM orders";
    let statements = cluster.session("ann").app_sql(query, "ids").await.unwrap();
    assert!(statements.contains("INCLUDE value AS _value"), "{statements}");
}

#[tokio::test]
async fn rejects_a_query_whose_view_would_differ() {
    let cluster = Cluster::start(Limits::default()).await;
    for query in [
        "SELECT * FROM orders WHERE _offset > 1",
        "SELECT random() FROM orders",
        "SELECT relname FROM pg_class",
    ] {
        let text = format!("{ORDERS}; {query}");
        assert!(cluster.session("ann").app_sql(&text, "result").await.is_err(), "{query}");
    }
}
