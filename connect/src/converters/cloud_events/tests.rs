use std::sync::Arc;

use serde_json::{Value as Json, json};

use super::event::{Field, build_struct};
use super::*;
use crate::api::Role;
use crate::converters::json::DecimalFormat;
use crate::converters::text;
use crate::plugins::Plugins;

fn converter(lines: &str) -> Result<Arc<dyn Converter>, DataError> {
    Plugins::builtin().converter(
        CLASS,
        Role::Value,
        &client::properties::parse(lines.into()).unwrap(),
    )
}

fn string(name: &str, text: &str) -> Field {
    (name.to_owned(), Schema::string(), Value::string(text))
}

fn nested(name: &str, fields: Vec<Field>) -> Field {
    let SchemaAndValue { schema, value } = build_struct(name, fields).unwrap();
    (name.to_owned(), schema.unwrap(), value)
}

fn change() -> Vec<Field> {
    let number = |name: &str, n| (name.to_owned(), Schema::int64(), Value::Int64(n));
    let source = vec![
        string("connector", "mysql"),
        string("name", "shop"),
        number("ts_ms", 1500),
        string("file", "log.1"),
        number("pos", 4),
    ];
    vec![nested("after", vec![number("n", 1)]), nested("source", source), string("op", "c")]
}

#[test]
fn writes_attributes_and_row() {
    let change = build_struct("shop.Envelope", change()).unwrap();
    let bytes = converter("json.schemas.enable=false").unwrap().from_connect("t", &change).unwrap();
    let expected = json!({
        "id": "name:shop;file:log.1;pos:4", "source": "/debezium/mysql/shop", "specversion": "1.0",
        "type": "io.debezium.connector.mysql.DataChangeEvent", "time": "1970-01-01T00:00:01.500Z",
        "datacontenttype": "application/json", "iodebeziumop": "c", "iodebeziumconnector": "mysql",
        "iodebeziumname": "shop", "iodebeziumtsms": "1500", "iodebeziumfile": "log.1",
        "iodebeziumpos": "4", "iodebeziumtxid": null, "iodebeziumtxtotalorder": null,
        "iodebeziumtxdatacollectionorder": null, "data": {"after": {"n": 1}},
    });
    assert_eq!(bytes.unwrap(), expected.to_string());

    let with_schemas = converter("").unwrap();
    let bytes = with_schemas.from_connect("t", &change).unwrap();
    let read = text::to_string(&with_schemas.to_connect("t", bytes.as_ref()).unwrap().value);
    assert!(read.ends_with("data=Struct{after=Struct{n=1}}}"), "{read}");
    assert!(with_schemas.to_connect("t", Some(&"{}".into())).is_err());
}

#[test]
fn takes_metadata_from_headers() {
    let json = JsonConverter::new(true, DecimalFormat::Base64, true);
    let header = |(name, schema, value): Field| {
        (name.into(), json.from_connect("", &SchemaAndValue::new(schema, value)).unwrap())
    };
    let mut headers = change().into_iter().chain([string("id", "7")]).map(header).collect();
    let payload = build_struct("Order", vec![string("item", "tea")]).unwrap();
    let mut write =
        |config| converter(config).unwrap().from_connect_with("t", &mut headers, &payload);
    let bytes = write("metadata.source=header,type:generate").unwrap().unwrap();
    let event: Json = serde_json::from_slice(&bytes).unwrap();
    assert_eq!((&event["id"], &event["data"]["payload"]), (&json!("7"), &json!({"item": "tea"})));
    assert!(write("metadata.source=header").unwrap_err().to_string().contains("header type"));
    assert!(write("").unwrap_err().to_string().contains("not a change event"));
}

#[test]
fn heartbeats_and_tombstones_become_null() {
    let heartbeat = build_struct("io.debezium.connector.common.Heartbeat", Vec::new()).unwrap();
    for value in [heartbeat, SchemaAndValue::NULL] {
        assert_eq!(converter("").unwrap().from_connect("t", &value), Ok(None));
    }
}

#[test]
fn error_names_invalid_key() {
    for (key, value) in [
        ("serializer.type", "avro"),
        ("data.serializer.type", "xml"),
        ("metadata.source", "value,time:header"),
    ] {
        assert!(converter(&format!("{key}={value}")).unwrap_err().to_string().contains(key));
    }
}
