//! `format()` of CEL's `strings` extension.

use super::builtins::{Args, arg, bytes_arg, check_length, text, to_plain_text, type_error};
use super::op::{EvalError, Result};
use super::pattern::Pattern;
use crate::Value;
use crate::value::{Decimal, Logical};
use bigdecimal::RoundingMode;
use protocol::TextKind;

const DEFAULT_PLACES: usize = 6;

/// `'%s has %d, %.2f'.format([a, b, c])`.
pub(super) fn format(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    let template = text(args, 0)?;
    let Value::List(values) = arg(args, 1)? else {
        return Err(type_error("format()", arg(args, 1)?));
    };
    let mut values = values.iter();
    let mut out = String::new();
    let mut rest = template.as_str();
    while let Some((before, after)) = rest.split_once('%') {
        out.push_str(before);
        rest = format_verb(after, &mut values, &mut out)?;
        check_length(out.len() + rest.len())?;
    }
    out.push_str(rest);
    Ok(Value::from(out))
}

/// Formats one `%` verb and returns the rest of the template.
fn format_verb<'t>(
    after: &'t str,
    values: &mut std::slice::Iter<'_, Value>,
    out: &mut String,
) -> Result<&'t str> {
    if let Some(rest) = after.strip_prefix('%') {
        out.push('%');
        return Ok(rest);
    }
    let (precision, after) = precision(after)?;
    let (verb, rest) = after.split_at(after.chars().next().map_or(0, char::len_utf8));
    if !matches!(verb, "s" | "d" | "f" | "e" | "b" | "o" | "x" | "X") {
        return Err(EvalError::new(format!(
            "format() knows %s, %d, %f, %e, %b, %o, %x, %X and %%, not %{verb}"
        )));
    }
    let value =
        values.next().ok_or_else(|| EvalError::new("format() has fewer values than verbs"))?;
    if verb == "s" {
        out.push_str(&to_plain_text(value)?);
    } else {
        let number = number(verb, &value.unwrapped(), precision.unwrap_or(DEFAULT_PLACES));
        out.push_str(&number.ok_or_else(|| type_error(&format!("%{verb}"), value))?);
    }
    Ok(rest)
}

/// Returns `None` if the verb does not take the value.
fn number(verb: &str, value: &Value, places: usize) -> Option<String> {
    let bits = || match *value.operand() {
        Value::Int(int) => Some(int.cast_unsigned()),
        _ => Logical::of(value)?.unsigned(),
    };
    Some(match (verb, value) {
        ("d" | "f" | "e", Value::Double(double)) if !double.is_finite() => {
            double.to_string().replace("inf", "Infinity")
        }
        ("d", _) => match &*value.canonical() {
            Value::Int(int) => int.to_string(),
            Value::String(digits) if digits.kind() == TextKind::Number => digits.to_string(),
            _ => return None,
        },
        ("f", _) if value.is_decimal() => {
            Decimal::of(value)?.round(places as i64, RoundingMode::HalfUp)?.to_string()
        }
        ("f", _) => format!("{:.places$}", value.to_f64()?),
        ("e", _) => {
            let text = format!("{:.places$e}", value.to_f64()?);
            let (mantissa, exponent) = text.split_once('e')?;
            format!("{mantissa}e{:+03}", exponent.parse::<i32>().ok()?)
        }
        ("b", Value::Bool(flag)) => u8::from(*flag).to_string(),
        ("b", _) => format!("{:b}", bits()?),
        ("o", _) => format!("{:o}", bits()?),
        ("X", _) => number("x", value, places)?.to_ascii_uppercase(),
        _ => match bits() {
            Some(bits) => format!("{bits:x}"),
            None => hex::encode(bytes_arg(&[value], 0).ok()?),
        },
    })
}

fn precision(after: &str) -> Result<(Option<usize>, &str)> {
    const MAX_PRECISION: usize = 100;
    let Some(rest) = after.strip_prefix('.') else { return Ok((None, after)) };
    let digits = rest.len() - rest.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    let (digits, rest) = rest.split_at(digits);
    match digits.parse::<usize>() {
        Ok(precision) if precision <= MAX_PRECISION => Ok((Some(precision), rest)),
        _ => Err(EvalError::new(format!("format() takes a precision of 0 to {MAX_PRECISION}"))),
    }
}
