//! Keywords that hold no schema.

use std::cmp::Ordering;

use serde_json::Value as Json;

/// `type`, `enum` and `const`.
pub(super) fn is_allowed(keyword: &str, rule: &Json, value: &Json) -> bool {
    match (keyword, rule) {
        ("type", Json::Array(names)) => names.iter().any(|name| has_type(name, value)),
        ("type", name) => has_type(name, value),
        ("enum", Json::Array(allowed)) => allowed.iter().any(|candidate| is_same(candidate, value)),
        _ => is_same(rule, value),
    }
}

fn has_type(name: &Json, value: &Json) -> bool {
    match (name.as_str().unwrap_or_default(), value) {
        ("integer", _) => value.as_f64().is_some_and(|number| number.fract() == 0.0),
        ("null", Json::Null)
        | ("boolean", Json::Bool(_))
        | ("number", Json::Number(_))
        | ("string", Json::String(_))
        | ("array", Json::Array(_))
        | ("object", Json::Object(_)) => true,
        _ => false,
    }
}

fn is_same(left: &Json, right: &Json) -> bool {
    left == right || compare(left, right) == Some(Ordering::Equal)
}

fn as_integer(json: &Json) -> Option<i128> {
    json.as_number()?.as_i128()
}

fn compare(left: &Json, right: &Json) -> Option<Ordering> {
    match as_integer(left).zip(as_integer(right)) {
        Some((left, right)) => Some(left.cmp(&right)),
        None => left.as_f64()?.partial_cmp(&right.as_f64()?),
    }
}

/// Whether a count is within a rule such as `minItems`.
pub(super) fn check_count(keyword: &str, rule: &Json, count: usize) -> bool {
    let is_minimum = keyword.starts_with("min");
    let count = count as f64;
    rule.as_f64().is_none_or(|limit| if is_minimum { count >= limit } else { count <= limit })
}

pub(super) fn check_text(keyword: &str, rule: &Json, text: &str) -> bool {
    !matches!(keyword, "minLength" | "maxLength")
        || check_count(keyword, rule, text.chars().count())
}

pub(super) fn check_number(schema: &Json, keyword: &str, rule: &Json, value: &Json) -> bool {
    let Some(order) = compare(value, rule) else { return true };
    match keyword {
        // In draft 4 these are flags.
        "minimum" if schema["exclusiveMinimum"] == true => order.is_gt(),
        "maximum" if schema["exclusiveMaximum"] == true => order.is_lt(),
        "minimum" => order.is_ge(),
        "maximum" => order.is_le(),
        "exclusiveMinimum" => order.is_gt(),
        "exclusiveMaximum" => order.is_lt(),
        "multipleOf" => match as_integer(value).zip(as_integer(rule)) {
            Some((value, unit)) => value.checked_rem(unit) == Some(0),
            None => value.as_f64().zip(rule.as_f64()).is_some_and(|(value, unit)| {
                // 0.3 / 0.1 is not quite 3.
                let quotient = value / unit;
                (quotient - quotient.round()).abs() <= quotient.abs() * 4.0 * f64::EPSILON
            }),
        },
        _ => true,
    }
}
