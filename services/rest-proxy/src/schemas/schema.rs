//! Requested and resolved writer schemas.

use std::sync::Arc;

use connect_api::Role;
use connect_formats::embedded::JsonCodec;
use connect_formats::subject::Strategy;
use tokio::time::Instant;

use crate::embedded::Format;

/// How a request names a schema.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Source {
    Id(i32),
    Text(String),
    Version(i32),
    Latest,
}

/// The schema that a writer asks for.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SchemaSelector {
    pub(crate) role: Role,
    /// If `None`, the registry determines the format.
    pub(crate) format: Option<Format>,
    pub(crate) subject: Option<String>,
    pub(crate) strategy: Option<Strategy>,
    pub(crate) source: Source,
}

/// Schema metadata for a record's report. Separate from the potentially large codec, because each
/// batch entry can use a different schema.
#[derive(Debug)]
pub(crate) struct Registration {
    pub(crate) id: i32,
    pub(crate) subject: Option<String>,
    pub(crate) version: Option<i32>,
}

#[derive(Debug)]
pub(crate) struct Schema {
    pub(crate) registration: Arc<Registration>,
    pub(crate) format: Format,
    pub(crate) codec: Arc<dyn JsonCodec>,
    pub(super) fetched_at: Instant,
}
