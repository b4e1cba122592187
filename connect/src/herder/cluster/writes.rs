//! Reading the config topic to its end, and writing it.

use std::time::{Duration, SystemTime};

use axum::http::Method;
use client::ProduceError;
use serde_json::json;
use tokio::sync::{MutexGuard, oneshot};
use tokio::time::{Instant, timeout_at};

use super::{Forward, Leader, Lease, REBALANCE_WAIT, Request, connector_path, rebalancing};
use crate::config::Config;
use crate::herder::config_record::ConfigRecord;
use crate::herder::executor::Message;
use crate::herder::machine::{Event, Share};
use crate::herder::service::Started;
use crate::herder::{HerderError, TargetState};
use crate::kafka::StoreError;

/// How long a request may wait for the config topic, as Kafka's.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(90);

impl Started {
    /// Waits until the machine knows everything that is in the config topic now.
    pub(crate) async fn read_configs(&self) -> Result<(), HerderError> {
        self.config_log.read_to_end().await?;
        self.wait_until_handled().await
    }

    /// Waits until the machine knows everything that is in the status topic now.
    pub(crate) async fn read_statuses(&self) -> Result<(), HerderError> {
        if let Some(log) = &self.status_log {
            log.read_to_end().await?;
        }
        self.wait_until_handled().await
    }

    /// As [`Started::read_configs`], for a request. A leader needs it too: it may not have read all that the last one wrote.
    pub(crate) async fn catch_up(&self) -> Result<(), HerderError> {
        self.abort_abandoned_write().await?;
        self.read_configs().await
    }

    /// Returns when this worker leads and knows the whole config topic. It waits for a rebalance to end.
    pub(crate) async fn catch_up_as_leader(&self) -> Result<(), HerderError> {
        let (mut roles, deadline) = (self.role.subscribe(), Instant::now() + REBALANCE_WAIT);
        loop {
            let known = roles.wait_for(|role| role.leads() || matches!(role.leader, Leader::At(_)));
            if !matches!(timeout_at(deadline, known).await, Ok(Ok(role)) if role.leads()) {
                return Err(rebalancing());
            }
            self.catch_up().await?;
            if self.role.borrow().leads() {
                return Ok(());
            }
        }
    }

