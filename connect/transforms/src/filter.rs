//! `Filter`: drops every record. Use a predicate to select which ones.

use connect_api::config::{ConfigDef, Parsed};
use connect_api::{ConnectRecord, DataError, Transformation};

use crate::plugin::FromConfig;

#[derive(Debug)]
pub(crate) struct Filter;

impl FromConfig for Filter {
    fn def() -> ConfigDef {
        ConfigDef::new()
    }

    fn new(_: &Parsed) -> Result<Filter, DataError> {
        Ok(Filter)
    }
}

impl Transformation for Filter {
    fn apply(&self, _: ConnectRecord, _: Option<i64>) -> Result<Option<ConnectRecord>, DataError> {
        Ok(None)
    }
}
