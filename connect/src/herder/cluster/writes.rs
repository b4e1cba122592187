//! Reading the config topic to its end, and writing it.

use std::time::{Duration, SystemTime};

use axum::http::Method;
use serde_json::json;
use tokio::sync::oneshot;

use super::{Forward, Request, connector_path, rebalancing};
use crate::config::Config;
use crate::herder::HerderError;
use crate::herder::config_record::ConfigRecord;
use crate::herder::executor::Message;
use crate::herder::machine::Event;
use crate::herder::service::Started;

/// How long a request may wait for the config topic, as Kafka's.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(90);

impl Started {
    /// Waits until the machine knows everything that is in the config topic now.
    pub(crate) async fn read_configs(&self) -> Result<(), HerderError> {
        self.config_log.read_to_end().await?;
        self.wait_until_handled().await
    }

    /// As [`Started::read_configs`], unless this worker is the one that writes them.
    pub(crate) async fn catch_up(&self) -> Result<(), HerderError> {
        if self.role.borrow().leads() { Ok(()) } else { self.read_configs().await }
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
            self.write_encoded(records).await?;
        }
        self.wait_until_handled().await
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
        if self.machine.lock().config().get(name).is_none() {
            return Err(HerderError::NotFound(format!("Connector {name} not found")));
        }
        self.write(&ConfigRecord::of_tasks(name, configs)).await
    }

    /// Writes a new session key, if one is due. For the leader.
    pub(crate) async fn renew_session_key(&self) -> Result<(), HerderError> {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let now_ms = i64::try_from(now.as_millis()).unwrap_or(i64::MAX);
        match self.peers.keys.renewal(now_ms, self.shared.settings.group().key_ttl_ms) {
            Some(record) => self.write_encoded(vec![record]).await,
            None => Ok(()),
        }
    }

    /// Gives the machine an event, and waits until it is handled.
    pub(crate) async fn handle(&self, event: Event) -> Result<(), HerderError> {
        self.events.send(Message::Event(event)).await.map_err(|_| HerderError::Closed)?;
        self.wait_until_handled().await
    }

    /// Waits until everything that was sent to the executor before is handled.
    async fn wait_until_handled(&self) -> Result<(), HerderError> {
        let (done, handled) = oneshot::channel();
        let sent = self.events.send(Message::Barrier(done)).await;
        sent.map_err(|_| HerderError::Closed)?;
        handled.await.map_err(|_| HerderError::Closed)
    }
}

/// A producer itself waits for as long as the cluster is away.
async fn within_timeout(
    writing: impl Future<Output = Result<(), HerderError>>,
) -> Result<(), HerderError> {
    let why = "Request timed out: the config topic could not be written; the request may still take effect";
    let written = tokio::time::timeout(REQUEST_TIMEOUT, writing).await;
    written.unwrap_or_else(|_| Err(HerderError::Timeout(why.to_owned())))
}
