//! Clears an app's state so that it reprocesses its input, like `kafka-streams-application-reset`.
//!
//! Workers need no cleanup. Local state is tied to its changelog's topic id and is cleared when
//! that changes.

use crate::{Topology, manifest, runtime};
use client::{Admin, ApiError, ClientError};
use protocol::ErrorCode;
use std::collections::BTreeSet;
use std::fmt;

/// A reset plan. Displays as one line per topic.
#[derive(Debug)]
pub struct Reset {
    application_id: String,
    /// The app's internal topics that exist.
    deleted: Vec<String>,
    /// Similarly named topics with an ambiguous owner: `a-b-c-changelog` may belong to app `a` or
    /// `a-b`.
    kept: Vec<String>,
    inputs: BTreeSet<String>,
    has_manifest: bool,
}

/// An error resetting an app.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ResetError {
    #[error(
        "the group `{group}` still has members ({members}): stop all workers; one that has stopped is a member until its session \
         times out"
    )]
    HasMembers { group: String, members: usize },
    #[error("the topic `{topic}` cannot be deleted: {error}; reset the app again before it starts")]
    Topic { topic: String, error: ApiError },
    #[error("the app's offsets cannot be deleted: {0}; reset the app again before it starts")]
    Offsets(ClientError),
    #[error("the app's manifest cannot be read: {reason}")]
    Manifest { reason: String, is_retriable: bool },
    #[error(transparent)]
    Client(#[from] ClientError),
}

impl From<runtime::UnreadableManifest> for ResetError {
    fn from(error: runtime::UnreadableManifest) -> Self {
        Self::Manifest { reason: error.reason, is_retriable: error.is_retriable }
    }
}

impl ResetError {
    /// Whether the same reset may succeed later.
    pub fn is_retriable(&self) -> bool {
        match self {
            Self::HasMembers { .. } => true,
            Self::Manifest { is_retriable, .. } => *is_retriable,
            Self::Topic { error, .. } => error.code.is_retriable(),
            Self::Offsets(error) | Self::Client(error) => error.is_retriable(),
        }
    }
}

impl Reset {
    /// Finds the internal topics of these versions of an app, and changes nothing.
    ///
    /// # Errors
    /// If the app's group has members or the brokers are unreachable.
    pub async fn plan(
        admin: &Admin,
        application_id: &str,
        versions: &[&Topology],
    ) -> Result<Reset, ResetError> {
        check_no_members(admin, application_id).await?;
        let internal = versions
            .iter()
            .flat_map(|version| version.with_all_rerouted().internal_topics(application_id));
        let internal_names: BTreeSet<String> =
            internal.map(|topic| topic.name.to_string()).collect();
        let inputs = versions.iter().flat_map(|version| version.source_topics());
        let inputs = inputs.map(|topic| topic.to_string()).collect();
        Self::of_topics(admin, application_id, &internal_names, inputs).await
    }

    /// Like [`Reset::plan`], for a caller that cannot compile the app. Returns `None` if the app has
    /// no manifest.
    ///
    /// # Errors
    /// If the app's group has members or its manifest cannot be read.
    #[doc(hidden)]
    pub async fn plan_from_manifest(
        admin: &Admin,
        application_id: &str,
    ) -> Result<Option<Reset>, ResetError> {
        check_no_members(admin, application_id).await?;
        let Some(stored) = runtime::read_manifest(admin.client(), application_id).await? else {
            return Ok(None);
        };
        let used = stored.entries.iter().filter(|entry| !entry.is_unused);
        let internal_names: BTreeSet<String> =
            used.map(|entry| entry.topic(application_id)).collect();
        let inputs = stored.inputs().cloned().collect();
        Self::of_topics(admin, application_id, &internal_names, inputs).await.map(Some)
    }

    async fn of_topics(
        admin: &Admin,
        application_id: &str,
        internal_names: &BTreeSet<String>,
        inputs: BTreeSet<String>,
    ) -> Result<Reset, ResetError> {
        let existing = admin.list_topics().await?.into_iter().map(|topic| topic.name);
        let (deleted, mut kept): (Vec<_>, Vec<_>) =
            existing.partition(|name| internal_names.contains(name));
        // The manifest still describes the kept topics. Its entries for deleted ones become void.
        let manifest = manifest::topic_name(application_id);
        let has_manifest = kept.contains(&manifest);
        kept.retain(|name| *name != manifest && looks_internal(name, application_id));
        Ok(Reset { application_id: application_id.to_owned(), deleted, kept, inputs, has_manifest })
    }

    /// Deletes the internal topics and the group's offsets, so that workers start from the
    /// beginning.
    ///
    /// # Errors
    /// If the brokers reject a request or do not respond. Run a new reset to complete a partial
    /// one.
    pub async fn carry_out(&self, admin: &Admin) -> Result<(), ResetError> {
        // Delete topics first, so that nothing changes if topic deletion is disabled.
        if !self.deleted.is_empty() {
            for (topic, outcome) in admin.delete_topics(&self.deleted).await? {
                match outcome {
                    Err(error) if error.code != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
                        return Err(ResetError::Topic { topic, error });
                    }
                    _ => {}
                }
            }
        }
        if let Err(error) = admin.delete_group(&self.application_id).await
            && !is_missing_group(&error)
        {
            return Err(ResetError::Offsets(error));
        }
        if self.has_manifest {
            runtime::record_reset(admin.client(), &self.application_id).await;
        }
        Ok(())
    }
}

impl fmt::Display for Reset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for topic in &self.deleted {
            writeln!(f, "delete {topic}")?;
        }
        for topic in &self.inputs {
            writeln!(f, "read {topic} from its beginning")?;
        }
        for topic in &self.kept {
            writeln!(
                f,
                "keep {topic}: it is of another app, or of an earlier version of this one"
            )?;
        }
        Ok(())
    }
}

async fn check_no_members(admin: &Admin, application_id: &str) -> Result<(), ResetError> {
    let members = match admin.describe_group(application_id).await {
        Err(error) if is_missing_group(&error) => 0,
        group => group?.members.len(),
    };
    if members > 0 {
        return Err(ResetError::HasMembers { group: application_id.to_owned(), members });
    }
    Ok(())
}

fn is_missing_group(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND)
}

fn looks_internal(topic: &str, application_id: &str) -> bool {
    topic.strip_prefix(application_id).is_some_and(|rest| {
        rest.starts_with('-') && (rest.ends_with("-changelog") || rest.ends_with("-repartition"))
    })
}
