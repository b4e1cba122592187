//! Adjusts schema and field names.

use connect_api::DataError;
use connect_api::config::{ConfigKey, Parsed};

use super::choose;
use crate::keys;

/// The treatment of characters that Avro does not allow in names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NameAdjustment {
    None,
    Avro,
}

impl NameAdjustment {
    pub(super) fn key(name: &str) -> ConfigKey {
        keys::text_or(name, "none", "With avro, characters that Avro does not allow become _.")
    }

    pub(super) fn from_config(config: &Parsed, key: &str) -> Result<NameAdjustment, DataError> {
        choose(config, key, &[("none", NameAdjustment::None), ("avro", NameAdjustment::Avro)])
    }

    pub(super) fn field(self, name: &str) -> String {
        if self == NameAdjustment::None {
            return name.to_owned();
        }
        let prefix = if name.starts_with(|c: char| c.is_ascii_digit()) { "_" } else { "" };
        format!("{prefix}{}", name.replace(|c: char| !c.is_ascii_alphanumeric(), "_"))
    }

    pub(super) fn schema(self, name: &str) -> String {
        name.split('.').map(|part| self.field(part)).collect::<Vec<_>>().join(".")
    }
}
