//! Finds restore points.

mod skipped;

use std::ops::RangeInclusive;

use archive_api::{ALLOW_PARTIAL, PointId, Target};

pub use self::skipped::Skipped;
use crate::timeline::MAX_TARGET_LEAD_MS;
use crate::{ArchiveError, Bucket, Damage, Key, Point};

/// After this many unreadable points in a row, a search continues among the later ones.
const MAX_UNREADABLE_POINTS: usize = 4;

/// The reason that no point matches a [`Target`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SelectError {
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(
        "{0}; it is among the newest restore points, so make it readable, or skip it with {ALLOW_PARTIAL}"
    )]
    UnreadablePoint(ArchiveError),
    #[error("{url} has no restore point")]
    Empty { url: String },
    #[error("the archive has no backup named {0:?}")]
    UnknownBackup(String),
    #[error("the archive has no backup named {name:?} in its readable points; {damage}")]
    UnknownBackupWithDamage { name: String, damage: String },
    #[error(
        "the backup {name:?} was taken before a recovery, and is in {url}: restore it with \
         --from-recovery (source: recovery), if this cluster was recovered from that archive"
    )]
    FormerBackup { name: String, url: String },
    #[error("select either a backup or a time")]
    BackupAndTime,
    #[error("no retained restore point is that old; `vltava backup list` shows the oldest")]
    TooEarly,
    #[error(
        "the time is {minutes} minutes after the newest restore point; correct it, or omit it to select that point"
    )]
    TooLate { minutes: i64 },
    #[error("no complete restore point matches, and the nearest one is partial: {reason}")]
    OnlyPartial { reason: String },
    #[error("the backup {name:?} is partial ({reason}); to restore it, use {ALLOW_PARTIAL}")]
    PartialBackup { name: String, reason: String },
    #[error(
        "several topics named {0} were deleted; select a time, which `vltava backup list` shows for each"
    )]
    SeveralDeletions(String),
    #[error(
        "{earlier} was deleted before the last restore point of {later}; restore them separately, or select a time"
    )]
    DifferentPoints { earlier: String, later: String },
}

impl SelectError {
    /// Returns the error of the object that could not be read, if that is the reason.
    pub fn read_error(&self) -> Option<&ArchiveError> {
        match self {
            Self::Archive(error) | Self::UnreadablePoint(error) => Some(error),
            _ => None,
        }
    }
}

impl Bucket {
    /// Reads a point.
    ///
    /// # Errors
    /// As [`Bucket::read`].
    pub async fn point(&self, sequence: u64) -> Result<Point, ArchiveError> {
        let key = Key::point(sequence);
        let point: Point = self.read(&key, None).await?;
        if point.id.sequence != sequence {
            return Err(self.corrupt(&key, format!("it holds point {}", point.id.sequence)));
        }
        Ok(point)
    }

    /// Reads the newest point, if its number is above `known`.
    ///
    /// # Errors
    /// As [`Bucket::read`].
    pub async fn newest_after(&self, known: u64) -> Result<Option<Point>, ArchiveError> {
        match self.points_after(known).await?.pop() {
            Some(sequence) => Ok(Some(self.point(sequence).await?)),
            None => Ok(None),
        }
    }
}

/// Selects among the retained points of an archive.
#[derive(Debug)]
pub struct Selector<'a> {
    bucket: &'a Bucket,
    newest: Point,
    /// The later points, which cannot be read.
    damaged: Vec<Damage>,
    /// The error of one of them that may be intact.
    unreadable: Option<ArchiveError>,
}

impl<'a> Selector<'a> {
    /// Reads the newest point that is not damaged.
    ///
    /// # Errors
    /// If there is none, or the store fails.
    pub async fn new(bucket: &'a Bucket) -> Result<Self, SelectError> {
        let head = bucket.head_after(&Point::default()).await?;
        let head = head.ok_or_else(|| SelectError::Empty { url: bucket.url().to_owned() })?;
        Ok(Self { bucket, newest: head.point, damaged: head.damaged, unreadable: head.unreadable })
    }

    /// Describes the damaged points after [`Selector::newest`], if there are any.
    pub fn damaged_points(&self) -> Option<String> {
        let reason = &self.damaged.first()?.reason;
        let sequence = self.newest.id.sequence;
        Some(format!("the restore points after {sequence} are skipped, because {reason}"))
    }

    /// Checks that `target` can do without the points after [`Selector::newest`]. They may even have
    /// a later backup with the name of a known one.
    ///
    /// # Errors
    /// If one of them may be intact and match `target`, unless that allows to skip it.
    pub fn check_later_points(&self, target: &Target) -> Result<(), SelectError> {
        let Some(error) = &self.unreadable else { return Ok(()) };
        let is_earlier = target.time_ms.is_some_and(|time_ms| time_ms <= self.newest.id.time_ms);
        if is_earlier || target.allows_partial {
            return Ok(());
        }
        Err(SelectError::UnreadablePoint(error.clone()))
    }

