//! Reports to the member which connectors and tasks the config topic has, and keeps a session key there.

use std::time::Duration;

use client::{JoinedMember, OffsetSpec, TopicPartition};
use connect_group::{Job, Work, WorkerState};
use protocol::Str;
use tokio::sync::watch;

use super::{Admission, Names, Shared};
use crate::herder::HerderError;

/// How long to wait before the config topic is read again after an error.
pub(super) const BACK_OFF: Duration = Duration::from_millis(250);

/// How often the leader looks whether the session key has expired.
const KEY_CHECK_INTERVAL: Duration = Duration::from_secs(10);

impl Shared {
    pub(super) async fn follow_configs(&self, mut changes: watch::Receiver<u64>) {
        loop {
            while let Err(error) = self.catch_up().await {
                tracing::debug!(%error, "cannot read the config topic; trying again");
                tokio::time::sleep(BACK_OFF).await;
            }
            while *self.configs.lock().await == self.work() {
                tokio::select! {
                    () = self.configs_wanted.notified() => break,
                    changed = changes.changed() => if changed.is_err() { return },
                }
            }
        }
    }

    /// The leader assigns by the latest configurations, and other workers need a key as soon as they have joined. If that takes
    /// too long, it assigns by what it knows, and the group rebalances again later.
    pub(super) async fn prepare_to_assign(&self, peers: &[&JoinedMember]) {
        let limit =
            Duration::from_millis(self.worker.shared.settings.group().sync_timeout_ms.into());
        let prepared = async {
            self.worker.fence_last_leader().await?;
            self.read_configs().await?;
            if peers.iter().any(|peer| self.shares_config_topic(peer)) {
                self.worker.renew_session_key().await?;
                self.read_configs().await?;
            }
            Ok::<_, HerderError>(())
        };
        if !matches!(tokio::time::timeout(limit, prepared).await, Ok(Ok(()))) {
            tracing::warn!(
                "the config topic was not read to its end within worker.sync.timeout.ms"
            );
        }
    }

    /// Also writes the first key, if the other workers were behind when they joined. They have this config topic if the generation
    /// lasts: one with another topic keeps the group rebalancing, or leaves it.
    pub(super) async fn rotate_session_keys(&self) {
        let generation = || self.member.lock().generation();
        loop {
            let before = generation();
            tokio::time::sleep(KEY_CHECK_INTERVAL).await;
            let has_peers = generation() == before && self.workers.lock().len() > 1;
            let is_due = has_peers && self.worker.role.borrow().leads();
            if is_due && let Err(error) = self.worker.renew_session_key().await {
                tracing::warn!(%error, "cannot write a new session key");
            }
        }
    }

    /// Whether another member has this config topic. Of Kafka's workers only the offset shows that. No key is written for one that
    /// has another topic: the key would keep this worker from moving to a group of its own.
    fn shares_config_topic(&self, peer: &JoinedMember) -> bool {
        let instance = peer.instance_id.as_deref();
        if Names::is_ours(instance) {
            return !self.names.is_this(instance);
        }
        let state = WorkerState::decode(&peer.metadata);
        state.is_ok_and(|state| state.config_offset == self.config_offset())
    }

    async fn catch_up(&self) -> Result<(), HerderError> {
        self.read_configs().await?;
        let awaited = self.member.lock().awaited_offset();
        if let Some(offset) = awaited
            && self.end_offset().await? < offset
        {
            self.mismatch.lock().is_certain = true;
            let protocol = self.member.lock().protocol();
            self.admission.send_replace(Admission::OtherOffsets(protocol));
        }
        Ok(())
    }

    async fn read_configs(&self) -> Result<(), HerderError> {
        let mut known = self.configs.lock().await;
        loop {
            let offset = self.config_offset();
            self.worker.read_configs().await?;
            let work = self.work();
            // Otherwise a record has come meanwhile, and `work` may be with or without it.
            if offset == self.config_offset() {
                self.update(|member, _| member.config_read(offset, work.clone()));
                *known = work;
                return Ok(());
            }
        }
    }

    /// As Kafka's workers count. The topic ends later if a transaction's marker is last in it.
    pub(super) fn config_offset(&self) -> i64 {
        self.worker.config_log.last_offset().map_or(-1, |last| last + 1)
    }

    async fn end_offset(&self) -> Result<i64, HerderError> {
        let partition = TopicPartition::new(Str::copy(self.worker.config_log.topic()), 0);
        let admin = self.worker.shared.client.admin();
        let ends = admin.list_offsets(&[(partition, OffsetSpec::Latest)]).await;
        let end = ends.into_iter().next().map(|(_, end)| end).transpose()?;
        Ok(end.map_or(0, |end| end.offset))
    }

    fn work(&self) -> Work {
        let machine = self.worker.machine.lock();
        let connectors = machine.config().connectors().iter();
        connectors.flat_map(|(name, entry)| Job::all_of(name, entry.task_count())).collect()
    }
}