    /// Takes the lock on writing. What the machine then says of configurations holds until it is released.
    pub(crate) async fn lock_writing(&self) -> Result<MutexGuard<'_, ()>, HerderError> {
        let guard = self.writing.lock().await;
        self.catch_up_as_leader().await?;
        Ok(guard)
    }

    /// Writes records to the config topic as the leader, and returns when the machine has taken them in.
    pub(crate) async fn write(&self, records: &[ConfigRecord]) -> Result<(), HerderError> {
        self.write_as_leader(records.iter().map(ConfigRecord::encode).collect()).await
    }

    pub(super) async fn write_as_leader(
        &self,
        records: Vec<(String, Option<String>)>,
    ) -> Result<(), HerderError> {
        if !self.role.borrow().leads() {
            return Err(rebalancing());
        }
        if self.shared.settings.group().fences_leaders {
            within_timeout(self.write_in_transaction(records)).await?;
        } else {
            self.write_for_request(async {
                self.leaders_log.write(records).await.map_err(not_written)
            })
            .await?;
        }
        self.wait_until_handled().await
    }

    /// Gives `writing` up at the request's time limit, or when the lease runs out: another worker may lead before it is extended.
    pub(crate) async fn write_for_request(
        &self,
        writing: impl Future<Output = Result<(), HerderError>>,
    ) -> Result<(), HerderError> {
        let lease = self.role.borrow().lease.clone();
        within_timeout(within_lease(&lease, writing)).await
    }

    /// Writes keys and values to the config topic and returns when they are read back.
    pub(crate) async fn write_encoded(
        &self,
        records: Vec<(String, Option<String>)>,
    ) -> Result<(), HerderError> {
        within_timeout(async { Ok(self.config_log.write(records).await?) }).await
    }

    /// Has the configurations of a connector's tasks written, by this worker or by the leader.
    pub(crate) async fn put_task_configs(
        &self,
        name: &str,
        configs: Vec<Config>,
        forward: Forward,
    ) -> Result<(), HerderError> {
        let request = Request::new(Method::POST, connector_path(name, "/tasks"));
        let request = request.with_body(&json!(configs)).signed(true);
        if self.forward_to_leader(&request, forward).await? {
            return Ok(());
        }
        // Not under the lock on writing: who holds it may be waiting for the connector to stop.
        let _one_at_a_time = self.writing_tasks.lock().await;
        self.catch_up_as_leader().await?;
        let target = self.machine.lock().config().get(name).map(|entry| entry.target);
        match target {
            None => Err(HerderError::NotFound(format!("Connector {name} not found"))),
            // Its worker has yet to read that it is stopped.
            Some(TargetState::Stopped) if !configs.is_empty() => Ok(()),
            Some(_) => self.write(&ConfigRecord::of_tasks(name, configs)).await,
        }
    }

    /// Writes a new session key, if one is due, and returns whether it has. For the leader.
    pub(crate) async fn renew_session_key(&self) -> Result<bool, HerderError> {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let now_ms = i64::try_from(now.as_millis()).unwrap_or(i64::MAX);
        match self.peers.keys.renewal(now_ms, self.shared.settings.group().key_ttl_ms) {
            Some(record) => self.write_encoded(vec![record]).await.map(|()| true),
            None => Ok(false),
        }
    }

    /// Gives the machine an event, and waits until it is handled.
    pub(crate) async fn handle(&self, event: Event) -> Result<(), HerderError> {
        self.events.send(Message::Event(event)).await.map_err(|_| HerderError::Closed)?;
        self.wait_until_handled().await
    }

    /// Gives the machine what the group has assigned, and waits until it has that.
    pub(crate) async fn assign(&self, share: Share) -> Result<(), HerderError> {
        let (done, handled) = oneshot::channel();
        self.shares.send((share, done)).await.map_err(|_| HerderError::Closed)?;
        handled.await.map_err(|_| HerderError::Closed)
    }

    /// Waits until everything that was sent to the executor before is handled.
    async fn wait_until_handled(&self) -> Result<(), HerderError> {
        let (done, handled) = oneshot::channel();
        let sent = self.events.send(Message::Barrier(done)).await;
        sent.map_err(|_| HerderError::Closed)?;
        handled.await.map_err(|_| HerderError::Closed)
    }
}

async fn within_lease(
    lease: &Lease,
    writing: impl Future<Output = Result<(), HerderError>>,
) -> Result<(), HerderError> {
    tokio::select! {
        biased;
        () = lease.run_out() => Err(no_longer_leader()),
        written = writing => written,
    }
}

fn no_longer_leader() -> HerderError {
    let why = "This worker is no longer the leader; the request may have taken effect";
    HerderError::Timeout(why.to_owned())
}

fn not_written(error: StoreError) -> HerderError {
    match error {
        StoreError::Produce { source: ProduceError::Closed, .. } => no_longer_leader(),
        other => other.into(),
    }
}

/// A producer itself waits for as long as the cluster is away.
async fn within_timeout(
    writing: impl Future<Output = Result<(), HerderError>>,
) -> Result<(), HerderError> {
    let why = "Request timed out: a topic could not be written; the request may still take effect";
    let written = tokio::time::timeout(REQUEST_TIMEOUT, writing).await;
    written.unwrap_or_else(|_| Err(HerderError::Timeout(why.to_owned())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_write_of_a_request_ends_when_the_lease_runs_out() {
        let now = std::time::Instant::now();
        let lease = Lease::until(now + Duration::from_secs(3600));
        within_lease(&lease, async { Ok(()) }).await.unwrap();
        let cut_off = async {
            lease.set_end(Some(now + Duration::from_millis(10)));
            std::future::pending().await
        };
        let error = within_lease(&lease, cut_off).await.unwrap_err();
        assert!(error.to_string().contains("may have taken effect"), "{error}");
        assert!(!lease.is_revoked());
    }
}
