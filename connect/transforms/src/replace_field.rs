//! `ReplaceField`: filters and renames fields.

use std::collections::{HashMap, HashSet};

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance, Parsed, Validator};
use connect_api::{DataError, Schema, SchemaAndValue, Value};

use crate::cache::Cache;
use crate::keys;
use crate::maps::{self, Map};
use crate::plugin::FromConfig;
use crate::side::{DataTransform, RecordContext};
use crate::structs::{self, Nulls, Selection};

const EXCLUDE: &str = "exclude";
const INCLUDE: &str = "include";
const BLACKLIST: &str = "blacklist";
const WHITELIST: &str = "whitelist";
const RENAMES: &str = "renames";

#[derive(Debug)]
pub(crate) struct ReplaceField {
    exclude: HashSet<String>,
    include: HashSet<String>,
    renames: HashMap<String, String>,
    nulls: Nulls,
    selections: Cache<Schema, Selection>,
}

#[derive(Debug, thiserror::Error)]
#[error("expected old:new, found {0:?}")]
struct InvalidRename(String);

fn renames(text: &str) -> Result<HashMap<String, String>, InvalidRename> {
    let pair = |item: &str| match item.split(':').map(str::trim).collect::<Vec<_>>()[..] {
        [old, new] if !new.is_empty() => Ok((old.to_owned(), new.to_owned())),
        _ => Err(InvalidRename(item.to_owned())),
    };
    text.split_terminator(',').map(pair).collect()
}

impl FromConfig for ReplaceField {
    fn def() -> ConfigDef {
        let list = |name, doc| {
            ConfigKey::with_default(name, ConfigType::List, "").doc(Importance::Medium, doc)
        };
        let check =
            Validator::Custom(|text| renames(text).map(drop).map_err(|error| error.to_string()));
        ConfigDef::new()
            .define(list(EXCLUDE, "The fields to leave out, also when they are in 'include'."))
            .define(list(INCLUDE, "The fields to keep. Empty: all."))
            .define(list(BLACKLIST, "The former name of 'exclude', which takes precedence."))
            .define(list(WHITELIST, "The former name of 'include', which takes precedence."))
            .define(list(RENAMES, "Fields and their new names, as old:new,old:new.").check(check))
            .define(Nulls::key())
    }

    fn new(config: &Parsed) -> Result<ReplaceField, DataError> {
        let pairs = config.list(RENAMES).join(",");
        let names = |key, legacy_key| {
            let key = if config.list(key).is_empty() { legacy_key } else { key };
            config.list(key).iter().cloned().collect()
        };
        Ok(ReplaceField {
            exclude: names(EXCLUDE, BLACKLIST),
            include: names(INCLUDE, WHITELIST),
            renames: renames(&pairs).map_err(|e| keys::invalid(RENAMES, e))?,
            nulls: Nulls::from_config(config),
            selections: Cache::default(),
        })
    }
}

impl DataTransform for ReplaceField {
    fn transform(
        &self,
        data: SchemaAndValue,
        _: &mut RecordContext,
    ) -> Result<SchemaAndValue, DataError> {
        if data.value.is_null() {
            return Ok(data);
        }
        if data.schema.is_none() {
            return Ok(self.apply_to_map(Map::require(data.value)?).finish());
        }
        let value = structs::require(data.value)?;
        let name = |name: &str| {
            let renamed = self.renames.get(name).map_or(name, String::as_str);
            self.keeps(name).then(|| renamed.to_owned())
        };
        let selection =
            self.selections.get(value.schema(), || Selection::new(value.schema(), name));
        selection?.apply(self.nulls.values(value))
    }
}

impl ReplaceField {
    fn keeps(&self, name: &str) -> bool {
        !self.exclude.contains(name) && (self.include.is_empty() || self.include.contains(name))
    }

    fn apply_to_map(&self, mut map: Map) -> Map {
        map.0.retain(|(key, _)| maps::name(key).map_or(self.include.is_empty(), |n| self.keeps(n)));
        if self.renames.is_empty() {
            return map;
        }
        for (key, _) in &mut map.0 {
            if let Some(new) = maps::name(key).and_then(|name| self.renames.get(name)) {
                *key = Value::string(new);
            }
        }
        map.deduplicate()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_deprecated_key_names() {
        for (key, value) in [(BLACKLIST, "card"), (WHITELIST, "id")] {
            let (config, _) = ReplaceField::def().parse(&[(key.into(), value.into())].into());
            let transformation = ReplaceField::new(&config).unwrap();
            assert!(transformation.keeps("id") && !transformation.keeps("card"), "{key}");
        }
    }
}
