//! The predicates: `HasHeaderKey`, `RecordIsTombstone` and `TopicNameMatches`.

use connect_api::config::{ConfigDef, Parsed, Validator};
use connect_api::{ConnectRecord, DataError, Predicate};

use crate::cache::Cache;
use crate::java::Regex;
use crate::keys;
use crate::plugin::FromConfig;

const NAME: &str = "name";
const PATTERN: &str = "pattern";

#[derive(Debug)]
pub(crate) struct HasHeaderKey(String);

impl FromConfig for HasHeaderKey {
    fn def() -> ConfigDef {
        let name = keys::text(NAME, "The name of the header.");
        ConfigDef::new().define(name.check(Validator::NonEmpty))
    }

    fn new(config: &Parsed) -> Result<HasHeaderKey, DataError> {
        Ok(HasHeaderKey(keys::get(config, NAME).to_owned()))
    }
}

impl Predicate for HasHeaderKey {
    fn matches(&self, record: &ConnectRecord) -> bool {
        record.headers.iter().any(|header| header.key == self.0)
    }
}

#[derive(Debug)]
pub(crate) struct RecordIsTombstone;

impl FromConfig for RecordIsTombstone {
    fn def() -> ConfigDef {
        ConfigDef::new()
    }

    fn new(_: &Parsed) -> Result<RecordIsTombstone, DataError> {
        Ok(RecordIsTombstone)
    }
}

impl Predicate for RecordIsTombstone {
    fn matches(&self, record: &ConnectRecord) -> bool {
        record.value.value.is_null()
    }
}

#[derive(Debug)]
pub(crate) struct TopicNameMatches {
    pattern: Regex,
    results: Cache<String, bool>,
}

impl FromConfig for TopicNameMatches {
    fn def() -> ConfigDef {
        let doc = "A Java regular expression that the whole topic name must match.";
        ConfigDef::new().define(keys::text(PATTERN, doc).check(keys::REGEX))
    }

    fn new(config: &Parsed) -> Result<TopicNameMatches, DataError> {
        let pattern = match keys::get(config, PATTERN) {
            "" => return Err(keys::invalid(PATTERN, "String must be non-empty")),
            text => Regex::new(text).map_err(|e| keys::invalid(PATTERN, e))?,
        };
        Ok(TopicNameMatches { pattern, results: Cache::default() })
    }
}

impl Predicate for TopicNameMatches {
    fn matches(&self, record: &ConnectRecord) -> bool {
        self.test(record).unwrap_or(false)
    }

    fn test(&self, record: &ConnectRecord) -> Result<bool, DataError> {
        let topic = record.topic.as_str();
        Ok(*self.results.get(topic, || Ok(self.pattern.matches(topic)?))?)
    }
}
