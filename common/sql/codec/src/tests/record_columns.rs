use std::sync::Arc;

use sql::{Program, Relation};
use sql_types::Zone;

use super::{Reader, record};
use crate::{RegistryCatalog, Schemas, SourceDecoder, raw_relation, with_record_columns};

fn declared(sql: &str) -> Relation {
    let program = Program::compile(sql, &RegistryCatalog::default()).unwrap();
    with_record_columns(Arc::unwrap_or_clone(program.relations[0].clone()))
}

fn reader(relation: &Relation, names: &[&str]) -> Reader {
    let is_read = |index: &usize| names.contains(&relation.columns[*index].name.as_str());
    let columns: Vec<_> = (0..relation.columns.len()).filter(is_read).collect();
    Reader { decoder: SourceDecoder::new(relation, &columns, Zone::utc(), &Schemas::None).unwrap() }
}

#[test]
fn raw_relation_has_a_row_for_any_key_and_for_a_tombstone() {
    let mut reader = reader(&raw_relation("t"), &["_key", "_value"]);
    assert_eq!(reader.read(&record(Some(b"\xff\0"), Some(b"[1]"))), r"+\xff00|[1]");
    reader.check(&[
        (Some(r#""a""#), None, r#"+"a"|NULL"#),
        (None, Some("text"), r#"error: column "_value""#),
    ]);
}

#[test]
fn raw_relation_does_not_parse_an_unread_value() {
    reader(&raw_relation("t"), &["_key"]).check(&[(Some("a"), Some("text"), "+a")]);
}

#[test]
fn key_and_value_are_readable_in_each_format() {
    for (columns, format, value, expected) in [
        ("a int", "json", r#"{"a":1}"#, r#"+1|k|{"a": 1}"#),
        ("a int, b text", "csv", "1,x", "+1|k|1,x"),
        ("a int", "text", "1", "+1|k|1"),
        ("a bytea", "bytes", "1", r"+\x31|k|\x31"),
    ] {
        let relation = declared(&format!("CREATE SOURCE s ({columns}) WITH (format = '{format}')"));
        assert_eq!(relation.hidden_columns, 6);
        reader(&relation, &["a", "_key", "_value"]).check(&[(Some("k"), Some(value), expected)]);
    }
}

#[test]
fn record_columns_do_not_change_which_records_fail() {
    let relation = declared("CREATE SOURCE s (a int) INCLUDE offset");
    assert_eq!(relation.hidden_columns, 5);
    let event = r#"{"op":"c","after":{"a":1},"source":{}}"#;
    for names in [&["a"][..], &["a", "_value"]] {
        reader(&relation, names).check(&[
            (None, Some("1"), "error"),
            (None, Some(event), "error: it is a change event"),
            (None, None, "Tombstone"),
        ]);
    }
}
