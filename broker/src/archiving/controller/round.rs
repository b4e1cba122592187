//! One round, which ends with a restore point.

use std::collections::{BTreeMap, BTreeSet, btree_map};
use std::sync::Arc;

use archive::{
    Bucket, Commit, Damage, Entry, Key, Kind, Object, Point, Report, TopicId, TopicState,
};
use archive_api::{RECOVERY, Source};
use futures_util::future::join_all;
use planted_bugs::planted;
use quorum::MetadataImage;
use quorum::controller::ReadBarrier;
use quorum::image::TopicImage;
use tokio::time::Instant;
use transactions::TRANSACTIONS_TOPIC;

use super::scrubs::may_overflow;
use super::{ControllerError, Term, live_brokers};
use crate::archiving::messages::{self, CallError, Request, Stage};
use crate::archiving::{backups, rows, standby};

/// The brokers that still take part in a round.
struct Participants {
    round: u64,
    brokers: Vec<i32>,
    /// The first error of each of the others.
    failures: BTreeMap<i32, CallError>,
    /// Whether all that made their cuts accept no more writes.
    is_final: bool,
}

impl Participants {
    /// Returns the successful responses, and excludes the other brokers.
    fn keep<T>(&mut self, responses: BTreeMap<i32, Result<T, CallError>>) -> Vec<T> {
        let mut successes = Vec::new();
        for (broker, response) in responses {
            match response {
                Ok(response) => successes.push(response),
                Err(error) => drop(self.failures.entry(broker).or_insert(error)),
            }
        }
        self.brokers.retain(|broker| !self.failures.contains_key(broker));
        successes
    }
}

