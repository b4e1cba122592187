//! Schemaless values from the general parser, and the rule for repeated names.

use std::collections::HashMap;
use std::fmt;

use protocol::Str;
use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};

use super::scanner::are_distinct;
use crate::api::Value;

/// Initial capacity of a non-empty object.
pub(super) const INITIAL_FIELD_CAPACITY: usize = 8;

/// A value that is read from any JSON. Its depth is bounded by the JSON parser's.
pub(super) struct Schemaless(pub(super) Value);

impl<'de> Deserialize<'de> for Schemaless {
    fn deserialize<D: Deserializer<'de>>(json: D) -> Result<Self, D::Error> {
        json.deserialize_any(Reader).map(Schemaless)
    }
}

struct Reader;

impl<'de> Visitor<'de> for Reader {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(Value::Boolean(value))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Value, E> {
        Ok(Value::Int64(number))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Value, E> {
        Ok(i64::try_from(number).map_or(Value::Float64(number as f64), Value::Int64))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Value, E> {
        Ok(Value::Float64(number))
    }

    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(Value::String(Str::copy(text)))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut json: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(Schemaless(item)) = json.next_element()? {
            items.push(item);
        }
        items.shrink_to_fit();
        Ok(Value::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut json: A) -> Result<Value, A::Error> {
        let mut fields = Vec::new();
        while let Some((Schemaless(name), Schemaless(value))) = json.next_entry()? {
            if fields.is_empty() {
                fields.reserve_exact(INITIAL_FIELD_CAPACITY);
            }
            fields.push((name, value));
        }
        Ok(object(fields))
    }
}

/// Builds a map from the members of a JSON object.
pub(super) fn object(mut fields: Vec<(Value, Value)>) -> Value {
    if !are_distinct(&fields, |(name, _)| text(name).as_bytes()) {
        fields = without_repeated_names(fields);
    }
    if fields.len() < fields.capacity() / 2 {
        fields.shrink_to_fit();
    }
    Value::Map(fields)
}

fn text(name: &Value) -> &str {
    if let Value::String(name) = name { name } else { "" }
}

/// Deduplicates fields, keeping each name's first position and last value.
fn without_repeated_names(fields: Vec<(Value, Value)>) -> Vec<(Value, Value)> {
    let mut first_indexes = HashMap::with_capacity(fields.len());
    let indexes = fields.iter().map(|(name, _)| {
        let next = first_indexes.len();
        *first_indexes.entry(text(name)).or_insert(next)
    });
    let indexes: Vec<usize> = indexes.collect();
    let mut unique = Vec::with_capacity(first_indexes.len());
    for (field, index) in fields.into_iter().zip(indexes) {
        match unique.get_mut(index) {
            Some(earlier) => *earlier = field,
            None => unique.push(field),
        }
    }
    unique
}

#[cfg(test)]
mod tests {
    use serde_json::Value as Json;

    use super::super::scanner::MAX_LINEAR_SCAN_NAMES;
    use super::*;

    fn random_json(random: &mut fastrand::Rng, depth: u32) -> String {
        const LEAVES: [&str; 8] =
            ["null", "true", "-1", "1.0", "1e3", "9223372036854775808", r#""\u00e9""#, r#""""#];
        let count = random.usize(..2 * MAX_LINEAR_SCAN_NAMES);
        match if depth == 0 { 0 } else { random.u8(..3) } {
            0 => random.choice(LEAVES).unwrap().to_owned(),
            1 => {
                let items: Vec<_> = (0..count).map(|_| random_json(random, depth - 1)).collect();
                format!("[{}]", items.join(","))
            }
            _ => {
                let field =
                    |_| format!(r#""{}":{}"#, random.u8(..), random_json(random, depth - 1));
                format!("{{{}}}", (0..count).map(field).collect::<Vec<_>>().join(","))
            }
        }
    }

    /// The tree deduplicates names and classifies numbers.
    #[test]
    fn text_gives_the_same_value_as_its_tree() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..300 {
            let text = random_json(&mut random, 2);
            let tree: Json = serde_json::from_str(&text).unwrap();
            let read: Schemaless = serde_json::from_str(&text).unwrap();
            assert_eq!(read.0, Schemaless::deserialize(&tree).unwrap().0, "{text}");
        }
    }

    #[test]
    fn integer_beyond_i64_becomes_float() {
        let read = |text| serde_json::from_str::<Schemaless>(text).unwrap().0;
        assert_eq!(read("9223372036854775807"), Value::Int64(i64::MAX));
        assert_eq!(read("9223372036854775808"), Value::Float64(2f64.powi(63)));
    }
}
