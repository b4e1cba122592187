//! The keys of `ExtractNewRecordState`.

use connect_api::config::{Config, ConfigDef, ConfigProblem, ConfigType};
use connect_databases::keys::{Values, flag, optional, text};

use super::{AddedField, DeleteMode, Unwrap};

const MODE: &str = "delete.tombstone.handling.mode";
const OLD_MODE: &str = "delete.handling.mode";
pub(super) const DROP_TOMBSTONES: &str = "drop.tombstones";
const FIELDS: &str = "add.fields";
const HEADERS: &str = "add.headers";
const ROUTE: &str = "route.by.field";
const REPLACE_NULL: &str = "replace.null.with.default";
const DROP_FIELDS: &str = "drop.fields.header.name";

pub(super) fn def() -> ConfigDef {
    let keys = [
        optional(
            MODE,
            ConfigType::String,
            "What a delete and its tombstone become: a tombstone (`tombstone`, the default, or `delete-to-tombstone`), nothing (`drop`), the old row with `__deleted` (`rewrite`), or that and a tombstone (`rewrite-with-tombstone`).",
        ),
        optional(
            OLD_MODE,
            ConfigType::String,
            "Legacy setting for handling deletes: `drop`, `none` or `rewrite`.",
        ),
        optional(DROP_TOMBSTONES, ConfigType::Boolean, "Legacy setting for dropping tombstones."),
        optional(
            FIELDS,
            ConfigType::List,
            "Fields of the envelope that are added to the row, such as `op,table,source.ts_ms,lsn:position`.",
        ),
        text("add.fields.prefix", "__", "The prefix of added field names."),
        optional(HEADERS, ConfigType::List, "Fields of the envelope that become headers."),
        text("add.headers.prefix", "__", "The prefix of added header names."),
        optional(ROUTE, ConfigType::String, "A field of the row that names the record's topic."),
        flag(REPLACE_NULL, true, "Whether null is replaced with the field's default."),
        optional(DROP_FIELDS, ConfigType::String, "Missing: drop fields with ReplaceField."),
    ];
    keys.into_iter().fold(ConfigDef::new(), ConfigDef::define)
}

pub(super) fn read(config: &Config) -> Result<Unwrap, ConfigProblem> {
    let values = Values::read(&def(), config)?;
    let is_set = |key: &str| config.get(key).is_some_and(|value| !value.trim().is_empty());
    if let Some(key) =
        [DROP_FIELDS, "add.source.fields", "operation.header"].into_iter().find(|key| is_set(key))
    {
        return Err(ConfigProblem::invalid(
            key,
            "this is not supported; use add.fields, add.headers or ReplaceField",
        ));
    }
    let modes = [
        ("drop", (DeleteMode::Drop, false)),
        ("tombstone", (DeleteMode::Tombstone, false)),
        ("delete-to-tombstone", (DeleteMode::Tombstone, false)),
        ("rewrite", (DeleteMode::Rewrite, false)),
        ("rewrite-with-tombstone", (DeleteMode::Rewrite, true)),
    ];
    let old_modes = [
        ("drop", DeleteMode::Drop),
        ("none", DeleteMode::Tombstone),
        ("rewrite", DeleteMode::Rewrite),
    ];
    let keeps_tombstones = is_set(DROP_TOMBSTONES) && !values.is_true(DROP_TOMBSTONES);
    let (deletes, keeps_tombstones) =
        match (is_set(MODE), is_set(OLD_MODE), is_set(DROP_TOMBSTONES)) {
            (true, ..) => values.choice(MODE, &modes)?,
            (_, true, _) => (values.choice(OLD_MODE, &old_modes)?, keeps_tombstones),
            (.., true) => (DeleteMode::Drop, keeps_tombstones),
            _ => (DeleteMode::Tombstone, false),
        };
    let added = |key: &str| {
        let prefix = values.text(&format!("{key}.prefix")).unwrap_or_default();
        values.list(key).iter().map(|entry| AddedField::new(prefix, entry)).collect()
    };
    Ok(Unwrap {
        deletes,
        keeps_tombstones,
        fields: added(FIELDS),
        headers: added(HEADERS),
        topic_field: values.text(ROUTE).map(str::to_owned),
        replaces_null: values.is_true(REPLACE_NULL),
        schemas: Default::default(),
    })
}
