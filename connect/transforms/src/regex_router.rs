//! `RegexRouter`: renames the topics whose whole name matches a regular expression.

use std::sync::Arc;

use connect_api::config::{ConfigDef, Parsed};
use connect_api::{ConnectRecord, DataError, Transformation};

use crate::cache::Cache;
use crate::java::Regex;
use crate::java::regex::Replacement;
use crate::keys;
use crate::plugin::Configured;

const REGEX: &str = "regex";
const REPLACEMENT: &str = "replacement";

#[derive(Debug)]
pub(crate) struct RegexRouter {
    regex: Regex,
    replacement: Replacement,
    routes: Cache<String, String>,
}

impl Configured for RegexRouter {
    fn def() -> ConfigDef {
        let doc = "A Java regular expression. A topic whose whole name matches it is renamed.";
        ConfigDef::new()
            .define(keys::text(REGEX, doc).check(keys::REGEX))
            .define(keys::text(REPLACEMENT, "The new name; $1 and ${name} stand for groups."))
    }

    fn new(config: &Parsed) -> Result<RegexRouter, DataError> {
        let regex = Regex::new(keys::get(config, REGEX)).map_err(|e| keys::invalid(REGEX, e))?;
        let replacement = Replacement::new(keys::get(config, REPLACEMENT), &regex)
            .map_err(|e| keys::invalid(REPLACEMENT, e))?;
        Ok(RegexRouter { regex, replacement, routes: Cache::default() })
    }
}

impl RegexRouter {
    fn renamed(&self, topic: &str) -> Result<Arc<String>, DataError> {
        self.routes.get(topic, || match self.regex.matches(topic)? {
            // As in Kafka, replace the first match, which may be shorter than the name.
            true => Ok(self.regex.replace_first(topic, &self.replacement)?),
            false => Ok(topic.to_owned()),
        })
    }
}

impl Transformation for RegexRouter {
    fn apply(
        &self,
        mut record: ConnectRecord,
        _: Option<i64>,
    ) -> Result<Option<ConnectRecord>, DataError> {
        record.topic = (&*self.renamed(&record.topic)?).into();
        Ok(Some(record))
    }

    fn route(&self, topic: &str) -> Option<String> {
        self.renamed(topic).ok().map(Arc::unwrap_or_clone)
    }
}
