//! Payloads as JSON.

use bytes::Bytes;
use connect_formats::embedded::{JsonCodec, codec};
use connect_formats::format::Definition;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use serde_json::{Value, json};

const AVRO: &str = r#"{"type": "record", "name": "Node", "namespace": "n", "fields": [
    {"name": "id", "type": "long"}, {"name": "f", "type": "float", "default": 0.1},
    {"name": "tags", "type": {"type": "map", "values": {"type": "array", "items": "bytes"}}, "default": {}},
    {"name": "next", "type": ["null", "Node", {"type": "enum", "name": "E", "symbols": ["A", "B"]}], "default": null}]}"#;

const PROTOBUF: &str = "syntax = 'proto3';
    import 'google/protobuf/timestamp.proto'; import 'google/protobuf/duration.proto';
    import 'google/protobuf/struct.proto'; import 'google/protobuf/wrappers.proto'; import 'google/protobuf/field_mask.proto';
    message M {
        int64 big_id = 1; map<int32, E> by_number = 2; repeated bytes blobs = 3; oneof one { string a = 4; M b = 5; }
        google.protobuf.Timestamp at = 6; google.protobuf.Duration took = 7; google.protobuf.Struct any = 8;
        google.protobuf.FloatValue f = 9; google.protobuf.FieldMask mask = 10;
        enum E { X = 0; Y = 1; }
    }";

fn of(schema_type: &str, text: &str) -> Box<dyn JsonCodec> {
    codec(schema_type, &Definition::new(text)).unwrap()
}

fn encode(codec: &dyn JsonCodec, json: &Value) -> Result<Vec<u8>, String> {
    let mut out = Vec::new();
    codec.encode(&json.to_string(), &mut out).map(|()| out).map_err(|error| error.to_string())
}

fn decode(codec: &dyn JsonCodec, bytes: Vec<u8>) -> Option<Value> {
    let mut out = Vec::new();
    codec.decode(&Bytes::from(bytes), &mut out).ok()?;
    Some(serde_json::from_slice(&out).unwrap())
}

