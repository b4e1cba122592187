use std::sync::Arc;

use sql_types::{Datum, Field, Type, Zone};

use super::{ALL_TYPES, ALL_VALUES, NULL_VALUES, Reader, encoder, record, row, sink};
use crate::{Encoded, Schemas, Sink, SinkEncoder};

fn texts(encoded: Encoded<'_>) -> [Option<&str>; 2] {
    [encoded.key, encoded.value].map(|bytes| bytes.map(|bytes| str::from_utf8(bytes).unwrap()))
}

#[test]
fn sources_read_what_sinks_write() {
    for (written, read) in [
        ("format = 'json'", "format = 'json'"),
        ("format = 'json', 'schemas.enable' = 'true'", "format = 'json'"),
        ("format = 'csv', delimiter = '\\t'", "format = 'csv', delimiter = '\\t'"),
    ] {
        let sink = sink(ALL_TYPES, &format!("WITH ({written})"), &[0]);
        let mut encoder = encoder(&sink, &Schemas::None).unwrap();
        let table = format!("CREATE TABLE t ({ALL_TYPES}, PRIMARY KEY (id)) WITH ({read})");
        let mut reader = Reader::new(&table);
        for values in [ALL_VALUES, NULL_VALUES] {
            let Encoded { key, value } = encoder.encode(&row(&sink, values), false).unwrap();
            assert_eq!(reader.read(&record(key, value)), format!("+{values}"), "{written}");
        }
        let Encoded { key, value } = encoder.encode(&row(&sink, ALL_VALUES), true).unwrap();
        assert!(reader.read(&record(key, value)).starts_with("-1|NULL"), "{written}");
    }
}

/// Writes a row or its tombstone, and reads it with the sink's relation.
fn read_back(sink: &Sink, values: &str, is_delete: bool) -> String {
    let mut encoder = encoder(sink, &Schemas::None).unwrap();
    let Encoded { key, value } = encoder.encode(&row(sink, values), is_delete).unwrap();
    let relation = Arc::new(sink.relation(&Schemas::None));
    Reader::of(relation, &Schemas::None).unwrap().read(&record(key, value))
}

#[test]
fn relation_reads_null_keys_copy_numbers_and_single_rows() {
    for options in ["format = 'json'", "'schemas.enable' = 'true'", "format = 'csv', null = 'N'"] {
        let options = format!("WITH ({options})");
        let grouped = sink("schema text, k int, j int", &options, &[2, 1]);
        assert_eq!(read_back(&grouped, "s|NULL|2", false), "+s|NULL|2", "{options}");
        assert_eq!(read_back(&grouped, "s|NULL|2", true), "-NULL|NULL|2", "{options}");

        let mut copies = sink("a text", &options, &[0, 1]);
        copies.columns.push(Field::new("copy", Type::Int8));
        assert_eq!(copies.relation(&Schemas::None).hidden_columns, 1);
        assert_eq!(read_back(&copies, "NULL|2", false), "+NULL|2", "{options}");
        assert_eq!(read_back(&copies, "x|2", true), "-x|2", "{options}");

        let single = sink("total int", &options, &[]);
        assert_eq!(read_back(&single, "7", false), "+7|1", "{options}");
        assert_eq!(read_back(&single, "7", true), "-NULL|1", "{options}");
    }
}

#[test]
fn relation_reads_the_columns_that_only_the_key_has() {
    for (columns, key_format, key, values) in [
        ("k int, n bigint", "text", &[0][..], "1|2"),
        ("k int, n bigint, j int", "json", &[2, 0], "1|2|3"),
        ("k int, n bigint, j int", "csv", &[2, 0], "1|2|3"),
    ] {
        let options = format!("WITH (format = 'text', 'key.format' = '{key_format}')");
        for is_append_only in [false, true] {
            let sink = Sink { is_append_only, ..sink(columns, &options, key) };
            assert_eq!(read_back(&sink, values, false), format!("+{values}"), "{options}");
        }
    }
}

