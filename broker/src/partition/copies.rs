//! Selects a replica's log at startup, if the log directories have other copies than the recorded one.
//!
//! The placement file and the metadata can be outdated, so the logs decide:
//!
//! - The newest copy is served. Among equals, as after an interrupted move, it is the recorded one.
//! - A stray replaces only a log that it continues, since that log may have been served meanwhile.
//!   If they have no batch left to compare, the later records win, and the other copy is reported.
//! - A replica that a reassignment, a restore or a standby fills supersedes its strays permanently. They
//!   may have records that were discarded on purpose, or lack tombstones that the source has removed.
//! - No records are deleted. A copy that may have records that the served log lacks is reported.
//!
//! A crash at any step leaves the same copies, so the next start selects the same one.

use std::collections::HashMap;

use protocol::Uuid;
use quorum::MetadataImage;
use quorum::image::{PartitionImage, TopicImage};
use storage::log_dir::{LogCopy, Stray};
use storage::{DiskError, Folder, LogDir};

use super::directories::{Key, Placement};
use super::followed::ORIGIN_FILE;
use super::registry::Partitions;

/// An empty file in a stray that is never adopted or reported.
const SUPERSEDED: &str = "superseded";

struct Candidate {
    /// The index of its log directory.
    at: usize,
    is_stray: bool,
    log: LogCopy,
}

impl Partitions {
    /// Returns the log directory of each replica that has rival copies, and moves it to the front of
    /// the directories in which the replica was found.
    ///
    /// # Errors
    /// If a stray cannot be adopted, or a log cannot be marked as incomplete.
    pub(super) fn select_logs(
        &self,
        image: &MetadataImage,
        replicas: &mut [(Key, Vec<usize>)],
    ) -> Result<HashMap<Key, usize>, DiskError> {
        let mut all_strays = self.find_strays();
        let mut selected = HashMap::new();
        for (key, found) in replicas {
            let Some(topic) = image.topic_by_id(&key.0) else { continue };
            let Some(partition) = topic.partition(key.1) else { continue };
            let mut strays = all_strays.remove(&*key).unwrap_or_default();
            if self.is_being_filled(image, &topic.id, partition) {
                strays.clear();
            }
            let recorded = match self.directories().recorded(key) {
                Placement::Online(at) => at,
                Placement::Missing { .. } => found.first().copied().unwrap_or(0),
                Placement::Offline => continue,
            };
            let others: Vec<usize> = found.iter().copied().filter(|at| *at != recorded).collect();
            let has_rivals = !others.is_empty() || !strays.is_empty();
            if !has_rivals || self.directories().open()[recorded].has_failed() {
                continue;
            }
            let topic_id = Some(topic.id.to_string());
            let folder = Folder { topic: topic.name.to_string(), partition: key.1, topic_id };
            let at = self.select_log(&folder, recorded, &others, &strays)?;
            found.retain(|other| *other != at);
            found.insert(0, at);
            selected.insert(*key, at);
        }
        Ok(selected)
    }