#[test]
fn avro_uses_json_encoding() {
    let avro = &*of("AVRO", AVRO);
    let given = json!({ "id": "-2", "f": "NaN", "tags": { "k": ["\u{ff}"] }, "next": { "Node": { "id": 1, "next": { "n.E": "B" } } } });
    let bytes = encode(avro, &given).unwrap();
    let theirs = apache_avro::Schema::parse_str(AVRO).unwrap();
    let reader = apache_avro::reader::datum::GenericDatumReader::builder(&theirs).build().unwrap();
    assert!(
        format!("{:?}", reader.read_value(&mut &bytes[..]).unwrap()).contains(r#"Enum(1, "B")"#)
    );
    let inner = json!({ "id": 1, "f": 0.1, "tags": {}, "next": { "n.E": "B" } });
    let expected =
        json!({ "id": -2, "f": "NaN", "tags": { "k": ["\u{ff}"] }, "next": { "n.Node": inner } });
    assert_eq!(decode(avro, bytes), Some(expected));
    for (wrong, cause) in [
        (json!({}), "\"id\": it is missing"),
        (json!({ "id": 1.5 }), "type long"),
        (json!({ "id": 1, "f": 1e60 }), "type float"),
        (json!({ "id": 1, "di": 1 }), "\"di\": the schema has no such field"),
        (json!({ "id": 1, "next": "B" }), "null, n.Node, n.E"),
    ] {
        assert!(encode(avro, &wrong).unwrap_err().contains(cause), "{wrong}");
    }
}

#[test]
fn avro_payload_has_no_length_if_the_whole_schema_is_bytes() {
    for schema in [r#""bytes""#, r#"{"type": "bytes", "logicalType": "decimal", "precision": 4}"#] {
        let avro = &*of("AVRO", schema);
        for (text, payload) in [("a\u{ff}", vec![b'a', 0xff]), ("", Vec::new())] {
            assert_eq!(encode(avro, &json!(text)).unwrap(), payload);
            assert_eq!(decode(avro, payload), Some(json!(text)));
        }
        for invalid in [json!(1), json!("\u{100}")] {
            assert!(encode(avro, &invalid).unwrap_err().contains("type bytes"), "{invalid}");
        }
    }
    let optional = &*of("AVRO", r#"["null", "bytes"]"#);
    assert_eq!(encode(optional, &json!({ "bytes": "a" })).unwrap(), [2, 2, b'a']);
}

#[test]
fn protobuf_uses_json_mapping() {
    let protobuf = &*of("PROTOBUF", PROTOBUF);
    assert_eq!(
        encode(protobuf, &json!({ "big_id": 150, "a": "x", "b": null })).unwrap(),
        [0, 8, 150, 1, 34, 1, b'x']
    );
    let all = json!({
        "bigId": "9007199254740993", "byNumber": { "-1": "Y", "2": 7 }, "blobs": ["/w=="], "b": { "bigId": "0", "byNumber": {}, "blobs": [] },
        "at": "1969-12-31T23:59:59.500Z", "took": "-0.000001s", "any": { "k": [null, 1.5, "s", true, {}] }, "f": 0.1, "mask": "bigId,b.a",
    });
    assert_eq!(decode(protobuf, encode(protobuf, &all).unwrap()), Some(all));
    for wrong in [
        json!({ "a": "x", "b": {} }),
        json!({ "c": 1 }),
        json!({ "took": "1" }),
        json!({ "blobs": "/w==" }),
    ] {
        assert!(encode(protobuf, &wrong).is_err(), "{wrong}");
    }
}

#[test]
fn protobuf_timestamp_covers_years_1_to_9999() {
    let protobuf = &*of("PROTOBUF", PROTOBUF);
    for time in ["0001-01-01T00:00:00Z", "9999-12-31T00:00:00Z", "9999-12-31T23:59:59.999999999Z"] {
        let message = decode(protobuf, encode(protobuf, &json!({ "at": time })).unwrap());
        assert_eq!(message.unwrap()["at"], time);
    }
    assert!(encode(protobuf, &json!({ "at": "9999-12-31T23:59:59-05:00" })).is_err());
}

#[test]
fn document_is_checked_against_its_json_schema() {
    for (schema, valid, violation) in [
        (json!({ "type": ["integer", "null"] }), json!(1.0), json!(1.5)),
        (json!({ "enum": [1, "a"] }), json!(1.0), json!("b")),
        (json!({ "minimum": 1, "exclusiveMinimum": true }), json!(2), json!(1)),
        (json!({ "multipleOf": 0.1 }), json!(0.3), json!(0.35)),
        (json!({ "pattern": "^ž+$", "maxLength": 2 }), json!("žž"), json!("žžž")),
        (
            json!({ "prefixItems": [true], "items": { "type": "string" } }),
            json!([1, "a"]),
            json!([1, 1]),
        ),
        (json!({ "uniqueItems": true, "contains": { "const": 1 } }), json!([1, 2]), json!([1, 1])),
        (
            json!({ "patternProperties": { "^x": true }, "additionalProperties": false }),
            json!({ "x1": 1 }),
            json!({ "y": 1 }),
        ),
        (json!({ "dependencies": { "a": ["b"] } }), json!({ "b": 1 }), json!({ "a": 1 })),
        (json!({ "oneOf": [{ "minimum": 1 }, { "minimum": 2 }] }), json!(1), json!(2)),
        (
            json!({ "if": { "type": "string" }, "else": { "not": { "const": 0 } } }),
            json!(1),
            json!(0),
        ),
        (
            json!({ "required": ["v"], "properties": { "next": { "$ref": "#" } } }),
            json!({ "v": 1, "next": { "v": 1 } }),
            json!({ "v": 1, "next": {} }),
        ),
    ] {
        let codec = &*of("JSON", &schema.to_string());
        assert_eq!(decode(codec, encode(codec, &valid).unwrap()), Some(valid), "{schema}");
        assert!(encode(codec, &violation).is_err(), "{schema}");
    }
    let endless = json!({ "not": { "anyOf": [{ "$ref": "#" }, { "$ref": "#" }] } });
    assert!(encode(&*of("JSON", &endless.to_string()), &json!(1)).is_err());
}

proptest! {
    #![proptest_config(Config { cases: 8, rng_seed: RngSeed::Fixed(1), ..Config::default() })]

    #[test]
    fn arbitrary_bytes_are_rejected_or_round_trip(
        payloads in prop::collection::vec(prop::collection::vec(prop_oneof![0..3_u8, 0..90_u8, any::<u8>()], 0..12), 500),
    ) {
        for codec in [of("AVRO", AVRO), of("PROTOBUF", PROTOBUF)] {
            for json in payloads.iter().filter_map(|bytes| decode(&*codec, bytes.clone())) {
                // A Protobuf payload may refer to a message other than the first.
                if let Ok(bytes) = encode(&*codec, &json) {
                    prop_assert_eq!(decode(&*codec, bytes), Some(json));
                }
            }
        }
    }
}

#[test]
fn long_schema_list_counts_towards_validation_limit() {
    let allowed: Vec<_> = (0..20_000).collect();
    let codec = of("JSON", &json!({ "items": { "enum": allowed } }).to_string());
    assert!(encode(&*codec, &json!([0, 19_999])).is_ok());
    let error = encode(&*codec, &json!(vec![19_999; 100])).unwrap_err();
    assert!(error.contains("too many values"), "{error}");
}