    pub fn newest(&self) -> &Point {
        &self.newest
    }

    /// Returns the point for `target`.
    ///
    /// # Errors
    /// If no point matches, or one cannot be read.
    pub async fn select(&self, target: &Target) -> Result<Point, SelectError> {
        self.check_later_points(target)?;
        let point = match (&target.backup, target.time_ms) {
            (Some(_), Some(_)) => return Err(SelectError::BackupAndTime),
            (Some(name), None) => {
                let id = self.newest.backups.get(name);
                let id = id.ok_or_else(|| self.missing_backup(name))?;
                self.bucket.point(id.sequence).await?
            }
            (None, Some(time_ms)) => self.bucket.point(self.last_before(time_ms).await?).await?,
            (None, None) => self.newest.clone(),
        };
        if target.allows_partial {
            return Ok(point);
        }
        let Some(reason) = point.partial_reason.clone() else {
            return Ok(point);
        };
        if let Some(name) = &target.backup {
            return Err(SelectError::PartialBackup { name: name.clone(), reason });
        }
        let complete = point.last_complete.filter(|id| self.newest.retains(id.sequence));
        let complete = complete.ok_or(SelectError::OnlyPartial { reason })?;
        Ok(self.bucket.point(complete.sequence).await?)
    }

    /// Like [`Selector::select`]. By default, it selects the last point before the deletion of `topics`.
    ///
    /// # Errors
    /// As [`Selector::select`], or if the default would omit records of a topic.
    pub async fn select_with(
        &self,
        target: &Target,
        topics: &[&str],
    ) -> Result<Point, SelectError> {
        if target.backup.is_some() || target.time_ms.is_some() {
            return self.select(target).await;
        }
        self.check_later_points(target)?;
        let deletions = topics.iter().map(|name| Ok((self.before_deletion(name)?, *name)));
        let deletions: Vec<_> = deletions.collect::<Result<_, SelectError>>()?;
        let deleted = deletions.iter().filter_map(|(point, name)| Some(((*point)?, *name)));
        let Some((sequence, earlier)) = deleted.min() else { return self.select(target).await };
        let is_later = |(point, name): &&(Option<u64>, &str)| match point {
            Some(point) => *point > sequence,
            None => self.newest.topic_named(name).is_some(),
        };
        if let Some((_, later)) = deletions.iter().find(is_later) {
            let earlier = earlier.to_owned();
            let later = (*later).to_owned();
            return Err(SelectError::DifferentPoints { earlier, later });
        }
        let point = self.bucket.point(sequence).await?;
        if !target.allows_partial {
            return Ok(point);
        }
        Ok(self.last_after(target, &point, topics).await?.unwrap_or(point))
    }

    fn missing_backup(&self, name: &str) -> SelectError {
        if let Some(error) = &self.unreadable {
            return error.clone().into();
        }
        let name = name.to_owned();
        match self.newest.former_backups.get(&name) {
            Some(backup) => SelectError::FormerBackup { name, url: backup.url.clone() },
            None => match self.damaged_points() {
                Some(damage) => SelectError::UnknownBackupWithDamage { name, damage },
                None => SelectError::UnknownBackup(name),
            },
        }
    }

    /// Returns the last complete point of a topic that no longer exists.
    fn before_deletion(&self, name: &str) -> Result<Option<u64>, SelectError> {
        if self.newest.topic_named(name).is_some() {
            return Ok(None);
        }
        let mut deleted = self.newest.deleted_topics.iter().filter(|topic| topic.name == name);
        match (deleted.next(), deleted.next()) {
            (Some(_), Some(_)) => Err(SelectError::SeveralDeletions(name.to_owned())),
            (only, _) => Ok(only.map(|topic| topic.point.sequence)),
        }
    }

    /// Returns how much older `point` is than the time that `target` requests. Later points are then
    /// partial or have expired.
    pub fn shortfall_ms(&self, target: &Target, point: &Point, topics: &[&str]) -> i64 {
        let has_deleted = topics.iter().any(|name| self.newest.topic_named(name).is_none());
        let requested_ms = match target.time_ms {
            None if has_deleted || target.backup.is_some() => return 0,
            time_ms => time_ms.unwrap_or(i64::MAX).min(self.newest.id.time_ms),
        };
        requested_ms - point.id.time_ms
    }

