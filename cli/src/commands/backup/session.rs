//! Requests for the archive of a running cluster.
//!
//! The brokers store backups and restores, and do their work. A command only submits one and polls the
//! status, so it can outlast a restart of any broker, and can itself be interrupted.

use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use archive_api::Status;
use archive_api::admin::{self, AdminError};
use clap::Args;
use client::{Admin, ClientError};
use protocol::ErrorCode;
use protocol::messages::IncrementalAlterConfigsRequest;

use super::progress::Progress;
use crate::commands::cluster::ClusterArgs;
use crate::terminal::Terminal;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a change is retried, for example during the election of a controller.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long responses may contradict earlier ones. A broker that has just started can reject requests,
/// or lack a recent change.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Args)]
pub(crate) struct SessionArgs {
    /// Stop waiting after this time, and exit with 1; the cluster continues
    #[arg(long = "timeout", value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(1..))]
    timeout_seconds: Option<u32>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

#[derive(Debug, thiserror::Error)]
enum RequestError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Admin(#[from] AdminError),
}

impl RequestError {
    fn is_retriable(&self) -> bool {
        match self {
            Self::Client(error) => error.is_retriable(),
            Self::Admin(AdminError::Rejected { code, .. }) => code.is_retriable(),
            Self::Admin(_) => false,
        }
    }
}

/// Returns whether an error of [`Session::change`] shows that the cluster has not stored the change.
pub(crate) fn is_rejection(error: &anyhow::Error) -> bool {
    let rejected = |it: &RequestError| matches!(it, RequestError::Admin(_)) && !it.is_retriable();
    error.downcast_ref().is_some_and(rejected)
}

/// The state of a backup, a restore or a change of role in one status.
#[derive(Debug)]
pub(crate) enum Observed<T> {
    Finished(T),
    /// Holds a description of the progress.
    InProgress(String),
    Absent,
}

#[derive(Debug)]
pub(crate) struct Session<'a> {
    admin: Admin,
    terminal: &'a Terminal,
    deadline: Option<Instant>,
}

impl<'a> Session<'a> {
    /// Connects, and returns the current status. A wrong address, a missing permission or a cluster
    /// without an archive fails here.
    pub(crate) async fn open(
        args: &SessionArgs,
        terminal: &'a Terminal,
    ) -> anyhow::Result<(Self, Status)> {
        let timeout = args.timeout_seconds.map(|seconds| Duration::from_secs(seconds.into()));
        let deadline = timeout.map(|timeout| Instant::now() + timeout);
        let session = Self { admin: args.cluster.client()?.admin(), terminal, deadline };
        let status = match session.status().await {
            Ok(status) if status.is_known => status,
            Ok(_) => session.watch(Observed::Finished).await?,
            Err(RequestError::Admin(AdminError::Rejected {
                code: ErrorCode::INVALID_REQUEST,
                ..
            })) => bail!("the cluster has no archive; set archive.url on every node"),
            Err(error) => return Err(error).context("cannot read the status of the archive"),
        };
        Ok((session, status))
    }

    /// Returns a status that shows whether the backup `name` exists. A new controller omits the backups
    /// that were taken until it has read the archive.
    pub(crate) async fn status_of_backup(&self, name: &str) -> anyhow::Result<Status> {
        let observe = |status: Status| {
            // A superseded cluster rejects the request with its own error.
            let is_conclusive = status.oldest_point.is_some()
                || status.backups.contains_key(name)
                || status.superseded_by.is_some();
            match &status.error {
                Some(error) if !is_conclusive => {
                    Observed::InProgress(format!("Waiting for the archive: {error}"))
                }
                _ => Observed::Finished(status),
            }
        };
        self.watch(observe).await.with_context(|| format!("cannot look up backup '{name}'"))
    }

    /// Sends a change, and retries it while the cluster is unavailable.
    pub(crate) async fn change(
        &self,
        request: &IncrementalAlterConfigsRequest,
    ) -> anyhow::Result<()> {
        let started = Instant::now();
        loop {
            let attempt = async { Ok(admin::check(&self.admin.request(None, request).await?)?) };
            let result: Result<(), RequestError> = attempt.await;
            match result {
                Err(error) if error.is_retriable() && started.elapsed() < CHANGE_TIMEOUT => {
                    self.pause(&error.to_string()).await?;
                }
                result => return Ok(result?),
            }
        }
    }

    /// Polls the status until `observe` finds the work finished. An outage does not end the wait.
    pub(crate) async fn watch<T>(
        &self,
        observe: impl Fn(Status) -> Observed<T>,
    ) -> anyhow::Result<T> {
        let mut progress = Progress::new(self.terminal);
        let mut confirmed_at = Instant::now();
        loop {
            let is_catching_up = confirmed_at.elapsed() < CATCH_UP_TIMEOUT;
            let observed = match self.status().await {
                Ok(status) if status.is_known => observe(status),
                Ok(_) => Observed::InProgress("Waiting for the controller".to_owned()),
                Err(error) if error.is_retriable() => {
                    Observed::InProgress(format!("Waiting for the cluster: {error}"))
                }
                Err(_) if is_catching_up => Observed::Absent,
                Err(error) => return Err(error.into()),
            };
            match observed {
                Observed::Finished(result) => return Ok(result),
                Observed::InProgress(text) => {
                    confirmed_at = Instant::now();
                    progress.show(text.clone());
                    self.pause(&text).await?;
                }
                Observed::Absent if is_catching_up => {
                    self.pause("The brokers do not report it").await?;
                }
                Observed::Absent => bail!("the brokers do not report it; it may have been deleted"),
            }
        }
    }

    async fn status(&self) -> Result<Status, RequestError> {
        Ok(admin::status(&self.admin.request(None, &admin::describe()).await?)?)
    }

    /// Waits before the next request, or fails with `state` if the deadline has passed.
    async fn pause(&self, state: &str) -> anyhow::Result<()> {
        if self.deadline.is_some_and(|deadline| deadline <= Instant::now()) {
            bail!("--timeout has expired. {state}");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        Ok(())
    }
}
