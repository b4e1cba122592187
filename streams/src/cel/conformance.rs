//! CEL conformance tests. See `conformance.json` for their origin and docs/reference/expressions.md
//! for exclusions.

use super::*;
use serde::Deserialize;

#[derive(Deserialize)]
struct Cases {
    /// Name, expression, expected result (JSON, an expression, `NaN` or `error`) and `value`
    /// binding.
    cases: Vec<Vec<String>>,
}

fn eval(source: &str, value: &Value) -> Result<Value, String> {
    let scope = Scope::record(Type::Null, Type::Dyn);
    let expression = Expression::compile(source, &scope).map_err(|e| e.to_string())?;
    let bindings = Bindings {
        key: &Value::Null,
        value,
        agg: &Value::Null,
        timestamp_ms: 0,
        headers: &Vec::new().into(),
        topic: &protocol::Str::EMPTY,
        partition: 0,
        offset: 0,
    };
    expression.eval(&bindings).map_err(|e| e.to_string())
}

/// Runs a case and describes its failure, if any.
fn failure(case: &[String]) -> Option<String> {
    let [name, source, expected, value @ ..] = case else { return Some(format!("{case:?}")) };
    let value = match value {
        [value] => eval(value, &Value::Null).unwrap(),
        _ => Value::Null,
    };
    let found = eval(source, &value);
    let is_right = match (expected.as_str(), &found) {
        ("error", found) => found.is_err(),
        ("NaN", Ok(Value::Double(found))) => found.is_nan(),
        (expected, Ok(Value::Double(found))) if expected.parse() == Ok(*found) => true,
        (expected, Ok(found)) => {
            let json = crate::json::read(expected.as_bytes());
            json.map_or_else(|_| eval(expected, &Value::Null), Ok).as_ref() == Ok(found)
        }
        (_, Err(_)) => false,
    };
    (!is_right).then(|| format!("{name}: {source}\n  gives {found:?}, not {expected}"))
}

#[test]
fn expressions_conform_to_specification() {
    let cases: Cases = serde_json::from_str(include_str!("conformance.json")).unwrap();
    let failures: Vec<String> = cases.cases.iter().filter_map(|case| failure(case)).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
