//! A worker's check of the numbers of partitions, for whoever wants the answer before a worker is started or stopped.

use super::internal_topics;
use super::plan::PlanError;
use crate::Topology;
use client::{Admin, ClientError};
use protocol::{Str, Uuid};
use std::collections::BTreeMap;

/// Topics have numbers of partitions with which an app cannot run.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct PartitionsError(PlanError);

impl Topology {
    /// The numbers of partitions of the app's inputs and internal topics, as far as they exist.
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

    /// Fails if a worker would refuse topics with these numbers of `partitions`: those that meet in a step with state differ, or an
    /// internal topic does not fit. Topics that are not given are taken to fit.
    pub fn check_partitions(
        &self,
        application_id: &str,
        partitions: &BTreeMap<String, i32>,
    ) -> Result<(), PartitionsError> {
        let known = partitions.iter().map(|(name, n)| (Str::copy(name), (Uuid::ZERO, *n)));
        internal_topics::check(self, application_id, &known.collect()).map_err(PartitionsError)
    }
}
