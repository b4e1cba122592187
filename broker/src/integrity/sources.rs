//! Fills patches from the other replicas of a partition, then from the archive, and last from strays.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use planted_bugs::planted;
use storage::log::Patch;

use super::Integrity;
use crate::partition::Partition;
use crate::replication::copy::{CopyError, fetch_copy, fetch_stray};

/// The limit on the batches that one rewrite holds in memory. A larger range takes several.
const MAX_PATCH_BYTES: usize = 128 * 1024 * 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source {
    Replica(i32),
    Archive,
    /// The newest log that this broker has set aside.
    Stray(i32),
}

/// The copies of one partition, during one attempt to repair it.
pub(super) struct Sources<'a> {
    services: &'a Integrity,
    partition: &'a Partition,
    available: Vec<Source>,
    /// The brokers that may have a stray of the partition.
    stray_holders: Vec<i32>,
    /// Whether some copy could not be asked, and so may yet have the records.
    pub(super) has_unavailable: bool,
    /// The brokers that could not be asked for a stray.
    pub(super) unreachable_brokers: BTreeSet<i32>,
}

impl<'a> Sources<'a> {
    pub(super) fn new(services: &'a Integrity, partition: &'a Partition) -> Self {
        let image = services.cluster.image();
        let assigned = image.topic_by_id(&partition.topic_id);
        let assigned = assigned.and_then(|topic| topic.partition(partition.index));
        let replicas = assigned.iter().flat_map(|it| it.replicas.iter().copied());
        let others = replicas.filter(|id| *id != services.cluster.node_id);
        let is_running = |id: &i32| image.broker(*id).is_some_and(|broker| !broker.fenced);
        let (running, stopped): (Vec<_>, Vec<_>) = others.partition(is_running);
        planted!(RepairFromOneReplica, running => Vec::from_iter(running.first().copied()));
        let archive = services.archiver.as_ref().map(|_| Source::Archive);
        let available = running.into_iter().map(Source::Replica).chain(archive).collect();
        let stray_holders = image.brokers().map(|it| it.id).collect();
        Self {
            services,
            partition,
            available,
            stray_holders,
            has_unavailable: !stopped.is_empty(),
            unreachable_brokers: BTreeSet::new(),
        }
    }

    /// Returns whether the partition has no other copy at all.
    pub(super) fn is_empty(&self) -> bool {
        self.available.is_empty() && !self.has_unavailable
    }

    /// Fills the patches as far as possible. Each copy may supply a part.
    pub(super) async fn fill(&mut self, patches: &mut [Patch]) {
        let mut budget = MAX_PATCH_BYTES;
        for patch in patches {
            let mut before = None;
            while patch.next_offset() != before {
                before = patch.next_offset();
                for source in self.available.clone() {
                    self.fill_from(source, patch, budget).await;
                }
            }
            if patch.bytes() < budget {
                self.confirm(patch).await;
            }
            self.fill_from_strays(patch, budget).await;
            if patch.bytes() < budget {
                self.confirm_suspect(patch).await;
            }
            budget = budget.saturating_sub(patch.bytes());
        }
    }

    /// Adds committed batches that all other copies lack. Strays come last because they are not
    /// compacted, and so can have deleted keys.
    async fn fill_from_strays(&mut self, patch: &mut Patch, max_bytes: usize) {
        let high_watermark = self.partition.high_watermark();
        if self.has_unavailable || patch.next_offset().is_none_or(|next| next >= high_watermark) {
            return;
        }
        for id in self.stray_holders.clone() {
            self.fill_from(Source::Stray(id), patch, max_bytes).await;
        }
    }

    /// Asks each copy for the batches that the damaged headers name.
    async fn confirm(&mut self, patch: &mut Patch) {
        for source in self.available.clone() {
            for offset in patch.unconfirmed() {
                let Some(records) = self.read(source, offset).await else { break };
                patch.confirm(records);
            }
        }
    }

    /// Asks every copy for the last batch of the range. This comes last, because a copy that has more
    /// records disproves the gap after that batch.
    async fn confirm_suspect(&mut self, patch: &mut Patch) {
        let Some(offset) = patch.suspect_read_offset() else { return };
        let mut copies = Vec::new();
        for source in self.available.clone() {
            copies.extend(self.read(source, offset).await);
        }
        if !self.has_unavailable {
            patch.confirm_suspect(&copies);
        }
    }

    /// Adds batches until `source` has no more, or the patch reaches `max_bytes`.
    async fn fill_from(&mut self, source: Source, patch: &mut Patch, max_bytes: usize) {
        let mut anchor = patch.anchor();
        let mut is_short_archive = false;
        while let Some(offset) = patch.next_offset()
            && patch.bytes() < max_bytes
        {
            if let Some(anchor) = anchor.take() {
                let Some(records) = self.read(source, anchor).await else { return };
                // A replica that ends before the anchor may be a deposed leader.
                is_short_archive = source == Source::Archive && records.is_empty();
                if !is_short_archive && !patch.matches(records) {
                    return;
                }
            }
            let Some(records) = self.read(source, offset).await else { return };
            let has_advanced =
                if is_short_archive { patch.add_committed(records) } else { patch.add(records) };
            if !has_advanced {
                return;
            }
        }
    }

    /// Returns the batches from `offset`, which are empty if `source` has no intact ones.
    async fn read(&mut self, source: Source, offset: i64) -> Option<Bytes> {
        let read = match source {
            Source::Replica(id) => self.read_replica(id, offset).await,
            Source::Stray(id) => return self.read_stray(id, offset).await,
            Source::Archive => {
                self.services.archiver.as_ref()?.read_copy(self.partition, offset).await
            }
        };
        if read.is_none() {
            self.available.retain(|other| *other != source);
            self.has_unavailable = true;
        }
        read
    }

    /// A broker that fails does not count as an unavailable copy. The metadata does not record strays, so
    /// any stopped broker would keep the partition's clients waiting.
    async fn read_stray(&mut self, id: i32, offset: i64) -> Option<Bytes> {
        let cluster = &self.services.cluster;
        let key = (self.partition.topic_id, self.partition.index);
        let read = if id == cluster.node_id {
            let partitions = Arc::clone(&self.services.partitions);
            let read = tokio::task::spawn_blocking(move || partitions.read_strays(key, offset));
            read.await.ok().and_then(Result::ok)
        } else if cluster.image().broker(id).is_none_or(|broker| broker.fenced) {
            self.unreachable_brokers.insert(id);
            None
        } else {
            let fetched = fetch_stray(&cluster.peers, cluster.node_id, id, key, offset).await;
            if matches!(fetched, Err(CopyError::Peer(_))) {
                self.unreachable_brokers.insert(id);
            }
            fetched.ok()
        };
        if read.is_none() {
            self.stray_holders.retain(|other| *other != id);
        }
        read
    }

    async fn read_replica(&self, id: i32, offset: i64) -> Option<Bytes> {
        let cluster = &self.services.cluster;
        let partition = self.partition;
        match fetch_copy(&cluster.peers, cluster.node_id, id, partition, offset).await {
            Ok(records) => Some(records),
            Err(error) => {
                tracing::debug!(%partition, replica = id, offset, "cannot read a copy: {error}");
                None
            }
        }
    }
}
