//! Configuration of the outbox `EventRouter`.

use connect_api::config::keys::{flag, optional};
use connect_api::config::{ConfigDef, ConfigType, Parsed};
use connect_api::{DataError, SchemaAndValue, Struct};

use super::choose;
use super::json_payload::Expansion;
use super::names::NameAdjustment;
use crate::keys::{self, optional_text, text_or};
use crate::rename::Rename;
use crate::structs::Nulls;

const ID: &str = "table.field.event.id";
const KEY: &str = "table.field.event.key";
const PAYLOAD: &str = "table.field.event.payload";
const TIMESTAMP: &str = "table.field.event.timestamp";
const VERSION: &str = "table.field.event.schema.version";
const ADDITIONAL: &str = "table.fields.additional.placement";
const ON_MISSING: &str = "table.field.additional.missing";
const FAIL_ON_MISSING: &str = "table.fields.additional.error.on.missing";
pub(super) const ON_UPDATE: &str = "table.op.invalid.behavior";
const EXPAND: &str = "table.expand.json.payload";
const NULLS: &str = "table.json.payload.null.behavior";
const EMPTY_ARRAYS: &str = "table.json.payload.empty.array.behavior";
const FIELD_NAMES: &str = "field.name.adjustment.mode";
const ROUTE_BY: &str = "route.by.field";
const REGEX: &str = "route.topic.regex";
const REPLACEMENT: &str = "route.topic.replacement";
const TOMBSTONES: &str = "route.tombstone.on.empty.payload";

/// A column of the outbox table, and the configuration key that names it.
#[derive(Debug)]
pub(super) struct Column {
    pub(super) name: String,
    key: &'static str,
}

impl Column {
    pub(super) fn read(&self, row: &Struct) -> Result<SchemaAndValue, DataError> {
        let (index, schema) =
            row.schema().field(&self.name).ok_or_else(|| self.error("does not exist"))?;
        Ok(SchemaAndValue::new(schema.clone(), Nulls::Replace.field(row, index)))
    }

    pub(super) fn error(&self, problem: &str) -> DataError {
        DataError::new(format!("the outbox column {:?} {problem}; check {}", self.name, self.key))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Placement {
    Header,
    Envelope,
    Partition,
}

#[derive(Debug)]
pub(super) struct Additional {
    pub(super) column: Column,
    pub(super) placement: Placement,
    pub(super) alias: String,
}

impl Additional {
    fn parse(entry: &str) -> Option<Additional> {
        let parts: Vec<&str> = entry.split(':').map(str::trim).collect();
        let ([name @ alias, placement] | [name, placement, alias]) = parts[..] else { return None };
        let placement = match placement.to_ascii_lowercase().as_str() {
            "header" => Placement::Header,
            "envelope" => Placement::Envelope,
            "partition" => Placement::Partition,
            _ => return None,
        };
        let column = Column { name: name.to_owned(), key: ADDITIONAL };
        (!parts.contains(&"")).then(|| Additional { column, placement, alias: alias.to_owned() })
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum OnUpdate {
    Warn,
    Error,
    Fatal,
}

#[derive(Debug)]
pub(super) struct Settings {
    pub(super) id: Column,
    pub(super) key: Column,
    pub(super) payload: Column,
    pub(super) route_by: Column,
    pub(super) timestamp: Option<Column>,
    pub(super) version: Option<Column>,
    pub(super) additional: Vec<Additional>,
    pub(super) ignores_missing: bool,
    pub(super) on_update: OnUpdate,
    pub(super) expansion: Option<Expansion>,
    pub(super) topics: Rename,
    pub(super) writes_tombstones: bool,
}

impl Settings {
    pub(super) fn def() -> ConfigDef {
        let keys = [
            text_or(ID, "id", "The column for the header id."),
            text_or(KEY, "aggregateid", "The column for the record key."),
            text_or(PAYLOAD, "payload", "The column for the record value."),
            optional_text(TIMESTAMP, "The column for the record timestamp, instead of ts_ms."),
            optional_text(VERSION, "The column for the version of the envelope's schema."),
            optional(
                ADDITIONAL,
                ConfigType::List,
                "Entries column:placement[:alias]. A placement is header, envelope or partition.",
            ),
            text_or(ON_MISSING, "error", "If an additional column is missing: error or ignore."),
            flag(FAIL_ON_MISSING, true, "If false, missing additional columns are ignored."),
            text_or(ON_UPDATE, "warn", "An updated row is logged (warn, error) or fails (fatal)."),
            flag(EXPAND, false, "Whether a JSON payload becomes a struct."),
            text_or(NULLS, "ignore", "Null fields of that JSON: ignore or optional_bytes."),
            text_or(EMPTY_ARRAYS, "ignore", "Its empty arrays: ignore or optional_string."),
            NameAdjustment::key(FIELD_NAMES),
            text_or(ROUTE_BY, "aggregatetype", "The column that determines the topic."),
            text_or(REGEX, "(?<routedByValue>.*)", "Matches that column.").check(keys::REGEX),
            text_or(REPLACEMENT, "outbox.event.${routedByValue}", "The topic if it matches."),
            flag(TOMBSTONES, false, "Whether a null or blank payload becomes a tombstone."),
        ];
        keys.into_iter().fold(ConfigDef::new(), ConfigDef::define)
    }

    pub(super) fn new(config: &Parsed) -> Result<Settings, DataError> {
        let column = |key| Column { name: keys::get(config, key).to_owned(), key };
        let if_set = |key| Some(column(key)).filter(|column| !column.name.is_empty());
        let ignores = |key, other| choose(config, key, &[("ignore", true), (other, false)]);
        let additional = config.list(ADDITIONAL).iter().map(|entry| {
            Additional::parse(entry).ok_or_else(|| {
                let reason = format!("{entry:?} is not column:header|envelope|partition[:alias]");
                keys::invalid(ADDITIONAL, reason)
            })
        });
        let expansion = Expansion {
            omits_nulls: ignores(NULLS, "optional_bytes")?,
            omits_empty_arrays: ignores(EMPTY_ARRAYS, "optional_string")?,
            names: NameAdjustment::from_config(config, FIELD_NAMES)?,
        };
        let on_update =
            [("warn", OnUpdate::Warn), ("error", OnUpdate::Error), ("fatal", OnUpdate::Fatal)];
        Ok(Settings {
            id: column(ID),
            key: column(KEY),
            payload: column(PAYLOAD),
            route_by: column(ROUTE_BY),
            timestamp: if_set(TIMESTAMP),
            version: if_set(VERSION),
            additional: additional.collect::<Result<_, _>>()?,
            ignores_missing: ignores(ON_MISSING, "error")? || !config.is_true(FAIL_ON_MISSING),
            on_update: choose(config, ON_UPDATE, &on_update)?,
            expansion: config.is_true(EXPAND).then_some(expansion),
            topics: Rename::new(config, REGEX, REPLACEMENT)?,
            writes_tombstones: config.is_true(TOMBSTONES),
        })
    }
}
