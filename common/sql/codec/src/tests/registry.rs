use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::header::AUTHORIZATION;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri};
use axum::routing::{get, post};
use axum::{Json, Router};
use parking_lot::Mutex;
use serde_json::{Value, json};
use sql::relation::{Definition, Envelope};
use sql::{Catalog, Program, Relation};
use sql_types::SqlState;
use tokio::net::TcpListener;

use super::{ALL_TYPES, ALL_VALUES, Input, NULL_VALUES, Reader, encoder, record, row, sink};
use crate::{Encoded, Registry, RegistryCatalog, Requests, Schemas, with_record_columns};

/// The subjects and the requests that registered them. An id is an index.
type Versions = Arc<Mutex<Vec<(String, Value)>>>;
type Response = (StatusCode, Json<Value>);

fn response(versions: &[(String, Value)], id: Option<usize>) -> Response {
    let Some((_, schema)) = id.and_then(|id| versions.get(id)) else {
        return (StatusCode::NOT_FOUND, Json(json!({"error_code": 40401, "message": "not found"})));
    };
    let mut schema = schema.clone();
    schema["id"] = json!(id);
    (StatusCode::OK, Json(schema))
}

async fn register(
    State(versions): State<Versions>,
    Path(subject): Path<String>,
    body: String,
) -> Response {
    let mut versions = versions.lock();
    versions.push((subject, serde_json::from_str(&body).unwrap()));
    response(&versions, Some(versions.len() - 1))
}

async fn latest(State(versions): State<Versions>, Path(subject): Path<String>) -> Response {
    let versions = versions.lock();
    response(&versions, versions.iter().rposition(|(name, _)| *name == subject))
}

/// Lists the ids as version numbers. Those under `deleted-SUBJECT` stand for deleted versions.
async fn list(
    State(versions): State<Versions>,
    Path(subject): Path<String>,
    uri: Uri,
) -> Json<Vec<usize>> {
    assert_eq!(uri.query(), Some("deleted=true"));
    let versions = versions.lock();
    let is_listed = |id: &usize| versions[*id].0.trim_start_matches("deleted-") == subject;
    Json((0..versions.len()).filter(is_listed).collect())
}

async fn by_version(
    versions: State<Versions>,
    Path((_, id)): Path<(String, usize)>,
    uri: Uri,
) -> Response {
    assert_eq!(uri.query(), Some("deleted=true"));
    by_id(versions, Path(id)).await
}

async fn by_id(State(versions): State<Versions>, Path(id): Path<usize>) -> Response {
    response(&versions.lock(), Some(id))
}

/// Starts a registry that has these Avro schemas.
pub(super) async fn start(subjects: &[(&str, Value)]) -> Registry {
    let versions = (subjects.iter())
        .map(|(subject, schema)| (String::from(*subject), json!({"schema": schema.to_string()})));
    let versions: Versions = Arc::new(Mutex::new(versions.collect()));
    let router: Router = Router::new()
        .route("/subjects/{subject}/versions", post(register).get(list))
        .route("/subjects/{subject}/versions/{version}", get(by_version))
        .route("/subjects/{subject}/versions/latest", get(latest))
        .route("/schemas/ids/{id}", get(by_id))
        .with_state(versions);
    Registry::new(&serve(router).await).unwrap()
}

async fn serve(router: Router) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, router).await });
    url
}

async fn relation(registry: &Registry, topic: &str) -> Arc<Relation> {
    let sql = format!("CREATE MATERIALIZED VIEW output AS SELECT * FROM {topic}");
    let catalog = RegistryCatalog::load(registry, |catalog| _ = Program::compile(&sql, catalog));
    Arc::new(catalog.await.unwrap().topic(topic).unwrap().unwrap())
}

pub(super) async fn read(reader: &mut Reader, input: &Input) -> String {
    for fetch in reader.decoder.missing_schemas(&input.record()).into_iter().flatten() {
        fetch.await.unwrap();
    }
    reader.read(input)
}

