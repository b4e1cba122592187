//! Validates partition counts before any worker is started or stopped.

use super::internal_topics;
use super::plan::PlanError;
use crate::Topology;
use client::{Admin, ClientError};
use protocol::{Str, Uuid};
use std::collections::BTreeMap;

/// An error for partition counts that the app cannot run with.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct PartitionsError(PlanError);

impl Topology {
    /// Returns the partition counts of the app's existing input and internal topics.
    pub async fn describe_partitions(
        &self,
        admin: &Admin,
        application_id: &str,
    ) -> Result<BTreeMap<String, i32>, ClientError> {
        let mut names = self.input_topics(application_id);
        names.extend(self.internal_topics(application_id).into_iter().map(|topic| topic.name));
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let described = admin.describe_topics(&names).await?.into_iter();
        let found = described.filter(|topic| topic.error.is_none() && !topic.partitions.is_empty());
        Ok(found.map(|t| (t.name, i32::try_from(t.partitions.len()).unwrap_or(i32::MAX))).collect())
    }

    /// Fails if a stateful step's inputs have different counts in `partitions`, or an internal
    /// topic has the wrong count. Omitted topics are assumed to be valid.
    pub fn check_partitions(
        &self,
        application_id: &str,
        partitions: &BTreeMap<String, i32>,
    ) -> Result<(), PartitionsError> {
        let known = partitions.iter().map(|(name, n)| (Str::copy(name), (Uuid::ZERO, *n)));
        internal_topics::check(self, application_id, &known.collect()).map_err(PartitionsError)
    }
}
