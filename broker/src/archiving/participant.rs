//! A broker's side of a round.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use archive::{ArchiveError, Object, Report, TopicId};
use archive_api::PointId;
use archive_api::topic_configs::CONTENTS;
use bytes::Bytes;
use planted_bugs::planted;
use tokio::time::{Instant, timeout, timeout_at};
use transactions::TRANSACTIONS_TOPIC;

use super::messages::{self, Request, Response, Stage};
use super::stores::NotConfigured;
use super::{Archiver, rows, upload};
use crate::config::keys;
use crate::partition::{Cut, Partition};

/// The state of the latest round.
#[derive(Debug)]
pub(super) struct Round {
    id: u64,
    started_at: Instant,
    /// Whether the coordinators have rejected commits since before the round.
    is_read_only: bool,
    /// The drained partitions of `__transaction_state`, with their leader epochs.
    coordinators: Vec<(i32, i32)>,
    /// The offsets at the start of the round.
    initial: BTreeMap<(TopicId, i32), Cut>,
    cuts: BTreeMap<(TopicId, i32), (Arc<Partition>, Cut)>,
}

impl Round {
    /// Returns whether no partition accepts writes, and each cut is at the end of its log.
    fn is_final(&self) -> bool {
        planted!(FinalPointNotChecked, return true);
        let mut cuts = self.cuts.values().filter(|(it, _)| it.topic != TRANSACTIONS_TOPIC);
        self.is_read_only
            && cuts.all(|(partition, cut)| {
                partition.is_sealed()
                    && partition.end_offset() == cut.end
                    && partition.shape().start == cut.start
            })
    }
}