impl Term<'_> {
    /// Cuts the cluster, has the brokers upload, and commits the point.
    pub(super) async fn take_point(
        &mut self,
        bucket: &Bucket,
        archive_id: String,
        may_be_final: bool,
    ) -> Result<(), ControllerError> {
        let cluster = &self.archiver.cluster;
        let settings = &self.archiver.settings;
        let previous = Arc::clone(&self.newest);
        let findings = self.scrubber.findings();
        let mut damage = previous.damage_with(bucket, findings.damaged, &findings.intact).await?;
        let damaged = damage.iter().filter(|it| it.last_point == previous.id.sequence);
        let damaged: Vec<_> = damaged.map(|it| it.object.clone()).collect();
        if !damaged.is_empty() {
            self.scrubber.clear_verified();
        }

        let ((mut participants, coordinators), clocks) =
            tokio::join!(self.cut(may_be_final), self.compare_clocks());
        // Every leader change before the end of the cut is in this image.
        let barrier = cluster.controller.submit(ReadBarrier).await;
        let image = cluster.image();
        let time_ms = clocks.origin_ms + cluster.clock.monotonic_ms() as i64;
        let dated_at = Instant::now();
        self.skewed_clocks = clocks.skewed;
        // Without partitions, this only ends the round.
        let led = if barrier.is_ok() { &image } else { &Default::default() };
        let reports = self.upload(&mut participants, led, time_ms, &damaged).await;
        barrier?;
        self.scrubber.suspect(reports.iter().flat_map(|it| it.suspected.clone()).collect());
        let has_truncated = reports.iter().any(|report| report.has_truncated);
        let repaired: BTreeSet<_> = reports.iter().flat_map(|it| it.repaired.clone()).collect();
        damage.retain(|it| !repaired.contains(&it.object.key()));

        let kept = backups::kept(&image, &previous).map(|(name, at, _)| (name.to_owned(), at));
        let mut new = backups::pending(&image, &previous);
        new.retain(|backup| self.scrubber.verified().contains(backup));
        let own_sources = rows::topics(&image).filter(|(_, row)| row.source == Source::Own);
        let restore_sources = own_sources.map(|(_, row)| row.point).collect();
        let oldest =
            bucket.expire(&previous, settings.retention_ms, &mut self.next_to_expire).await?;
        let commit = Commit {
            archive_id,
            cluster_id: cluster.id.to_string(),
            time_ms,
            elapsed_ms: dated_at.saturating_duration_since(self.newest_at).as_millis() as i64,
            problem: unheld_coordinator(&image, &coordinators),
            brokers: image.brokers().len(),
            features: optional_features(&image),
            metadata: self.write_metadata(bucket, &image, &damaged).await?,
            topics: self.topic_states(&image).await?,
            reports,
            backups: kept.chain(new).collect(),
            restore_sources,
            oldest: Some(oldest).filter(|point| point.sequence > 0),
            writer: standby::rows::own_writer(&image).unwrap_or_default(),
        };
        let mut point = commit.apply_to(&previous);
        point.is_final = participants.is_final
            && point.partial_reason.is_none()
            && rows::topics(&image).next().is_none();
        point.is_fenced = standby::rows::is_fenced(&image);
        point.scrubbed_ms = self.scrubber.scrubbed_ms(&previous);
        point.inherit_damage(bucket, &previous, damage).await?;
        if let Some(backups) = self.former_backups(&image).await? {
            point.former_backups = backups;
        }
        if let Some((reason, (broker, error))) =
            point.partial_reason.as_mut().zip(participants.failures.first_key_value())
        {
            *reason += &format!(" (broker {broker}: {error})");
        }
        // The point names the objects of its predecessor.
        if previous.id.sequence > 0 && !bucket.has_reached(previous.id.sequence).await? {
            return Err(ControllerError::Disappeared(bucket.url().to_owned()));
        }
        self.commit(bucket, Some(&previous), point, dated_at).await?;
        self.scrubber.acknowledge();
        if has_truncated {
            // Damage may be the reason that a leader could not catch up.
            self.scrubber.request_checks();
        }
        if may_overflow(damaged.len()) && self.newest.own_damage().count() < damaged.len() {
            // A scrub counts a shared object once, so it cannot tell that the list has omitted some.
            self.scrubber.request_checks();
        }
        log_new_damage(&previous, &self.newest);
        Ok(())
    }

    /// Returns the brokers that have made their cuts, and the coordinators that held their commits.
    async fn cut(&self, may_be_final: bool) -> (Participants, BTreeSet<(i32, i32)>) {
        let image = self.archiver.cluster.image();
        let hold = self.archiver.settings.commit_hold;
        let round = fastrand::u64(..);
        let metadata_offset = image.offset();
        let brokers = live_brokers(&image);
        let mut all = Participants { round, brokers, failures: BTreeMap::new(), is_final: false };
        let request = Request::Hold { round, metadata_offset };
        all.keep(self.call_all::<()>(&all.brokers, &request, hold / 2).await);
        let stages = Stage::ALL;
        planted!(PositionsCutLast, mut stages => stages.reverse());
        let has_deliveries = image.topic(share::STATE_TOPIC).is_some();
        for stage in
            stages.into_iter().filter(|stage| has_deliveries || *stage != Stage::Deliveries)
        {
            all.keep(self.call_all::<()>(&all.brokers, &Request::Cut { round, stage }, hold).await);
        }
        let released =
            self.call_all::<Vec<_>>(&all.brokers, &Request::Release { round }, hold).await;
        let coordinators = all.keep(released).into_iter().flatten().collect();
        if may_be_final {
            let checks =
                self.call_all::<()>(&all.brokers, &Request::CheckFinal { round }, hold).await;
            all.is_final = checks.values().all(Result::is_ok);
        }
        (all, coordinators)
    }

    /// Asks each broker to upload the partitions that it leads in `image`.
    async fn upload(
        &self,
        all: &mut Participants,
        image: &MetadataImage,
        time_ms: i64,
        damaged: &[Object],
    ) -> Vec<Report> {
        let mut led: BTreeMap<i32, Vec<_>> = BTreeMap::new();
        // A restored topic gets its first entries from its source.
        let is_new_restore = |topic: &TopicImage| {
            image.is_restoring(&topic.id) && !self.newest.topics.contains_key(&TopicId(topic.id))
        };
        for topic in archived_topics(image).filter(|topic| !is_new_restore(topic)) {
            for (index, partition) in topic.iter() {
                let entry = (TopicId(topic.id), index, partition.leader_epoch);
                led.entry(partition.leader).or_default().push(entry);
            }
        }
        let round = all.round;
        let previous = self.newest.id;
        let requests = all.brokers.iter().map(|broker| {
            let partitions = led.remove(broker).unwrap_or_default();
            let damaged = damaged.to_vec();
            (*broker, Request::Upload { round, previous, time_ms, partitions, damaged })
        });
        let requests: Vec<_> = requests.collect();
        let cluster = &self.archiver.cluster;
        let timeout = self.archiver.settings.upload_timeout();
        let calls =
            requests.iter().map(|(broker, it)| messages::call(cluster, *broker, it, timeout));
        let responses = join_all(calls.collect::<Vec<_>>()).await;
        all.keep(all.brokers.iter().copied().zip(responses).collect())
    }

    /// Returns the object with the image's settings, which is the previous point's if they are the same.
    async fn write_metadata(
        &mut self,
        bucket: &Bucket,
        image: &MetadataImage,
        damaged: &[Object],
    ) -> Result<Key, ControllerError> {
        let records = image.restorable_records();
        let (written, key) = &self.metadata;
        let is_reusable = *key == self.newest.metadata
            && self.newest.id.sequence > 0
            && !damaged.contains(&Object::Metadata(key.clone()));
        if *written != records || !is_reusable {
            let key = bucket.write(self.newest.id.sequence + 1, Kind::Metadata, &records).await?;
            self.metadata = (records, key);
        }
        Ok(self.metadata.1.clone())
    }

    async fn topic_states(
        &self,
        image: &MetadataImage,
    ) -> Result<Vec<TopicState>, ControllerError> {
        let mut states = Vec::new();
        let mut sources = BTreeMap::new();
        for topic in archived_topics(image) {
            let replicas = topic.partitions.iter().map(|it| it.target_replicas().len());
            let row = rows::get::<rows::TopicRow>(image, &rows::topic_key(TopicId(topic.id)));
            states.push(TopicState {
                id: TopicId(topic.id),
                name: topic.name.to_string(),
                partitions: topic.partitions.len(),
                replication_factor: replicas.max().unwrap_or(1),
                leader_epoch: topic.partitions.iter().map(|it| it.leader_epoch).max().unwrap_or(0),
                is_restoring: row.as_ref().is_some_and(|row| row.restore != RECOVERY),
                inherited: self.inherited(TopicId(topic.id), row, &mut sources).await?,
            });
        }
        Ok(states)
    }

    /// Returns the entries with which a restored topic shares its source's chunks, if it is new and does.
    async fn inherited(
        &self,
        topic: TopicId,
        row: Option<rows::TopicRow>,
        sources: &mut BTreeMap<(Source, u64), Point>,
    ) -> Result<Vec<Entry>, ControllerError> {
        if self.newest.topics.contains_key(&topic) {
            return Ok(Vec::new());
        }
        let shares_chunks = |row: &rows::TopicRow| {
            row.is_attached || (row.source == Source::Own && !row.has_lost_chunks)
        };
        let Some(row) = row.filter(shares_chunks) else {
            return Ok(Vec::new());
        };
        let point = match sources.entry((row.source, row.point)) {
            btree_map::Entry::Occupied(known) => known.into_mut(),
            btree_map::Entry::Vacant(slot) => {
                slot.insert(self.archiver.stores.get(row.source)?.point(row.point).await?)
            }
        };
        let source = point.topics.get(&row.source_topic);
        let inherit = |entry: &Entry| {
            let mut entry = entry.for_restored();
            if row.source == Source::Recovery {
                entry.chunks.attach();
            }
            entry
        };
        Ok(source.into_iter().flat_map(|topic| &topic.partitions).map(inherit).collect())
    }
}