#[tokio::test]
async fn updating_view_is_read_back_as_a_table() {
    for format in ["avro", "protobuf", "json_schema"] {
        let registry = start(&[]).await;
        let schemas = Schemas::Registry(registry.clone());
        let sink = sink(ALL_TYPES, &format!("WITH (format = '{format}')"), &[0]);
        let mut encoder = encoder(&sink, &schemas).unwrap();
        let Requests { key, value } = encoder.requests();
        for request in [key.unwrap(), value.unwrap()] {
            request.register().unwrap().await.unwrap();
            assert!(request.register().is_none());
        }

        let mut table = relation(&registry, "v").await;
        if format == "protobuf" {
            // It has text in place of Debezium's types, so the columns must be declared.
            Arc::make_mut(&mut table).columns.clone_from(&sink.columns);
        }
        let mut reader = Reader::of(table, &schemas).unwrap();
        for values in [ALL_VALUES, NULL_VALUES] {
            let Encoded { key, value } = encoder.encode(&row(&sink, values), false).unwrap();
            assert_eq!(read(&mut reader, &record(key, value)).await, format!("+{values}"));
        }
        let Encoded { key, value } = encoder.encode(&row(&sink, ALL_VALUES), true).unwrap();
        assert!(read(&mut reader, &record(key, value)).await.starts_with("-1|NULL"), "{format}");
    }
}

#[tokio::test]
async fn relation_of_a_sink_reads_null_keys_and_record_columns() {
    for format in ["avro", "protobuf", "json_schema"] {
        let schemas = Schemas::Registry(start(&[]).await);
        let sink = sink("k int, n int", &format!("WITH (format = '{format}')"), &[0]);
        let mut encoder = encoder(&sink, &schemas).unwrap();
        let Requests { key, value } = encoder.requests();
        for request in [key.unwrap(), value.unwrap()] {
            request.register().unwrap().await.unwrap();
        }
        let relation = Arc::new(with_record_columns(sink.relation(&schemas)));
        let mut reader = Reader::of(relation, &schemas).unwrap();
        for (values, is_delete, expected) in [
            ("1|2", false, r#"+1|2|{"k": 1}|{"k": 1, "n": 2}|"#),
            ("NULL|2", false, "+NULL|2|"),
            ("NULL|2", true, "-NULL|NULL|"),
        ] {
            let Encoded { key, value } = encoder.encode(&row(&sink, values), is_delete).unwrap();
            let found = read(&mut reader, &record(key, value)).await;
            assert!(found.starts_with(expected), "{format}: {found}");
        }
    }
}

#[tokio::test]
async fn lookup_sends_the_users_authorization_and_classifies_errors() {
    let respond = async |headers: HeaderMap| {
        let status = match headers.get(AUTHORIZATION).map(HeaderValue::as_bytes) {
            Some(b"Bearer ann") => StatusCode::NOT_FOUND,
            Some(b"Bearer bob") => StatusCode::FORBIDDEN,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        (status, Json(json!({"error_code": status.as_u16() * 100 + 1, "message": "no"})))
    };
    let url = serve(Router::new().fallback(respond)).await;
    for (authorization, expected) in [
        (Some("Bearer ann"), Ok(None)),
        (Some("Bearer bob"), Err(SqlState::InsufficientPrivilege)),
        (None, Err(SqlState::ConnectionFailure)),
    ] {
        let http = transport::http::plain().build().unwrap();
        let registry = Registry::with_authorization(&url, http, authorization).unwrap();
        assert_eq!(registry.relation("t").await.map_err(|error| error.state()), expected);
    }
}

#[tokio::test]
async fn change_events_are_a_table_with_their_key() {
    let id = json!({"name": "id", "type": "int"});
    let day =
        json!({"name": "day", "type": {"type": "int", "connect.name": "io.debezium.time.Date"}});
    let row = json!({"type": "record", "name": "Value", "fields": [id, day]});
    let key = json!({"type": "record", "name": "Key", "fields": [id]});
    let value = json!({"type": "record", "name": "Envelope", "fields": [
        {"name": "before", "type": ["null", row]},
        {"name": "after", "type": ["null", "Value"]},
        {"name": "source", "type": "string"},
        {"name": "op", "type": "string"},
    ]});
    let registry = start(&[("orders-key", key), ("orders-value", value)]).await;
    let table = relation(&registry, "orders").await;
    let Definition::Source(source) = &table.definition else { panic!("not a source") };
    assert_eq!(source.topic.envelope, Envelope::Debezium);
    assert_eq!(source.primary_key, Some(vec![0]));

    let mut reader = Reader::of(table, &Schemas::Registry(registry)).unwrap();
    let created = record(None, Some(b"\0\0\0\0\x01\0\x02\x0e\x02\0\x02c"));
    assert_eq!(read(&mut reader, &created).await, "+7|1970-01-02");
    assert_eq!(read(&mut reader, &record(Some(b"\0\0\0\0\0\x0e"), None)).await, "-7|NULL");
    let unknown = read(&mut reader, &record(None, Some(b"\0\0\0\0\x09"))).await;
    assert!(unknown.starts_with("error: schema 9"), "{unknown}");
}
