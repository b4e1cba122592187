//! The attributes of one JSON object of a schema.

use std::collections::HashSet;

use serde_json::{Map, Value};

use super::{Body, Properties, name};
use crate::format::InvalidSchema;

type Result<T> = std::result::Result<T, InvalidSchema>;

/// A JSON object and its path for error messages.
#[derive(Debug)]
pub(super) struct Object<'a> {
    pub(super) map: &'a Map<String, Value>,
    pub(super) path: &'a str,
}

impl<'a> Object<'a> {
    pub(super) fn new(json: &'a Value, path: &'a str) -> Result<Self> {
        let object = json.as_object().map(|map| Object { map, path });
        object.ok_or_else(|| InvalidSchema::at(path, "this is neither a type nor a field"))
    }

    pub(super) fn invalid(&self, what: impl std::fmt::Display) -> InvalidSchema {
        InvalidSchema::at(self.path, what)
    }

    pub(super) fn required(&self, key: &str) -> Result<&'a Value> {
        self.map.get(key).ok_or_else(|| self.invalid(format!("\"{key}\" is missing")))
    }

    pub(super) fn text(&self, key: &str) -> Result<&'a str> {
        let text = self.required(key)?.as_str();
        text.ok_or_else(|| self.invalid(format!("\"{key}\" must be a string")))
    }

    pub(super) fn optional(&self, key: &str) -> Option<&'a str> {
        self.map.get(key)?.as_str()
    }

    pub(super) fn texts(&self, key: &str) -> Result<Vec<String>> {
        let Some(list) = self.map.get(key) else { return Ok(Vec::new()) };
        serde_json::from_value(list.clone())
            .map_err(|_| self.invalid(format!("\"{key}\" must be an array of strings")))
    }

    pub(super) fn others(&self, known: &[&str]) -> Properties {
        let others = self.map.iter().filter(|(key, _)| !known.contains(&key.as_str()));
        others.map(|(key, value)| (key.clone(), value.clone())).collect()
    }

    pub(super) fn check_name(&self, text: &str) -> Result<()> {
        let what = "must begin with a letter or _, and have only letters, digits and _";
        name::is_valid(text).then_some(()).ok_or_else(|| self.invalid(format!("'{text}' {what}")))
    }

    pub(super) fn order(&self) -> Result<Option<String>> {
        match self.optional("order").map(str::to_ascii_lowercase) {
            Some(order) if order == "descending" || order == "ignore" => Ok(Some(order)),
            Some(order) if order != "ascending" => {
                Err(self.invalid("\"order\" must be ascending, descending or ignore"))
            }
            _ => Ok(None),
        }
    }

    pub(super) fn enum_(&self) -> Result<Body> {
        self.required("symbols")?;
        let symbols = self.texts("symbols")?;
        let mut seen = HashSet::new();
        for symbol in &symbols {
            self.check_name(symbol)?;
            if !seen.insert(symbol.as_str()) {
                return Err(self.invalid(format!("the enum has the symbol '{symbol}' twice")));
            }
        }
        match self.optional("default") {
            Some(default) if !seen.contains(default) => {
                Err(self.invalid(format!("the default '{default}' is not one of the symbols")))
            }
            default => Ok(Body::Enum { symbols, default: default.map(str::to_owned) }),
        }
    }

    pub(super) fn fixed(&self) -> Result<Body> {
        let size = self.required("size")?.as_u64().filter(|size| i32::try_from(*size).is_ok());
        let size = size.ok_or_else(|| self.invalid("\"size\" must be a number of bytes"))?;
        Ok(Body::Fixed { size })
    }
}