fn log_new_damage(previous: &Point, newest: &Point) {
    let is_known = |new: &Damage| previous.damage.iter().any(|known| known.object == new.object);
    for damage in newest.damage.iter().filter(|damage| !is_known(damage)) {
        let points = damage.points();
        tracing::error!(error = damage.reason, ?points, "restore points are damaged");
    }
}

/// Returns all topics but `__transaction_state`. A restore aborts the transactions that were open.
fn archived_topics(image: &MetadataImage) -> impl Iterator<Item = &TopicImage> {
    image.topics().iter().map(|topic| &**topic).filter(|topic| topic.name != TRANSACTIONS_TOPIC)
}

/// Describes a current coordinator that is not among those that `held` their commits.
fn unheld_coordinator(image: &MetadataImage, held: &BTreeSet<(i32, i32)>) -> Option<String> {
    let mut partitions = image.topic(TRANSACTIONS_TOPIC)?.iter();
    let (index, _) = partitions.find(|(index, it)| !held.contains(&(*index, it.leader_epoch)))?;
    Some(format!(
        "the coordinator of {TRANSACTIONS_TOPIC}-{index} did not pause its commits in time"
    ))
}

fn optional_features(image: &MetadataImage) -> BTreeMap<String, i16> {
    let optional = quorum::features::SUPPORTED.iter().filter(|feature| feature.may_be_off);
    optional.map(|feature| (feature.name.to_owned(), image.feature_level(feature.name))).collect()
}