#[test]
fn copy_number_is_only_in_the_key() {
    let mut sink = sink("a text", "", &[0, 1]);
    sink.columns.push(Field::new("copy", Type::Int8));
    let mut encoder = encoder(&sink, &Schemas::None).unwrap();
    let encoded = encoder.encode(&row(&sink, "x|2"), false).unwrap();
    assert_eq!(texts(encoded), [Some(r#"{"a":"x","copy":2}"#), Some(r#"{"a":"x"}"#)]);
}

#[test]
fn single_row_has_a_constant_key() {
    let mut encoder = encoder(&sink("total float8", "", &[]), &Schemas::None).unwrap();
    let encoded = encoder.encode(&[Datum::Float8(f64::NAN)], false).unwrap();
    assert_eq!(texts(encoded), [Some(r#"{"_row":1}"#), Some(r#"{"total":"NaN"}"#)]);
}

#[test]
fn null_text_does_not_become_a_tombstone() {
    let sink = sink("word text, n bigint", "WITH (format = 'text')", &[0]);
    let mut encoder = encoder(&sink, &Schemas::None).unwrap();
    assert_eq!(texts(encoder.encode(&row(&sink, "a|2"), false).unwrap()), [Some("a"), Some("2")]);
    assert!(encoder.encode(&row(&sink, "a|NULL"), false).is_err());
}

#[test]
fn schema_declares_the_sql_types_of_logical_types() {
    let sink = sink(ALL_TYPES, "WITH (format = 'json', 'schemas.enable' = 'true')", &[0]);
    let mut encoder = encoder(&sink, &Schemas::None).unwrap();
    let encoded = encoder.encode(&row(&sink, ALL_VALUES), false).unwrap();
    let value: serde_json::Value = serde_json::from_slice(encoded.value.unwrap()).unwrap();
    let fields = value["schema"]["fields"].as_array().unwrap();
    let declared: Vec<_> = fields
        .iter()
        .filter_map(|field| field["parameters"][connect_api::logical::SQL_TYPE].as_str())
        .collect();
    let expected = ["time", "timestamp", "timestamptz", "timestamptz", "interval", "uuid", "jsonb"];
    assert_eq!(declared, expected);
}

#[test]
fn equal_numbers_have_one_key() {
    let grouped = sink("k numeric, n int", "", &[0]);
    let mut keyed = encoder(&grouped, &Schemas::None).unwrap();
    let encoded = keyed.encode(&row(&grouped, "1.500|1"), false).unwrap();
    assert_eq!(texts(encoded), [Some(r#"{"k":1.5}"#), Some(r#"{"k":1.500,"n":1}"#)]);
    assert_eq!(read_back(&grouped, "1.500|1", false), "+1.500|1");

    let mut copies = sink("k numeric", "", &[0, 1]);
    copies.columns.push(Field::new("copy", Type::Int8));
    assert_eq!(read_back(&copies, "1.500|1", true), "-1.500|1");
}

#[test]
fn description_of_a_key_changes_with_its_bytes() {
    let describe = |sink: &Sink| encoder(sink, &Schemas::None).unwrap().describe_key();
    let of = |columns, options| describe(&sink(columns, options, &[0]));
    assert_eq!(of("k varchar(3), a int", ""), of("k varchar(5), b text", ""));
    assert_eq!(of("k int", ""), of("k int", "WITH ('schemas.enable' = 'false')"));
    assert_ne!(of("k char(3)", ""), of("k char(5)", ""));
    assert_ne!(
        of("k int", "WITH (format = 'csv')"),
        of("k int", "WITH (format = 'csv', null = 'N')")
    );

    let trimmed = sink("k numeric, n int", "", &[0]);
    assert_ne!(describe(&trimmed), describe(&Sink { is_append_only: true, ..trimmed.clone() }));
    let text_value = "WITH (format = 'text', 'key.format' = 'json')";
    assert_ne!(describe(&trimmed), of("k numeric, n int", text_value));
    assert_eq!(describe(&trimmed), describe(&sink("n int, k numeric", "", &[1])));

    let with_schema = sink("k int", "WITH ('schemas.enable' = 'true')", &[0]);
    let mut renamed = with_schema.clone();
    renamed.definition.name.push('2');
    assert_ne!(describe(&with_schema), describe(&renamed));
    let append_only = Sink { is_append_only: true, ..with_schema.clone() };
    assert_ne!(describe(&with_schema), describe(&append_only));

    let times = sink("k timestamptz, v bytea", "WITH (format = 'bytes')", &[0]);
    let in_zone = |name| {
        let zone = Zone::parse(name).unwrap();
        SinkEncoder::new(&times, &zone, &Schemas::None).unwrap().describe_key()
    };
    assert_ne!(in_zone("UTC"), in_zone("Europe/Prague"));
}
