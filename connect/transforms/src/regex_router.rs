//! `RegexRouter`: renames the topics whose whole name matches a regular expression.

use connect_api::config::{ConfigDef, Parsed};
use connect_api::{ConnectRecord, DataError, Transformation};

use crate::keys;
use crate::plugin::FromConfig;
use crate::rename::Rename;

const REGEX: &str = "regex";
const REPLACEMENT: &str = "replacement";

#[derive(Debug)]
pub(crate) struct RegexRouter(Rename);

impl FromConfig for RegexRouter {
    fn def() -> ConfigDef {
        let doc = "A Java regular expression. A topic whose whole name matches it is renamed.";
        ConfigDef::new()
            .define(keys::text(REGEX, doc).check(keys::REGEX))
            .define(keys::text(REPLACEMENT, "The new name; $1 and ${name} stand for groups."))
    }

    fn new(config: &Parsed) -> Result<RegexRouter, DataError> {
        Rename::new(config, REGEX, REPLACEMENT).map(RegexRouter)
    }
}

impl Transformation for RegexRouter {
    fn apply(
        &self,
        mut record: ConnectRecord,
        _: Option<i64>,
    ) -> Result<Option<ConnectRecord>, DataError> {
        if let Some(topic) = self.0.apply(&record.topic)? {
            record.topic = topic.into();
        }
        Ok(Some(record))
    }

    fn route(&self, topic: &str) -> Option<String> {
        Some(self.0.apply(topic).ok()?.unwrap_or_else(|| topic.to_owned()))
    }
}
