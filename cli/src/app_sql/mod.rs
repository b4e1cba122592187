//! The SQL compiler of StreamsApps, and the registered schemas that it takes columns from.
//!
//! Most apps compile without I/O. If SQL reads a topic without declaring its columns, the caller
//! first loads the topic's schema with [`Schemas::load`]. The topics of an app follow from the text
//! alone, so the operator never contacts an app's registry.

#[cfg(not(feature = "sql"))]
mod disabled;
#[cfg(feature = "sql")]
mod enabled;

use std::collections::BTreeSet;

use streams::app::spec::AppSpec;

#[cfg(not(feature = "sql"))]
pub(crate) use self::disabled::{Schemas, topics};
#[cfg(feature = "sql")]
pub(crate) use self::enabled::{Schemas, topics};

/// The path of the statements in a spec.
pub(crate) const PATH: &str = "sql";

/// The usual reasons why a topic has no registered schema, as remedies.
pub(crate) const UNREGISTERED_HINT: &str = "use the topic's full name, such as shop.public.orders, \
    and a converter that registers schemas, such as AvroConverter, or declare the columns; an empty \
    table or topic has no schema until its first record";

/// The topics that SQL statements name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Topics {
    pub(crate) inputs: BTreeSet<String>,
    pub(crate) outputs: BTreeSet<String>,
    /// The inputs whose columns come from their registered schemas.
    pub(crate) registered: BTreeSet<String>,
}

/// An error loading registered schemas.
#[derive(Clone, Debug, thiserror::Error)]
#[cfg_attr(not(feature = "sql"), expect(dead_code, reason = "only the SQL engine loads schemas"))]
pub(crate) enum LoadError {
    #[error("topic \"{0}\" has no registered schema; {UNREGISTERED_HINT}")]
    Unregistered(String),
    #[error("the schema registry is unavailable: {0}")]
    Unavailable(String),
    #[error("cannot read the registered schemas: {0}")]
    Rejected(String),
}

/// Returns the topics of an app if it compiles only with the schemas of its registry.
pub(crate) fn topics_if_schemas_needed(spec: &AppSpec) -> Option<Topics> {
    spec.schema_registry.as_ref()?;
    topics(spec.sql.as_deref()?).filter(|topics| !topics.registered.is_empty())
}

/// Returns the path of the field that defines an app's topology.
pub(crate) fn topology_path(spec: &AppSpec) -> &'static str {
    if spec.sql.is_some() { PATH } else { "pipelines" }
}

#[cfg(all(test, feature = "sql"))]
mod tests {
    use super::*;

    #[test]
    fn missing_schema_error_names_the_topic_and_the_usual_causes() {
        let message = LoadError::Unregistered("customers".to_owned()).to_string();
        for part in ["\"customers\"", "full name", "converter", "declare", "empty table"] {
            assert!(message.contains(part), "{message}");
        }
    }
}
