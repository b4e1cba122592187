//! Runs the tables of expressions in `language.txt` and `library.txt`.
//!
//! A line is `expression => result`. The result is a value as it is displayed, `fails: TEXT` for a
//! runtime error, or `rejected: TEXT` for a compile error.

use super::*;
use crate::compiler::expressions::bindings;
use crate::json::{Numbers, read_shared};
use crate::record::{Origin, Record};

const VALUE: &str = r#"{"price": 12.50, "long": 12345678901234567.89, "n": 3, "none": null,
    "user": {"name": "Ema", "tags": ["b", "a"]}, "as": 1, "while": 2}"#;

fn outcome(source: &str) -> Result<Value, (&'static str, String)> {
    let expression = Expression::compile(source, &Scope::record(Type::Null, Type::Dyn));
    let expression = expression.map_err(|error| ("rejected:", error.to_string()))?;
    let record =
        Record { value: read_shared(&VALUE.into(), Numbers::Exact).unwrap(), ..Record::default() };
    let value = expression.eval(&bindings(&record, &Value::Null, &Origin::default()));
    let value = value.map_err(|error| ("fails:", error.to_string()))?;
    assert!(value.type_of().fits(expression.type_of()), "{source} is not {}", expression.type_of());
    Ok(value)
}

fn check(table: &str) {
    let lines = table.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let mismatch = |line: &str| {
        let (source, expected) = line.split_once(" => ").unwrap();
        let found = outcome(source).map(|value| value.to_string());
        let is_right = match &found {
            Ok(value) => value == expected,
            Err((stage, message)) => {
                expected.strip_prefix(stage).is_some_and(|part| message.contains(part.trim()))
            }
        };
        (!is_right).then(|| format!("{line}\n  gives {found:?}"))
    };
    let mismatches: Vec<String> = lines.filter_map(mismatch).collect();
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

#[test]
fn language_follows_the_specification() {
    check(include_str!("language.txt"));
}

#[test]
fn library_functions_give_documented_results() {
    check(include_str!("library.txt"));
}

#[test]
fn comparisons_agree_with_ascending_lists() {
    for ascending in [
        "[-1.0 / 0.0, -9223372036854775808, -1.5, 0, 1e-300, decimal('0.1'), 1, value.price, 1e300]",
        "['', 'B', 'a', 'ab', 'b', 'ž', '🌊']",
        r"[b'', b'\x00', b'\x00\x01', b'a', b'\xff']",
        "[false, true]",
        "[timestamp(-1), timestamp(0), timestamp(0.5), timestamp(1)]",
        "[duration('-1h'), duration('1ns'), duration('9s'), duration('10s')]",
    ] {
        let agree =
            ["<", "<=", "==", "!=", ">=", ">"].map(|op| format!("(l[i] {op} l[j]) == (i {op} j)"));
        let pairs = format!(
            "lists.range(size(l)).all(i, lists.range(size(l)).all(j, {}))",
            agree.join(" && ")
        );
        check(&format!("cel.bind(l, {ascending}, {pairs} && l.reverse().sort() == l) => true"));
    }
}
