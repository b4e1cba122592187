//! Continues an archive whose newest point cannot be continued by an ordinary round, because it is
//! damaged, or another cluster or another copy of this one wrote it. The controller then first
//! commits a partial point that only names existing objects.

use archive_api::PointId;
use planted_bugs::planted;

use crate::commit::deleted_topics;
use crate::{ArchiveError, Bucket, Damage, Object, Point, Writer};

/// The most damaged points that are skipped at the end of an archive.
const MAX_DAMAGED_POINTS: usize = 64;
/// Precedes the point's number in the name of the backup that retains another history.
const SUPERSEDED_PREFIX: &str = "superseded-";

/// The end of an archive.
#[derive(Debug, Clone)]
pub struct Head {
    /// The newest point that can be read.
    pub point: Point,
    /// The later points, the newest first.
    pub damaged: Vec<Damage>,
    /// The error of the newest of them that may be intact.
    pub unreadable: Option<ArchiveError>,
}

impl Bucket {
    /// Reads the end of the archive, if it is after point `known`, which need not be readable.
    ///
    /// # Errors
    /// If the store fails, or no recent point can be read.
    pub async fn head_after(&self, known: &Point) -> Result<Option<Head>, ArchiveError> {
        let sequences = self.points_after(known.id.sequence).await?;
        let mut damaged = Vec::new();
        let mut unreadable = None;
        for (remaining, sequence) in sequences.into_iter().enumerate().rev() {
            let has_earlier = remaining > 0 || known.id.sequence > 0;
            match self.point(sequence).await {
                Ok(point) => return Ok(Some(Head { point, damaged, unreadable })),
                Err(error)
                    if error.is_damage() && has_earlier && damaged.len() < MAX_DAMAGED_POINTS =>
                {
                    damaged.push(Damage::new(Object::Point(sequence), sequence, &error));
                    if !error.is_loss() {
                        unreadable.get_or_insert(error);
                    }
                }
                Err(error) => return Err(error),
            }
        }
        Ok((!damaged.is_empty()).then(|| Head { point: known.clone(), damaged, unreadable }))
    }

    /// Reads the end of the archive. Lists only recent points if it has reached point `expected`.
    ///
    /// # Errors
    /// As [`Bucket::head_after`].
    pub async fn head_near(&self, expected: u64) -> Result<Option<Head>, ArchiveError> {
        let sequence = expected.saturating_sub(MAX_DAMAGED_POINTS as u64 + 1);
        if sequence > 0 {
            let known = Point { id: PointId { sequence, time_ms: 0 }, ..Point::default() };
            let head = self.head_after(&known).await?;
            if head.as_ref().is_some_and(|head| head.point.id.sequence > sequence) {
                return Ok(head);
            }
        }
        self.head_after(&Point::default()).await
    }
}

impl Head {
    /// Returns the highest number that a point has.
    pub fn sequence(&self) -> u64 {
        self.damaged.first().map_or(self.point.id.sequence, |damage| damage.last_point)
    }

    /// Returns a successor with the content of the last readable point.
    pub fn skip_damaged(&self) -> Point {
        self.successor(format!("it replaces the damaged restore point {}", self.sequence()))
    }

    /// Returns a successor with which a cluster takes the archive over from another history. `own` is
    /// its last point, if that can be read. The other history remains as a backup.
    pub fn take_over(&self, own: Option<&Point>) -> Point {
        let foreign = &self.point;
        let mut point = self.successor("the cluster has resumed from an older state".to_owned());
        point.resumed_at = point.id.sequence;
        point.keep_as_backup(foreign, SUPERSEDED_PREFIX);
        match own.filter(|own| foreign.retains(own.id.sequence)) {
            Some(own) => self.return_to(own, &mut point),
            None => {
                let entries = point.topics.values_mut().flat_map(|topic| &mut topic.partitions);
                entries.for_each(|entry| entry.is_foreign = true);
            }
        }
        point
    }

    /// Returns the successor with which a standby becomes the writer. It has the content of `chosen`,
    /// which must be retained. If that is not the newest point, the newest remains as a backup.
    pub fn promote(&self, chosen: &Point, writer: Writer) -> Point {
        let mut point = self.successor("the cluster has been promoted".to_owned());
        if chosen.id != self.point.id {
            point.keep_as_backup(&self.point, SUPERSEDED_PREFIX);
            self.return_to(chosen, &mut point);
        }
        for entry in point.topics.values_mut().flat_map(|topic| &mut topic.partitions) {
            // Only the broker that began a rewrite can continue it.
            entry.needs_rewrite |= entry.rewrite.take().is_some();
        }
        planted!(PromotionNotRecorded, return point);
        point.add_writer(Writer { since: point.id, continued: Some(chosen.id), ..writer });
        point
    }

    /// Gives `successor` the content of an `earlier` point.
    fn return_to(&self, earlier: &Point, successor: &mut Point) {
        successor.topics.clone_from(&earlier.topics);
        successor.tails.clone_from(&earlier.tails);
        successor.metadata.clone_from(&earlier.metadata);
        successor.restore_sources.insert(earlier.id.sequence, successor.id.sequence);
        successor.deleted_topics = deleted_topics(&self.point, successor);
    }

    fn successor(&self, reason: String) -> Point {
        let id = PointId { sequence: self.sequence() + 1, time_ms: self.point.id.time_ms + 1 };
        let mut point = Point {
            id,
            partial_reason: Some(reason),
            is_final: false,
            is_fenced: false,
            followed: None,
            ..self.point.clone()
        };
        for damage in &mut point.damage {
            if damage.last_point == self.point.id.sequence {
                damage.last_point = id.sequence;
            }
        }
        point.damage.extend(self.damaged.iter().cloned());
        point
    }
}
