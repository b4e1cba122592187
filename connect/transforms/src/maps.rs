//! Maps: the fields of keys and values that have no schema.

use std::collections::HashMap;

use connect_api::{DataError, SchemaAndValue, Value};

use crate::structs::kind;

/// Fields in insertion order.
#[derive(Debug, Default)]
pub(crate) struct Map(pub Vec<(Value, Value)>);

/// Returns the key as a field name, if it is a string.
pub(crate) fn name(key: &Value) -> Option<&str> {
    match key {
        Value::String(name) => Some(name),
        _ => None,
    }
}

pub(crate) fn get<'a>(pairs: &'a [(Value, Value)], field: &str) -> &'a Value {
    let found = pairs.iter().find(|(key, _)| name(key) == Some(field));
    found.map_or(&Value::Null, |(_, value)| value)
}

pub(crate) fn not_a_map(value: &Value) -> DataError {
    DataError::new(format!("without a schema only a map has fields; found {}", kind(value)))
}

pub(crate) fn schemaless(value: Value) -> SchemaAndValue {
    SchemaAndValue { schema: None, value }
}

impl Map {
    pub(crate) fn require(value: Value) -> Result<Map, DataError> {
        match value {
            Value::Map(pairs) => Ok(Map(pairs)),
            other => Err(not_a_map(&other)),
        }
    }

    fn position(&self, field: &str) -> Option<usize> {
        self.0.iter().position(|(key, _)| name(key) == Some(field))
    }

    /// Returns a field's value, inserting null if it is missing.
    pub(crate) fn entry(&mut self, field: &str) -> &mut Value {
        let index = self.position(field).unwrap_or_else(|| {
            self.0.push((Value::string(field), Value::Null));
            self.0.len() - 1
        });
        &mut self.0[index].1
    }

    /// Removes a field and returns its value, or null.
    pub(crate) fn remove(&mut self, field: &str) -> Value {
        self.position(field).map_or(Value::Null, |index| self.0.remove(index).1)
    }

    /// Deduplicates fields, keeping each name's first position and last value.
    pub(crate) fn deduplicate(self) -> Map {
        let mut indexes = HashMap::with_capacity(self.0.len());
        let mut pairs: Vec<(Value, Value)> = Vec::with_capacity(self.0.len());
        for (key, value) in self.0 {
            let index = match &key {
                Value::String(name) => *indexes.entry(name.clone()).or_insert(pairs.len()),
                _ => pairs.len(),
            };
            match pairs.get_mut(index) {
                Some(pair) => pair.1 = value,
                None => pairs.push((key, value)),
            }
        }
        Map(pairs)
    }

    pub(crate) fn finish(self) -> SchemaAndValue {
        schemaless(Value::Map(self.0))
    }
}
