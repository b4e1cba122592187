//! A build without the feature `sql`, which rejects SQL apps.

use std::collections::BTreeSet;

use streams::app::Environment;

use super::{LoadError, Topics};
use crate::plugins::NO_SQL;

#[derive(Clone, Debug, Default)]
pub(crate) struct Schemas(());

impl Schemas {
    pub(crate) async fn load(_urls: &str, _topics: &BTreeSet<String>) -> Result<Self, LoadError> {
        Err(LoadError::Rejected(NO_SQL.to_owned()))
    }

    pub(crate) fn add_compiler<'a>(&'a self, environment: Environment<'a>) -> Environment<'a> {
        environment.without_sql(NO_SQL)
    }
}

pub(crate) fn topics(_sql: &str) -> Option<Topics> {
    None
}