#[derive(Debug, thiserror::Error)]
enum ParticipantError {
    #[error("the request cannot be read: {0}")]
    Malformed(#[from] serde_json::Error),
    #[error("it has begun another round")]
    OtherRound,
    #[error("its metadata is behind")]
    StaleMetadata,
    #[error(
        "its newest restore point is {found} instead of {expected}; do all nodes have the same archive.url?"
    )]
    OtherPoint { found: u64, expected: u64 },
    #[error(
        "its restore point {0} differs from the controller's; do all nodes have the same archive.url?"
    )]
    ReplacedPoint(u64),
    #[error("its archive.recovery.url differs from the controller's")]
    OtherSource,
    #[error("it may still acknowledge writes")]
    NotFinal,
    #[error(transparent)]
    NotConfigured(#[from] NotConfigured),
    #[error(transparent)]
    Archive(#[from] ArchiveError),
}

impl Archiver {
    /// Handles a request of the controller.
    pub(crate) async fn serve(self: &Arc<Self>, message: &[u8]) -> Bytes {
        let response = self.respond(message).await;
        messages::encode(&response.map_err(|error| error.to_string()))
    }

    async fn respond(self: &Arc<Self>, message: &[u8]) -> Result<Response, ParticipantError> {
        Ok(match messages::decode(message)? {
            Request::Hold { round, metadata_offset } => {
                self.hold(round, metadata_offset).await?;
                Response::Empty
            }
            Request::Cut { round, stage } => {
                self.with_round(round, |round| self.cut(round, stage))?;
                Response::Empty
            }
            Request::Release { round } => {
                Response::Coordinators(self.with_round(round, |round| {
                    let has_lasted = self.transactions.release_commits();
                    planted!(ExpiredHoldAccepted, has_lasted => true);
                    if has_lasted { std::mem::take(&mut round.coordinators) } else { Vec::new() }
                })?)
            }
            Request::Upload { round, previous, time_ms, partitions, damaged } => {
                let report = self.upload(round, previous, time_ms, &partitions, &damaged).await;
                self.end_round(round).await;
                Response::Report(report?)
            }
            Request::Clock => Response::Time(self.cluster.clock.now_ms()),
            Request::Sync { newest, metadata_offset, status } => {
                *self.status.lock() = *status;
                if newest > 0 {
                    self.may_be_clone.store(false, Ordering::Relaxed);
                }
                // The metadata identifies the point as this cluster's.
                let waited = self.wait_for_metadata(metadata_offset).await;
                self.newest.announce(newest);
                waited?;
                Response::Unrestored(self.unrestored())
            }
            Request::CheckSource { point } => {
                let source = self.stores.get(archive_api::Source::Recovery)?;
                if source.point(point.sequence).await?.id != point {
                    return Err(ParticipantError::OtherSource);
                }
                Response::Empty
            }
            Request::CheckFinal { round } => {
                if !self.with_round(round, |round| round.is_final())? {
                    return Err(ParticipantError::NotFinal);
                }
                Response::Empty
            }
            Request::Followed { metadata_offset } => {
                self.wait_for_metadata(metadata_offset).await?;
                let mut report = self.follow_report();
                // A ready replica may lead after a crash, so its log start offset must be durable.
                let checkpoint =
                    |archiver: &Self| archiver.partitions.checkpoint_log_start_offsets();
                if !report.ready.is_empty()
                    && !matches!(self.blocking(checkpoint).await, Some(Ok(())))
                {
                    report.behind += std::mem::take(&mut report.ready).len();
                }
                Response::Followed(report)
            }
            Request::CheckSpace { replica_bytes } => {
                let checked = self.blocking(move |archiver| archiver.check_space(&replica_bytes));
                Response::Shortage(checked.await.and_then(Result::err).map(|it| it.to_string()))
            }
        })
    }

    async fn hold(self: &Arc<Self>, id: u64, metadata_offset: u64) -> Result<(), ParticipantError> {
        let started_at = Instant::now();
        // The controller waits for half of the hold, and needs the other half for the cut.
        let deadline = started_at + self.settings.commit_hold * 2 / 5;
        // Otherwise a broker that keeps missing its rounds would never apply retention.
        let unfinished = self.round.lock().as_ref().map(|round| round.id);
        if let Some(unfinished) = unfinished {
            self.end_round(unfinished).await;
        }
        // A partition that this broker does not know yet only makes the point partial.
        self.wait_for_metadata(metadata_offset).await.ok();
        self.partitions.pause_retention(self.settings.commit_hold + self.settings.upload_timeout());
        let view = self.partitions.view();
        let initial = view.online().filter_map(|it| Some((key(it), it.cut()?))).collect();
        {
            let mut round = self.round.lock();
            *round = Some(Round {
                id,
                started_at,
                is_read_only: self.cluster.image().is_read_only(),
                coordinators: Vec::new(),
                initial,
                cuts: BTreeMap::new(),
            });
            self.transactions.hold_commits(self.settings.commit_hold);
        }
        let coordinators = timeout_at(deadline, self.transactions.drain_commits()).await;
        self.with_round(id, |round| round.coordinators = coordinators.unwrap_or_default())
    }

    async fn wait_for_metadata(&self, offset: u64) -> Result<(), ParticipantError> {
        let applied = self.cluster.image.wait_for_applied(|image| image.offset() >= offset);
        let waited = timeout(self.settings.commit_hold / 5, applied).await;
        waited.map_err(|_| ParticipantError::StaleMetadata)
    }

    fn cut(&self, round: &mut Round, stage: Stage) {
        let image = self.cluster.image();
        for topic in self.partitions.view().topics() {
            let is_compacted = topic.online().next().is_some_and(|it| it.settings().compacted);
            let contents = image.topic(&topic.name).and_then(|it| it.configs.get(CONTENTS));
            let is_due =
                Stage::of(&topic.name, contents.map(String::as_str), is_compacted) == stage;
            // The controller notices if a changed policy has made a topic miss its stage.
            if !is_due {
                continue;
            }
            for partition in topic.online() {
                let initial = round.initial.get(&key(partition));
                let Some((initial, cut)) = initial.zip(partition.cut()) else { continue };
                // A consumer may have deleted records after its position was cut.
                let cut = Cut { start: initial.start, ..cut };
                round.cuts.insert(key(partition), (Arc::clone(partition), cut));
            }
        }
    }

    async fn upload(
        self: &Arc<Self>,
        round: u64,
        expected_id: PointId,
        time_ms: i64,
        partitions: &[(TopicId, i32, i32)],
        damaged: &[Object],
    ) -> Result<Report, ParticipantError> {
        let bucket = self.stores.get(archive_api::Source::Own)?;
        let (mut cuts, started_at) =
            self.with_round(round, |round| (std::mem::take(&mut round.cuts), round.started_at))?;
        let mut previous = self.newest.get();
        let expected = expected_id.sequence;
        if previous.id.sequence >= expected && previous.id != expected_id {
            previous = self.reload_point().await?;
        } else if previous.id.sequence < expected {
            previous = self.point_after(expected - 1).await?;
        }
        if previous.id.sequence != expected {
            return Err(ParticipantError::OtherPoint { found: previous.id.sequence, expected });
        }
        if previous.id != expected_id {
            return Err(ParticipantError::ReplacedPoint(expected));
        }
        let identity = rows::identity(&self.cluster.image());
        let archive_id = identity.ok_or(ParticipantError::StaleMetadata)?.archive_id;
        if expected == 0 {
            // No point shows yet that this broker and the controller reach the same store.
            bucket.check_owner(&archive_id).await?;
        }
        let confirmed = partitions.iter().filter_map(|&(topic, partition, leader_epoch)| {
            cuts.remove(&(topic, partition)).filter(|(_, cut)| cut.leader_epoch == leader_epoch)
        });
        let confirmed: Vec<_> = confirmed.collect();
        planted!(DeposedLeaderCut, mut confirmed => confirmed.extend(cuts.into_values()));
        let report =
            upload::run(self, bucket, &previous, damaged, time_ms, started_at, confirmed).await;
        // The objects may have gone into another volume or bucket. A failure discards the uploads, so
        // the check has a second attempt.
        let checked = match bucket.check_owner(&archive_id).await {
            Err(error) if error.is_transient() => bucket.check_owner(&archive_id).await,
            checked => checked,
        };
        checked.inspect_err(|error| self.record_error(error))?;
        Ok(Report { suspected: self.offloads.take_damage(), ..report })
    }

    async fn end_round(self: &Arc<Self>, id: u64) {
        if self.round.lock().take_if(|round| round.id == id).is_none() {
            return;
        }
        let image = self.cluster.image();
        let expiration_ms = self.cluster.configs.broker(&image, keys::PRODUCER_ID_EXPIRATION_MS);
        self.blocking(move |archiver| archiver.partitions.resume_retention(expiration_ms)).await;
    }

    fn with_round<T>(
        &self,
        id: u64,
        f: impl FnOnce(&mut Round) -> T,
    ) -> Result<T, ParticipantError> {
        let mut round = self.round.lock();
        round.as_mut().filter(|round| round.id == id).map(f).ok_or(ParticipantError::OtherRound)
    }
}

fn key(partition: &Partition) -> (TopicId, i32) {
    (TopicId(partition.topic_id), partition.index)
}