    /// Marks the strays of the new replicas of `topics` that a reassignment or an archive fills.
    pub(super) fn supersede_strays<'a>(
        &self,
        image: &MetadataImage,
        topics: impl Iterator<Item = &'a TopicImage>,
    ) {
        let view = self.view();
        let mut keys = Vec::new();
        for topic in topics {
            let hosted = view.by_id(&topic.id);
            for (index, partition) in topic.iter() {
                if self.is_being_filled(image, &topic.id, partition)
                    && hosted.is_none_or(|hosted| hosted.partition(index).is_err())
                {
                    keys.push((topic.id, index));
                }
            }
        }
        if keys.is_empty() {
            return;
        }
        let mut strays = self.find_strays();
        for (at, stray) in keys.iter().filter_map(|key| strays.remove(key)).flatten() {
            let mark = stray.path.join(SUPERSEDED);
            if let Err(error) = self.log_dir_at(at).disk().write_file_atomically(&mark, &[]) {
                tracing::error!(
                    "cannot mark a stray as superseded; remove it before a restart: {error}"
                );
            }
        }
    }

    fn is_being_filled(
        &self,
        image: &MetadataImage,
        topic_id: &Uuid,
        partition: &PartitionImage,
    ) -> bool {
        let copies_archive = image.is_restoring(topic_id) || image.is_followed(partition);
        partition.adding_replicas.contains(&self.node_id)
            || (copies_archive && partition.replicas.contains(&self.node_id))
    }

    fn select_log(
        &self,
        folder: &Folder,
        recorded: usize,
        others: &[usize],
        strays: &[(usize, Stray)],
    ) -> Result<usize, DiskError> {
        let Some(mut best) = self.inspect_copy(folder, recorded, None) else { return Ok(recorded) };
        let others = others.iter().map(|at| (*at, None));
        let rivals = others.chain(strays.iter().map(|(at, stray)| (*at, Some(stray))));
        let mut losers = Vec::new();
        // The last log that lost to a stray, and the highest committed offset that a winner lacks.
        let mut replaced = None;
        let mut lacked = None;
        for mut rival in rivals.filter_map(|(at, stray)| self.inspect_copy(folder, at, stray)) {
            let is_eligible = !rival.is_stray || continues(&rival.log, &best.log);
            if is_eligible && rival.log.exists() && rival.log.is_newer_than(&best.log) {
                let committed = best.log.high_watermark();
                if contains(&rival.log, &best.log, committed) == Some(false) {
                    lacked = lacked.max(Some(committed));
                }
                if rival.is_stray && !best.is_stray {
                    replaced = Some(losers.len());
                }
                std::mem::swap(&mut best, &mut rival);
            }
            losers.push(rival);
        }
        for Candidate { at, is_stray, log } in &losers {
            if !log.exists() {
                continue;
            }
            let end = log.end_offset();
            let evidence = match contains(&best.log, log, end) {
                Some(true) => continue,
                Some(false) => format!("it ends at offset {end}"),
                // Retention eventually leaves nothing to compare with any old stray.
                None if *is_stray && end < best.log.end_offset() => continue,
                None => format!("it ends at offset {end}, and no batch is left to compare"),
            };
            self.report_copy(folder, *at, &evidence);
        }
        if best.is_stray || best.at != recorded {
            tracing::warn!(
                topic = %folder.topic, partition = folder.partition,
                end_offset = best.log.end_offset(),
                "using {}, which is the newest log of this replica", best.log.path().display()
            );
        }
        let log_dir = self.log_dir_at(best.at);
        if let Some(replaced) = replaced {
            // Setting a log aside forgets that it was incomplete.
            let lost_end =
                self.log_dir_at(recorded).incomplete_log(&folder.topic, folder.partition);
            lacked = lacked.max(lost_end.filter(|end| *end > best.log.end_offset()));
            log_dir.adopt_stray(folder, &best.log, &losers[replaced].log)?;
        }
        if let Some(committed) = lacked {
            log_dir.mark_incomplete(&folder.topic, folder.partition, committed)?;
        }
        Ok(best.at)
    }

    /// Reads a stray, or else the partition's directory. Reports a copy that is unreadable.
    fn inspect_copy(&self, folder: &Folder, at: usize, stray: Option<&Stray>) -> Option<Candidate> {
        let log = match stray {
            Some(stray) => self.log_dir_at(at).inspect_stray(stray),
            None => self.log_dir_at(at).inspect_log(folder),
        };
        let log = log.inspect_err(|error| self.report_copy(folder, at, &error.to_string())).ok()?;
        Some(Candidate { at, is_stray: stray.is_some(), log })
    }

    fn find_strays(&self) -> HashMap<Key, Vec<(usize, Stray)>> {
        let mut by_replica: HashMap<Key, Vec<_>> = HashMap::new();
        for (at, directory) in self.directories().open().iter().enumerate() {
            if directory.has_failed() {
                continue;
            }
            let strays = directory.log_dir.strays();
            let strays = strays.inspect_err(|error| directory.gate.report_error(error));
            for stray in strays.unwrap_or_default() {
                let has = |name: &str| directory.log_dir.disk().exists(&stray.path.join(name));
                // A standby's log may have records that a failover has discarded since.
                let is_superseded = has(SUPERSEDED).and_then(|it| Ok(it || has(ORIGIN_FILE)?));
                if let (Ok(topic_id), Ok(false)) = (stray.topic_id.parse(), is_superseded) {
                    by_replica.entry((topic_id, stray.partition)).or_default().push((at, stray));
                }
            }
        }
        by_replica
    }

    /// Reports a copy that may have records that are not served. The problem lasts until a restart.
    fn report_copy(&self, folder: &Folder, at: usize, evidence: &str) {
        let name = format!("{}-{}", folder.topic, folder.partition);
        let directory = &self.directories().open()[at].name;
        let message = format!(
            "A copy of {name} in {directory} may have records that the served log lacks: \
             {evidence}. Save what you need from its `-stray` directory, remove that, and restart \
             the broker."
        );
        tracing::error!("{message}");
        self.metrics.damage.set(&format!("stray of {name}"), Some(message));
    }

    fn log_dir_at(&self, at: usize) -> &LogDir {
        &self.directories().open()[at].log_dir
    }
}

/// Returns whether `stray` continues `log`. A log that has diverged from a stray was written after
/// that was set aside, so the timestamps decide if the batches cannot.
fn continues(stray: &LogCopy, log: &LogCopy) -> bool {
    stray.end_offset() > 0
        && contains(stray, log, log.end_offset())
            .unwrap_or_else(|| stray.has_later_records_than(log))
}

/// Like [`LogCopy::contains`]. Logs that cannot be read count as different.
fn contains(log: &LogCopy, other: &LogCopy, end: i64) -> Option<bool> {
    log.contains(other, end).unwrap_or(Some(false))
}