    async fn last_before(&self, time_ms: i64) -> Result<u64, SelectError> {
        let newest = &self.newest;
        let lead_ms = time_ms.saturating_sub(newest.latest_time_ms());
        if lead_ms > MAX_TARGET_LEAD_MS {
            return Err(SelectError::TooLate { minutes: lead_ms / 60_000 });
        }
        let runs = newest.runs_at(time_ms);
        let Some(run) = runs.first().cloned() else {
            let pinned = newest.backups.values().chain(&newest.last_complete);
            let earlier = pinned.filter(|id| id.time_ms <= time_ms).map(|id| id.sequence);
            return earlier.max().ok_or(SelectError::TooEarly);
        };
        // A point's exact time selects it in any run, so that every point can be restored.
        let matches = self.ambiguous_matches(time_ms).await?;
        if let Some(exact) = matches.iter().find(|id| id.time_ms == time_ms) {
            return Ok(exact.sequence);
        }
        Ok(self.search(run, |point| point.id.time_ms <= time_ms).await?)
    }

    /// Returns the points that are not selected for `target`, but also match its time because a clock
    /// was set back. The exact time of one selects it.
    ///
    /// # Errors
    /// If no point matches, or the store fails.
    pub async fn alternatives(&self, target: &Target) -> Result<Vec<PointId>, SelectError> {
        let Some(time_ms) = target.time_ms else { return Ok(Vec::new()) };
        let mut matches = self.ambiguous_matches(time_ms).await?;
        if !matches.is_empty() {
            let selected = self.last_before(time_ms).await?;
            matches.retain(|id| id.sequence != selected);
        }
        Ok(matches)
    }

    /// If several runs contain `time_ms`, returns the match of each, unless that point is damaged.
    async fn ambiguous_matches(&self, time_ms: i64) -> Result<Vec<PointId>, ArchiveError> {
        let runs = self.newest.runs_at(time_ms);
        let mut matches = Vec::new();
        if runs.len() < 2 {
            return Ok(matches);
        }
        for run in runs {
            let sequence = self.search(run, |point| point.id.time_ms <= time_ms).await?;
            match self.bucket.point(sequence).await {
                Err(error) if error.is_damage() => {}
                point => matches.push(point?.id),
            }
        }
        Ok(matches)
    }

    /// Describes the records that `point` lacks, although a later point that matches `target` has them.
    /// Without `topics`, it considers all.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn skipped(
        &self,
        target: &Target,
        point: &Point,
        topics: &[&str],
    ) -> Result<Option<Skipped>, SelectError> {
        match self.last_after(target, point, topics).await {
            Err(SelectError::Archive(error)) if error.is_damage() => Ok(None),
            later => Ok(later?.and_then(|later| Skipped::between(point, &later, topics))),
        }
    }

    /// Returns the last point after `point` that matches `target` and has `topics`, even a partial one.
    async fn last_after(
        &self,
        target: &Target,
        point: &Point,
        topics: &[&str],
    ) -> Result<Option<Point>, SelectError> {
        let mut last = match target.time_ms {
            _ if target.backup.is_some() => return Ok(None),
            Some(time_ms) => self.last_before(time_ms).await?,
            None => self.newest.id.sequence,
        };
        let ids: Vec<_> =
            topics.iter().filter_map(|name| Some(point.topic_named(name)?.0)).collect();
        let has_topics = |later: &Point| ids.iter().all(|id| later.topics.contains_key(id));
        if !has_topics(&self.newest) {
            let first = point.id.sequence.max(self.newest.oldest.sequence).min(last);
            last = self.search(first..=last, has_topics).await?;
        }
        if last <= point.id.sequence {
            return Ok(None);
        }
        Ok(Some(self.bucket.point(last).await?).filter(has_topics))
    }

    /// Returns the last of `points` that `matches`, or else the first. The matching ones must precede
    /// the others. Unreadable ones may match, so the caller gets their error only if they matter.
    async fn search(
        &self,
        points: RangeInclusive<u64>,
        matches: impl Fn(&Point) -> bool,
    ) -> Result<u64, ArchiveError> {
        let (mut low, mut high) = points.into_inner();
        while low < high {
            let middle = high - (high - low) / 2;
            match self.first_readable(middle..=high).await? {
                Some(point) if matches(&point) => low = point.id.sequence,
                Some(point) => high = point.id.sequence - 1,
                None => low = middle,
            }
        }
        Ok(low)
    }

    async fn first_readable(
        &self,
        points: RangeInclusive<u64>,
    ) -> Result<Option<Point>, ArchiveError> {
        for sequence in points.take(MAX_UNREADABLE_POINTS) {
            match self.bucket.point(sequence).await {
                Err(error) if error.is_damage() => {}
                point => return point.map(Some),
            }
        }
        Ok(None)
    }
}
