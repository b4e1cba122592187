use sql::relation::Definition;
use sql::{Catalog, Program, Relation};
use sql_session::{Limits, Transaction};
use sql_types::{Location, SqlState, Zone};

use crate::support::{Cluster, ORDERS, run, start, take};

struct NoTopics;

impl Catalog for NoTopics {
    fn topic(&self, _: &str) -> sql_types::Result<Option<Relation>> {
        Ok(None)
    }

    fn function(&self, _: &str) -> Option<std::sync::Arc<sql_expr::user::UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

fn relation(declaration: &str) -> Relation {
    Relation::clone(&Program::compile(declaration, &NoTopics).unwrap().relations[0])
}

#[tokio::test]
async fn reads_a_topic_without_a_schema_as_jsonb() {
    let cluster = Cluster::start(Limits::default()).await;
    let session = &mut cluster.session("ann");
    let query = "SELECT _key, _value->>'amount' FROM orders WHERE _offset > 0";
    assert_eq!(run(session, query).await.unwrap(), ["2|20", "3|30"]);

    let error = run(session, "SELECT 1;\nSELECT amount FROM orders").await.unwrap_err();
    assert_eq!(error.location(), Some(Location { line: 2, column: 8 }));
    assert!(error.hint().unwrap().contains("_value->>"), "{error}");
    let error = run(session, "SELECT * FROM order_s").await.unwrap_err();
    assert!(error.hint().unwrap().contains("\"orders\""), "{error}");
    let error = run(session, "SELECT * FROM page-views").await.unwrap_err();
    assert!(error.hint().unwrap().contains("quote"), "{error}");
}

#[tokio::test]
async fn a_declaration_lasts_for_one_session_and_never_changes_a_topic() {
    let cluster = Cluster::start(Limits::default()).await;
    let session = &mut cluster.session("ann");
    run(session, ORDERS).await.unwrap();
    let query = "SELECT *, _offset FROM orders WHERE id = 2";
    assert_eq!(run(session, query).await.unwrap(), ["2|20.00|1"]);
    assert!(run(&mut cluster.session("ann"), query).await.is_err());

    for (text, state) in [
        (ORDERS, SqlState::DuplicateTable),
        ("CREATE TABLE missing (id int)", SqlState::UndefinedTable),
        ("DROP TABLE orders; DROP TABLE orders", SqlState::UndefinedTable),
    ] {
        assert_eq!(run(session, text).await.unwrap_err().state(), state, "{text}");
    }
    assert_eq!(run(session, "SHOW TABLES").await.unwrap(), ["orders|source"]);
    assert_eq!(run(session, "SELECT count(*) FROM orders").await.unwrap(), ["3"]);
}

#[tokio::test]
async fn definitions_apply_by_topic_unless_they_conflict() {
    let cluster = Cluster::start(Limits::default()).await;
    let definitions = cluster.engine.definitions();
    let source =
        |columns| relation(&format!("CREATE SOURCE o ({columns}) WITH (topic = 'orders')"));
    let query = "SELECT sum(id) FROM orders";

    definitions.replace(Vec::new(), vec![source("id int"), source("id int")]);
    assert_eq!(run(&mut cluster.session("ann"), query).await.unwrap(), ["6"]);

    definitions.replace(Vec::new(), vec![source("id int"), source("id text"), source("id int")]);
    let error = run(&mut cluster.session("ann"), query).await.unwrap_err();
    assert_eq!(error.state(), SqlState::UndefinedColumn);

    let views =
        ["orders", "unwritten"].map(|name| format!("CREATE TABLE {name} (id int PRIMARY KEY)"));
    definitions.replace(views.iter().map(|view| relation(view)).collect(), Vec::new());
    assert_eq!(run(&mut cluster.session("ann"), "SHOW TABLES").await.unwrap(), ["orders|view"]);
}

#[tokio::test]
async fn the_source_of_an_app_is_decoded_in_the_time_zone_of_that_app() {
    let cluster = Cluster::start(Limits::default()).await;
    cluster.produce("orders", "4", r#"{"at": "2027-01-01 12:00"}"#).await;
    let mut orders = relation("CREATE SOURCE orders (at timestamptz)");
    let Definition::Source(source) = &mut orders.definition else { panic!("not a source") };
    source.zone = Some(Zone::parse("Europe/Prague").unwrap());
    cluster.engine.definitions().replace(Vec::new(), vec![orders]);
    let text = "SET TIME ZONE 'Asia/Tokyo'; SELECT max(at) FROM orders";
    assert_eq!(run(&mut cluster.session("ann"), text).await.unwrap(), ["2027-01-01 11:00:00+00"]);
}

#[tokio::test]
async fn an_undecodable_record_fails_the_query_unless_the_user_skips_it() {
    let cluster = Cluster::start(Limits::default()).await;
    cluster.produce("orders", "4", "not JSON").await;
    let session = &mut cluster.session("ann");
    run(session, ORDERS).await.unwrap();
    let error = run(session, "SELECT sum(id) FROM orders").await.unwrap_err();
    assert!(error.message().contains("offset 3"), "{error}");

    let text = "SET skip_undecodable = on; SELECT sum(id) FROM orders";
    let mut rows = start(session, text).await.unwrap().unwrap();
    assert_eq!(take(&mut rows, usize::MAX).await.unwrap(), ["6"]);
    assert_eq!(rows.warnings().len(), 1);
}

#[tokio::test]
async fn an_error_fails_the_transaction_until_its_end() {
    let cluster = Cluster::start(Limits::default()).await;
    let session = &mut cluster.session("ann");
    run(session, "BEGIN; DELETE FROM orders").await.unwrap_err();
    assert_eq!(session.transaction(), Transaction::Failed);
    let error = run(session, "SELECT 1").await.unwrap_err();
    assert_eq!(error.state(), SqlState::InFailedSqlTransaction);
    assert_eq!(run(session, "ROLLBACK; SELECT current_user").await.unwrap(), ["ann"]);
}

#[tokio::test]
async fn warns_about_a_misspelt_column_and_a_table_that_is_read_as_its_changes() {
    let cluster = Cluster::start(Limits::default()).await;
    cluster.create("totals", "compact").await;
    for (text, expected) in [
        ("CREATE SOURCE orders (amont int); TABLE orders LIMIT 1", Some("mean \"amount\"")),
        ("CREATE TABLE orders (id int PRIMARY KEY, x int); TABLE orders", Some("column \"x\"")),
        ("CREATE SOURCE orders (note text); TABLE orders", Some("column \"note\"")),
        ("CREATE SOURCE orders (note text); SELECT note FROM orders WHERE _offset = 1", None),
        ("SELECT count(*) FROM totals", Some("is compacted")),
        ("CREATE TABLE totals (id int PRIMARY KEY); TABLE totals", None),
        ("SELECT count(*) FROM orders", None),
    ] {
        let mut rows = start(&mut cluster.session("ann"), text).await.unwrap().unwrap();
        take(&mut rows, usize::MAX).await.unwrap();
        let warnings = rows.warnings().join("\n");
        assert!(expected.map_or(warnings.is_empty(), |it| warnings.contains(it)), "{warnings}");
    }
}
