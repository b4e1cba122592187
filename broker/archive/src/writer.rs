//! The clusters that have written a history, one after the other.
//!
//! A standby keeps the numbers and the content of its primary's points, and continues them after its
//! promotion. Each point lists the writers so far. Two archives have the same history up to a point if
//! both name the same writer for it.

use archive_api::{Copied, LaggingTopic, PointId};
use serde::{Deserialize, Serialize};

use crate::Point;

/// A standby that has missed more promotions must start again.
const MAX_WRITERS: usize = 100;
/// The most lagging topics that a status lists.
const MAX_LAGGING_TOPICS: usize = 50;

/// One period in which a cluster was the primary.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Writer {
    pub archive_id: String,
    /// Its first point. The default stands for the start of an archive that release 0.3.0 began.
    pub since: PointId,
    /// The number of promotions up to and including its own.
    pub promotions: u64,
    /// The number of the last promotion that may have lost records, or 0.
    pub last_failover: u64,
    /// The Unix time of its promotion.
    pub promoted_ms: i64,
    /// The point whose content it continued, if it was promoted.
    pub continued: Option<PointId>,
}

impl Writer {
    /// Returns whether `other` must yield to this writer. Of two clusters that were promoted from the
    /// same predecessor, the later one wins.
    pub fn outranks(&self, other: &Self) -> bool {
        (self.promotions, self.promoted_ms, &self.archive_id)
            > (other.promotions, other.promoted_ms, &other.archive_id)
    }
}

impl Point {
    /// Returns the writers of this point's history, its own last.
    pub fn writers(&self) -> Vec<Writer> {
        if self.writers.is_empty() { vec![self.writer()] } else { self.writers.clone() }
    }

    /// Returns the cluster that took this point.
    pub fn writer(&self) -> Writer {
        let first = || Writer { archive_id: self.archive_id.clone(), ..Writer::default() };
        self.writers.last().cloned().unwrap_or_else(first)
    }

    /// Returns whether a mirror has copied this point from another archive.
    pub fn is_mirrored(&self) -> bool {
        self.writer().archive_id != self.archive_id
    }

    /// Returns whether the cluster that took `earlier` was this history's writer at that point, and had
    /// not resumed from another state.
    pub fn descends_from(&self, earlier: &Self) -> bool {
        let sequence = earlier.id.sequence;
        let writer = self.writers().into_iter().rfind(|it| it.since.sequence <= sequence);
        let has_diverged = self.resumed_at <= sequence && self.resumed_at != earlier.resumed_at;
        sequence <= self.id.sequence && writer == Some(earlier.writer()) && !has_diverged
    }

    /// Returns whether the cluster with this archive has ever been a writer of the history.
    pub fn was_written_by(&self, archive_id: &str) -> bool {
        self.writers().iter().any(|writer| writer.archive_id == archive_id)
    }

    pub(crate) fn add_writer(&mut self, writer: Writer) {
        self.writers = self.writers();
        self.writers.push(writer);
        self.writers.drain(..self.writers.len().saturating_sub(MAX_WRITERS));
    }

    /// Describes what a failover would keep, if this is the newest point of a standby's archive.
    pub fn copied(&self) -> Copied {
        let mut lagging = Vec::new();
        for topic in self.topics.values() {
            if let Some(time_ms) = topic.current_ms {
                lagging.push(LaggingTopic { name: topic.name.clone(), time_ms });
            }
        }
        lagging.sort_by_key(|topic| topic.time_ms);
        let lagging_count = lagging.len();
        lagging.truncate(MAX_LAGGING_TOPICS);
        Copied {
            complete_point: self.last_complete,
            newest_point: Some(self.id).filter(|id| id.sequence > 0),
            partial_reason: self.partial_reason.clone(),
            lagging_topics: lagging,
            lagging_count,
            is_final: self.is_final,
            promotions: self.writer().promotions,
        }
    }
}
