//! Hive's types, as the text that the metastore keeps.

mod reading;
#[cfg(test)]
mod tests;

use connect_api::{Schema, Type, logical};
use connect_file_formats::decimal_precision;

pub(super) use self::reading::can_read;

pub(super) const MAX_DECIMAL_DIGITS: u32 = 38;
/// Deeper parts of two types are not compared.
const MAX_DEPTH: usize = 64;
/// Each type holds the values of those before it.
const WIDENING: [&[&str]; 2] = [&["tinyint", "smallint", "int", "bigint"], &["float", "double"]];

pub(super) fn from_schema(schema: &Schema) -> String {
    let inner = |schema: Option<&Schema>| schema.map_or_else(|| "string".to_owned(), from_schema);
    let name = match (schema.type_(), schema.name()) {
        (Type::Int32, Some(logical::DATE)) => "date",
        (Type::Int64, Some(logical::TIMESTAMP)) => "timestamp",
        (Type::Bytes, Some(logical::DECIMAL))
            if decimal_precision(schema) <= MAX_DECIMAL_DIGITS =>
        {
            let scale = logical::decimal_scale(schema).unwrap_or(0).max(0);
            return format!("decimal({},{scale})", decimal_precision(schema));
        }
        (Type::Int8, _) => "tinyint",
        (Type::Int16, _) => "smallint",
        (Type::Int32, _) => "int",
        (Type::Int64, _) => "bigint",
        (Type::Float32, _) => "float",
        (Type::Float64, _) => "double",
        (Type::Boolean, _) => "boolean",
        (Type::String, _) => "string",
        (Type::Bytes, _) => "binary",
        (Type::Array, _) => return format!("array<{}>", inner(schema.value_schema())),
        (Type::Map, _) => {
            return format!("map<{},{}>", inner(schema.key_schema()), inner(schema.value_schema()));
        }
        (Type::Struct, _) => {
            let fields = schema.fields().iter().map(|field| {
                format!("{}:{}", field.name.to_lowercase(), from_schema(&field.schema))
            });
            return format!("struct<{}>", fields.collect::<Vec<_>>().join(","));
        }
    };
    name.to_owned()
}

/// Returns a type that can hold both, or `old` if none exists.
pub(super) fn merge(old: &str, new: &str) -> String {
    merge_nested(old, new, MAX_DEPTH)
}

fn merge_nested(old: &str, new: &str, depth: usize) -> String {
    if let Some((old, new)) = decimal_digits(old).zip(decimal_digits(new)) {
        let [precision, scale] = widest_decimal(old, new);
        return format!("decimal({precision},{scale})");
    }
    let merge = |old, new| merge_nested(old, new, depth - 1);
    match (split(old), split(new)) {
        (Some(("struct", old)), Some(("struct", new))) if depth > 0 => {
            let mut fields: Vec<String> = old.iter().map(|field| (*field).to_owned()).collect();
            for (name, type_) in new.iter().filter_map(|field| field.split_once(':')) {
                let mut existing = old
                    .iter()
                    .enumerate()
                    .filter_map(|(index, field)| Some((index, field.split_once(':')?)));
                match existing.find(|(_, (existing, _))| existing.eq_ignore_ascii_case(name)) {
                    Some((index, (name, old))) => {
                        fields[index] = format!("{name}:{}", merge(old, type_));
                    }
                    None => fields.push(format!("{name}:{type_}")),
                }
            }
            format!("struct<{}>", fields.join(","))
        }
        (Some((kind, old)), Some((other, new)))
            if kind == other && old.len() == new.len() && depth > 0 =>
        {
            let parts: Vec<String> =
                old.into_iter().zip(new).map(|(old, new)| merge(old, new)).collect();
            format!("{kind}<{}>", parts.join(","))
        }
        _ => if is_wider(&WIDENING, new, old) { new } else { old }.to_owned(),
    }
}

/// The precision and scale that hold the values of both, as far as Hive allows.
pub(super) fn widest_decimal(a: [u64; 2], b: [u64; 2]) -> [u64; 2] {
    let integer_digits = |[precision, scale]: [u64; 2]| precision.saturating_sub(scale);
    let scale = a[1].max(b[1]);
    [
        integer_digits(a)
            .max(integer_digits(b))
            .saturating_add(scale)
            .min(MAX_DECIMAL_DIGITS.into()),
        scale,
    ]
}

fn decimal_digits(type_: &str) -> Option<[u64; 2]> {
    let (precision, scale) = type_.strip_prefix("decimal(")?.strip_suffix(')')?.split_once(',')?;
    Some([precision.parse().ok()?, scale.parse().ok()?])
}

/// Returns whether `new` follows `old` in one of `orders`.
pub(super) fn is_wider(orders: &[&[&str]], new: &str, old: &str) -> bool {
    orders
        .iter()
        .any(|order| order.iter().skip_while(|name| **name != old).skip(1).any(|name| *name == new))
}

/// `map<a,b>` as `map` with `a` and `b`.
fn split(type_: &str) -> Option<(&str, Vec<&str>)> {
    let (kind, inner) = type_.strip_suffix('>')?.split_once('<')?;
    let mut depth = 0;
    let is_separator = |c| {
        depth += i32::from(matches!(c, '<' | '(')) - i32::from(matches!(c, '>' | ')'));
        c == ',' && depth == 0
    };
    Some((kind, inner.split(is_separator).filter(|part| !part.is_empty()).collect()))
}
