//! `DropHeaders`: removes headers by their names.

use connect_api::config::{ConfigDef, Parsed};
use connect_api::{ConnectRecord, DataError, Transformation};

use crate::keys;
use crate::plugin::FromConfig;

const HEADERS: &str = "headers";

#[derive(Debug)]
pub(crate) struct DropHeaders(Vec<String>);

impl FromConfig for DropHeaders {
    fn def() -> ConfigDef {
        ConfigDef::new().define(keys::names(HEADERS, "The headers to remove."))
    }

    fn new(config: &Parsed) -> Result<DropHeaders, DataError> {
        Ok(DropHeaders(config.list(HEADERS).to_vec()))
    }
}

impl Transformation for DropHeaders {
    fn apply(
        &self,
        mut record: ConnectRecord,
        _: Option<i64>,
    ) -> Result<Option<ConnectRecord>, DataError> {
        record.headers.retain(|header| !self.0.iter().any(|name| header.key == *name));
        Ok(Some(record))
    }
}
