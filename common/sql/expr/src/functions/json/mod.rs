//! Functions and operators of `jsonb`.

mod build;
mod edit;
mod extract;
mod inspect;
#[cfg(test)]
pub(super) mod testing;

use sql_types::jsonb::Value;
use sql_types::{Datum, Error, Jsonb, SqlState};

use crate::table::Category;

pub(super) fn register(category: &mut Category) {
    extract::register(category);
    inspect::register(category);
    build::register(category);
    edit::register(category);
}

/// Returns the text that `->>` gives: a string has no quotes, and JSON's null is SQL's null.
fn to_text(value: &Jsonb) -> Datum {
    match value.value() {
        Value::Null => Datum::Null,
        Value::String(text) => Datum::Text(text.clone()),
        _ => value.to_string().into(),
    }
}

/// Parses a step of a path as an array index. Like C's `strtol`, it skips leading whitespace.
fn parse_index(step: &str) -> Option<i32> {
    step.trim_start_matches([' ', '\t', '\n', '\x0b', '\x0c', '\r']).parse().ok()
}

/// Returns the position of an existing element. A negative index counts from the end.
fn position(index: i32, length: usize) -> Option<usize> {
    let distance = index.unsigned_abs() as usize;
    if index < 0 { length.checked_sub(distance) } else { (distance < length).then_some(distance) }
}

/// Reports an action, such as "delete from", that does not apply to this kind of value.
fn wrong_kind(action: &str, value: &Jsonb) -> Error {
    let message = format!("cannot {action} a jsonb {}", value.type_name());
    Error::new(SqlState::InvalidParameterValue, message)
}

#[cfg(test)]
mod tests {
    use super::testing::check;

    #[test]
    fn extracts_as_postgresql() {
        check(&[
            ("->", &["jsonb [1, 2]", "int -1"], "2"),
            ("->", &["jsonb [1, 2]", "int -2147483648"], "NULL"),
            ("->", &["jsonb [1, 2]", "text 0"], "NULL"),
            ("->", &["jsonb 1", "int 0"], "1"),
            ("->>", &[r#"jsonb {"a": null}"#, "text a"], "NULL"),
            ("#>", &["jsonb 1", "text[] {0}"], "NULL"),
            ("#>", &["jsonb [1, 2]", r#"text[] {" +1"}"#], "2"),
            ("#>", &["jsonb [1, 2]", r#"text[] {"1 "}"#], "NULL"),
            ("#>", &["jsonb [1]", "text[] {NULL}"], "NULL"),
            ("#>>", &[r#"jsonb "a""#, "text[] {}"], "a"),
            ("jsonb_subscript", &[r#"jsonb {"1": 2}"#, "int 1"], "2"),
            ("jsonb_subscript", &["jsonb [1, 2]", "text 1"], "2"),
            ("jsonb_array_elements_text", &[r#"jsonb ["a", null, [1]]"#], "a, NULL, [1]"),
            ("jsonb_array_elements", &["jsonb {}"], "22023"),
            ("jsonb_each", &["jsonb []"], "22023"),
        ]);
    }

    #[test]
    fn inspects_as_postgresql() {
        check(&[
            ("?", &[r#"jsonb "a""#, "text a"], "t"),
            ("?", &["jsonb [1]", "text 1"], "f"),
            ("?&", &["jsonb {}", "text[] {NULL}"], "t"),
            ("?|", &["jsonb {}", "text[] {NULL}"], "f"),
            ("jsonb_array_length", &["jsonb 1"], "22023"),
        ]);
    }

    #[test]
    fn builds_as_postgresql() {
        check(&[
            ("jsonb_build_object", &[], "{}"),
            ("jsonb_build_object", &["int 1", "int NULL"], r#"{"1": null}"#),
            ("jsonb_build_object", &["text NULL", "int 1"], "22023"),
            ("jsonb_build_object", &["text a"], "22023"),
            ("jsonb_object", &["text[] {a}"], "2202E"),
            ("jsonb_object", &["text[] {NULL,a}"], "22004"),
            ("jsonb_object", &["text[] {a}", "text[] {}"], "2202E"),
        ]);
    }

    #[test]
    fn edits_as_postgresql() {
        let object = r#"jsonb {"a": 1}"#;
        check(&[
            ("||", &["jsonb {}", "jsonb []"], "[{}]"),
            ("||", &["jsonb 1", "jsonb 2"], "[1, 2]"),
            ("-", &[r#"jsonb ["1", 1, "1"]"#, "text 1"], "[1]"),
            ("-", &["jsonb 1", "text a"], "22023"),
            ("-", &["jsonb {}", "int 1"], "22023"),
            ("#-", &["jsonb {}", "text[] {NULL}"], "{}"),
            ("#-", &[object, "text[] {a,NULL}"], "22004"),
            ("#-", &[object, "text[] {b,NULL}"], r#"{"a": 1}"#),
            ("#-", &["jsonb [1]", "text[] {a}"], "22P02"),
            ("jsonb_set", &["jsonb []", "text[] {a}", "jsonb 1", "bool f"], "[]"),
            ("jsonb_set", &["jsonb [0]", "text[] {-5}", "jsonb 1"], "[1, 0]"),
            ("jsonb_set", &["jsonb [0]", "text[] {5}", "jsonb 1"], "[0, 1]"),
            ("jsonb_set", &["jsonb [0]", "text[] {5,1}", "jsonb 1"], "[0]"),
            ("jsonb_insert", &["jsonb [0]", "text[] {-1}", "jsonb 1", "bool t"], "[0, 1]"),
            ("jsonb_insert", &["jsonb [0]", "text[] {-5}", "jsonb 1", "bool t"], "[1, 0]"),
            ("jsonb_insert", &[object, "text[] {a}", "jsonb 1"], "22023"),
        ]);
    }
}
