//! Classifies a bulk item by its status. The error type only distinguishes index errors from
//! document errors.

use std::fmt;

use serde::Deserialize;

use super::answer::{Cause, Operation, describe};

/// Result of one item in a bulk response.
#[derive(Debug, Deserialize)]
pub(crate) struct ItemAnswer {
    pub(super) status: u16,
    pub(super) error: Option<Box<Cause>>,
}

/// Outcome of one write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Written,
    Retry,
    /// The document has a higher version, or a data stream has it already.
    Conflict,
    /// The record is at fault.
    Refused,
}

impl Cause {
    /// Returns whether this is an index-level error, although its status is 400.
    fn is_of_the_index(&self) -> bool {
        let reason = self.reason.as_deref().unwrap_or_default();
        let beginnings =
            ["no write index is defined", "pipeline with id [", "only write ops with an op_type"];
        matches!(
            &*self.type_,
            "index_closed_exception"
                | "cluster_block_exception"
                | "validation_exception"
                | "routing_missing_exception"
                | "document_source_missing_exception"
        ) || beginnings.iter().any(|words| reason.starts_with(words))
            || (reason.starts_with("Validation Failed") && reason.contains("shards open"))
    }
}

impl ItemAnswer {
    /// Parses the current version from a conflict message, where it follows the id.
    pub(super) fn version_of_document(&self) -> Option<i64> {
        let (_, rest) = self.error.as_ref()?.reason.as_ref()?.rsplit_once("current version [")?;
        rest.split_once(']')?.0.parse().ok()
    }

    pub(super) fn verdict(&self, operation: Operation) -> Verdict {
        let error = self.error.as_deref();
        match (self.status, operation) {
            (200..=299, _) => Verdict::Written,
            (404, Operation::Delete)
                if error.is_none_or(|cause| cause.type_ == "index_not_found_exception") =>
            {
                Verdict::Written
            }
            // Another client modified the document during the update.
            (409, Operation::Update) => Verdict::Retry,
            (409, _) => Verdict::Conflict,
            (401 | 403 | 404 | 408 | 429, _) => Verdict::Retry,
            (400..=499, _) if !error.is_some_and(Cause::is_of_the_index) => Verdict::Refused,
            _ => Verdict::Retry,
        }
    }
}

impl fmt::Display for ItemAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        describe(f, self.status, self.error.as_deref())
    }
}
