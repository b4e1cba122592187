//! Schemas and payloads that could exhaust resources.

use connect_formats::avro::Avro;
use serde_json::json;

use crate::support::{assert_rejected, read};

#[test]
fn rejects_schema_expanding_to_a_billion_types() {
    let schema = (1..30).fold(json!({"type": "record", "name": "T0", "fields": []}), |inner, level| {
        let fields = json!([{"name": "a", "type": inner}, {"name": "b", "type": format!("T{}", level - 1)}]);
        json!({"type": "record", "name": format!("T{level}"), "fields": fields})
    });
    assert_rejected(read(&Avro::default(), &schema.to_string(), b""), "more than 100000 types");
}

#[test]
fn validates_lengths_counts_and_indexes() {
    let huge = b"\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01";
    let nothings = json!({"type": "array", "items": {"type": "record", "name": "E", "fields": []}});
    for (schema, bytes, words) in [
        (nothings.clone(), &huge[..], "too many values"),
        (nothings, b"\xc0\x9a\x0c\0", "too many values"),
        (json!("string"), huge, "end before"),
        (json!("string"), b"\x01", "negative"),
        (json!("string"), b"\x02\xff", "not UTF-8"),
        (json!("int"), huge, "too large for an int32"),
        (json!("long"), &[0xff; 11], "more than 64 bits"),
        (json!("boolean"), b"\x02", "none of the 2"),
        (json!(["null", "int"]), b"\x04", "none of the 2"),
    ] {
        assert_rejected(read(&Avro::default(), &schema.to_string(), bytes), words);
    }
}

#[test]
fn empty_fields_of_wide_unions_count_towards_limit() {
    let branch = |at| json!({"type": "record", "name": format!("E{at}"), "fields": []});
    let schema = json!({"type": "array", "items": (0..1000).map(branch).collect::<Vec<_>>()});
    let read = |count: &[u8], length| {
        read(&Avro::default(), &schema.to_string(), &[count, &vec![0; length]].concat())
    };
    assert!(read(b"\x0a", 6).is_ok());
    // 60 items in a short record, and 30,000 in a long one.
    assert_rejected(read(b"\x78", 61), "too many values");
    assert_rejected(read(b"\xe0\xd4\x03", 1 << 20), "too many values");
}
