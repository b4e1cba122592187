//! Copies an archive into another store, point by point.
//!
//! The destination is an ordinary archive with its own id. Its points have the numbers, tokens and
//! objects of the source's. The first one is the source's newest, together with the points that it pins.
//!
//! # Guarantees
//! - The source is only read.
//! - Every object is verified before it is written, and a point is written after its objects.
//! - A point is copied only if it continues the history of the destination's newest one.
//! - The destination retains the points that the source does, as far as it has them. No clock is read.
//! - A mirror can stop at any time. Another one skips the objects that are already there.
//!
//! # Caveats
//! - If the source has lost or expired a point before its copy, the destination has a gap.
//! - A backup that the source lists as damaged is omitted, unless it was copied before.

mod adapt;
mod objects;

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use archive_api::PointId;
use futures_util::lock::Mutex;
use planted_bugs::planted;

use self::objects::{Copier, Present};
use crate::encoding::encode;
use crate::key::DATA;
use crate::scrub::objects;
use crate::{ArchiveError, Bucket, Condition, Head, Key, Object, Point, SweepError, TopicId};

/// The reason that a [`Mirror`] cannot continue.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MirrorError {
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error("{url} has no restore point")]
    Empty { url: String },
    #[error("{source_url} and {url} are the same archive")]
    SameArchive { source_url: String, url: String },
    #[error("{url} is the archive of a standby; copy to another location")]
    UsedByStandby { url: String },
    #[error("{source_url} ends at restore point {sequence}, and {url} already has later ones")]
    SourceBehind { source_url: String, url: String, sequence: u64 },
    #[error(
        "{source_url} has another history than {url}, whose restore point {sequence} it does not \
         continue. Correct the source, or copy it to an empty location. Keep {url} as long as you need \
         the records that only it has"
    )]
    OtherHistory { source_url: String, url: String, sequence: u64 },
}

impl MirrorError {
    /// Returns whether the error can end without an administrator.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Archive(error) => error.is_transient(),
            Self::Empty { .. } | Self::SourceBehind { .. } => true,
            Self::SameArchive { .. } | Self::UsedByStandby { .. } | Self::OtherHistory { .. } => {
                false
            }
        }
    }
}

/// Copies the points of one archive to another.
#[derive(Debug)]
pub struct Mirror {
    copier: Copier,
    archive_id: String,
    /// The end of the destination.
    head: Option<Head>,
    /// The numbers of the destination's points.
    held: BTreeSet<u64>,
    /// Whether the destination may have changed since it was read.
    is_outdated: bool,
    /// The newest readable point of the source, while the destination is behind it.
    source_head: Option<Point>,
    /// Whether the destination's newest point is known to be one of the source.
    is_confirmed: bool,
    followed: Option<PointId>,
    /// Keeps a sweep from deleting old objects that no committed point names yet.
    sweeps: Arc<Mutex<()>>,
}

impl Mirror {
    /// Reads the destination, which must have the id `archive_id`. Without one, this accepts any copy,
    /// and claims an empty location.
    ///
    /// # Errors
    /// If the destination belongs to a cluster that writes its own points, or a store fails.
    pub async fn open(
        source: Bucket,
        destination: Bucket,
        archive_id: Option<&str>,
    ) -> Result<Self, MirrorError> {
        let archive_id = match archive_id {
            Some(archive_id) => archive_id.to_owned(),
            None => claim_for_copy(&source, &destination).await?,
        };
        let mut mirror = Self {
            copier: Copier::new(source, destination),
            archive_id,
            head: None,
            held: BTreeSet::new(),
            is_outdated: true,
            source_head: None,
            is_confirmed: false,
            followed: None,
            sweeps: Arc::default(),
        };
        mirror.read_destination().await?;
        Ok(mirror)
    }

    /// Returns the destination's newest point.
    pub fn newest(&self) -> Option<&Point> {
        self.head.as_ref().map(|head| &head.point)
    }

    /// Returns the size of the objects that this mirror has written.
    pub fn copied_bytes(&self) -> u64 {
        self.copier.copied_bytes()
    }

    /// Sets [`Point::followed`] for the next points.
    pub fn set_followed(&mut self, point: Option<PointId>) {
        self.followed = point;
    }

    /// Copies the next point. Returns `None` if a new look at the source finds none.
    ///
    /// # Errors
    /// [`MirrorError`]. The call can be repeated.
    pub async fn advance(&mut self) -> Result<Option<PointId>, MirrorError> {
        if self.is_outdated {
            self.read_destination().await?;
        }
        let source_head = match self.source_head.take() {
            Some(point) => point,
            None => match self.read_source().await? {
                Some(point) => point,
                None => return Ok(None),
            },
        };
        let next = self.head.as_ref().map_or(0, |head| head.sequence() + 1);
        let earlier = source_head.oldest.sequence..source_head.id.sequence;
        for sequence in attempts(next).take_while(|sequence| earlier.contains(sequence)) {
            match self.copy_next(sequence, &source_head).await {
                // A later point does not need an object that the source has replaced.
                Err(MirrorError::Archive(error)) if error.is_loss() => {}
                Err(error) => return Err(error),
                Ok(copied) => {
                    self.source_head = Some(source_head);
                    return Ok(Some(copied));
                }
            }
        }
        self.copy(&source_head, &source_head).await.map(Some)
    }

    /// Deletes the objects that the destination no longer retains, and returns their number. The future
    /// can run while the mirror advances. It does nothing while an earlier one exists.
    ///
    /// # Errors
    /// As [`sweep`](crate::sweep).
    pub fn sweep(&self) -> impl Future<Output = Result<usize, SweepError>> + Send + use<> {
        let guard = if self.is_outdated { None } else { self.sweeps.try_lock_owned() };
        let newest = self.newest().cloned();
        let bucket = self.copier.destination.clone();
        async move {
            match (&guard, newest) {
                (Some(_), Some(newest)) => crate::sweep(&bucket, &newest).await,
                _ => Ok(0),
            }
        }
    }

    /// Copies an object again if it is damaged in the destination.
    ///
    /// # Errors
    /// If the source has no intact copy either, or a store fails.
    pub async fn repair(&self, object: &Object) -> Result<(), ArchiveError> {
        let Copier { source, destination, .. } = &self.copier;
        if let Condition::Intact(_) = object.check(destination).await? {
            return Ok(());
        }
        let Object::Point(sequence) = *object else { return self.copier.copy(object).await };
        // Any other point may be a gap.
        let Some(newest) = self.newest().filter(|it| adapt::named_points(it).contains(&sequence))
        else {
            return Ok(());
        };
        let point = source.point(sequence).await?;
        let mut named = newest.backups.values().chain(&newest.last_complete);
        let is_other = named.any(|id| id.sequence == sequence && *id != point.id);
        if is_other || !newest.descends_from(&point) {
            // The source has another history. This returns the error that names the damage.
            return destination.point(sequence).await.map(drop);
        }
        let point = adapt::for_archive(point, &self.archive_id);
        destination.put(&Key::point(sequence), vec![encode(&point)]).await
    }

    /// Like [`Mirror::repair`], for the objects that may have `offset` of a partition at a point.
    ///
    /// # Errors
    /// As [`Mirror::repair`].
    pub async fn repair_records(
        &self,
        sequence: u64,
        (topic, partition): (TopicId, i32),
        offset: i64,
    ) -> Result<(), ArchiveError> {
        let point = self.copier.destination.point(sequence).await?;
        let Some(entry) = point.entry(topic, partition) else { return Ok(()) };
        if let Some(page) = entry.chunks.pages_from(offset).first() {
            self.repair(&Object::Page { topic, partition, page: page.clone() }).await?;
            if let Some(chunk) = entry.chunks.chunk_at(&self.copier.destination, offset).await? {
                self.repair(&Object::Chunk { topic, partition, chunk }).await?;
            }
        } else if let Some(span) = entry.tail {
            for tail in &point.tails {
                if tail.key.sequence().is_some_and(|it| (span.since..=span.until).contains(&it)) {
                    self.repair(&Object::Tail(tail.clone())).await?;
                }
            }
        }
        Ok(())
    }

    async fn read_destination(&mut self) -> Result<(), ArchiveError> {
        let destination = &self.copier.destination;
        destination.check_owner(&self.archive_id).await?;
        let head = destination.head_after(&Point::default()).await?;
        if let Some(error) = head.as_ref().and_then(|head| head.unreadable.clone()) {
            return Err(error);
        }
        self.held = destination.points_after(0).await?.into_iter().collect();
        self.head = head;
        self.source_head = None;
        self.is_confirmed = false;
        self.is_outdated = false;
        Ok(())
    }

    /// Returns the source's newest point, unless the destination has it.
    async fn read_source(&mut self) -> Result<Option<Point>, MirrorError> {
        let source = &self.copier.source;
        let source_url = source.url().to_owned();
        let url = self.copier.destination.url().to_owned();
        let sequence = self.head.as_ref().map_or(0, Head::sequence);
        if self.is_confirmed && source.points_after(sequence - 1).await? == [sequence] {
            return Ok(None);
        }
        let Some(head) = source.head_near(sequence).await? else {
            return Err(MirrorError::Empty { url: source_url });
        };
        let Head { point, damaged, .. } = head;
        if point.archive_id == self.archive_id {
            return Err(MirrorError::SameArchive { source_url, url });
        }
        let Some(newest) = self.newest() else { return Ok(Some(point)) };
        if point.id.sequence > sequence {
            return Ok(Some(point));
        }
        if let Some(damage) = damaged.first().filter(|damage| damage.last_point > sequence) {
            // This returns the error that names it, unless it has recovered.
            return Ok(Some(source.point(damage.last_point).await?));
        }
        if point.id.sequence > newest.id.sequence {
            // The destination's copy is damaged, and the next point replaces it.
            self.is_outdated = true;
            self.copier.destination.point(point.id.sequence).await?;
            return Ok(None);
        }
        let is_same = point.id == newest.id && point.token == newest.token;
        if is_same && newest.descends_from(&point) {
            self.is_confirmed = true;
            return Ok(None);
        }
        if point.id.sequence < newest.id.sequence && newest.descends_from(&point) {
            return Err(MirrorError::SourceBehind { source_url, url, sequence: point.id.sequence });
        }
        Err(self.other_history(newest))
    }

    async fn copy_next(&mut self, next: u64, source_head: &Point) -> Result<PointId, MirrorError> {
        let point = self.copier.source.point(next).await?;
        self.copy(&point, source_head).await
    }

    async fn copy(&mut self, point: &Point, source_head: &Point) -> Result<PointId, MirrorError> {
        self.check_history(point, source_head).await?;
        let previous = self.head.as_ref().map(|head| &head.point);
        let plan = adapt::plan(point, Some(source_head), previous, &self.held);
        let mut copy = adapt::for_archive(plan.point, &self.archive_id);
        copy.followed = self.followed;

        let known: HashSet<Key> =
            previous.into_iter().flat_map(objects).map(|object| object.key()).collect();
        let sequence = point.id.sequence;
        let is_new = |key: &Key| key.is_attached() || key.sequence() == Some(sequence);
        let is_regular = previous.is_some_and(|previous| previous.id.sequence + 1 == sequence)
            && plan.missing.is_empty()
            && objects(point).iter().map(Object::key).all(|it| is_new(&it) || known.contains(&it));
        let sweeps = Arc::clone(&self.sweeps);
        let _paused_sweeps = if is_regular { None } else { Some(sweeps.lock().await) };
        let destination = &self.copier.destination;
        let mut present = if is_regular {
            Present::Before(sequence)
        } else {
            let listed = destination.list_as(DATA, Key::digest).await?;
            Present::Listed { keys: listed.into_iter().collect(), complete: known }
        };
        for &pinned in &plan.missing {
            let mut pinned = self.copier.source.point(pinned).await?;
            self.copier.copy_point(&pinned, &mut present).await?;
            if previous.is_none_or(|previous| previous.id.sequence < pinned.id.sequence) {
                // It is the newest point if the mirror stops here.
                pinned = adapt::plan(&pinned, None, previous, &self.held).point;
                self.is_outdated = true;
            }
            let pinned = adapt::for_archive(pinned, &self.archive_id);
            destination.create(&Key::point(pinned.id.sequence), encode(&pinned)).await?;
        }
        planted!(PointMirroredBeforeObjects, destination.commit(&copy).await?);
        self.copier.copy_point(point, &mut present).await?;

        self.is_outdated = true;
        // The objects may have gone into a mount point without its volume.
        destination.check_owner(&self.archive_id).await?;
        destination.commit(&copy).await?;
        self.is_outdated = false;
        self.is_confirmed = true;
        self.held.extend(plan.missing.into_iter().chain([sequence]));
        let pinned = copy.pinned();
        self.held.retain(|held| *held >= copy.oldest.sequence || pinned.contains(held));
        self.head = Some(Head { point: copy, damaged: Vec::new(), unreadable: None });
        Ok(point.id)
    }

    /// Checks that `point` continues the destination's newest point.
    async fn check_history(&self, point: &Point, source_head: &Point) -> Result<(), MirrorError> {
        planted!(OtherHistoryMirrored, return Ok(()));
        let Some(newest) = self.newest() else { return Ok(()) };
        if !point.descends_from(newest) {
            return Err(self.other_history(newest));
        }
        // A writer takes a number again if its store has lost the point.
        let is_successor = point.parent.is_some() && point.parent == newest.token;
        if is_successor || !source_head.retains(newest.id.sequence) {
            return Ok(());
        }
        match self.copier.source.point(newest.id.sequence).await {
            Ok(same) if same.id == newest.id && same.token == newest.token => Ok(()),
            Ok(_) => Err(self.other_history(newest)),
            Err(error) if error.is_loss() => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    fn other_history(&self, newest: &Point) -> MirrorError {
        MirrorError::OtherHistory {
            source_url: self.copier.source.url().to_owned(),
            url: self.copier.destination.url().to_owned(),
            sequence: newest.id.sequence,
        }
    }
}

/// Returns the points to try while they are lost at the source, starting with `next`. A read can fail
/// once in transit. Each attempt may list all objects, so the steps grow.
fn attempts(next: u64) -> impl Iterator<Item = u64> {
    let steps = (0..u32::BITS).map(|exponent| 1 << exponent);
    [0, 0].into_iter().chain(steps).map(move |step: u64| next + step)
}

/// Returns the id of a destination that no cluster owns.
async fn claim_for_copy(source: &Bucket, destination: &Bucket) -> Result<String, MirrorError> {
    let source_url = source.url().to_owned();
    let owner = match source.owner().await {
        Err(ArchiveError::Missing { .. }) => return Err(MirrorError::Empty { url: source_url }),
        owner => owner?.0,
    };
    if destination.check_owner(&owner.archive_id).await.is_ok() {
        return Err(MirrorError::SameArchive { source_url, url: destination.url().to_owned() });
    }
    // A second mirror would sweep the objects that the standby has copied and not yet committed.
    if destination.head_near(0).await?.is_some_and(|head| head.point.followed.is_some()) {
        return Err(MirrorError::UsedByStandby { url: destination.url().to_owned() });
    }
    let new_id = || format!("{:032x}", fastrand::u128(..));
    let archive_id = destination.reusable_id().await?.unwrap_or_else(new_id);
    destination.claim(&archive_id, &owner.cluster_id).await?;
    Ok(archive_id)
}

impl Bucket {
    /// Deletes a point that a mirror has written, and that no other point names.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn delete_copy(&self, point: &Point) -> Result<(), ArchiveError> {
        self.delete(&Key::point(point.id.sequence)).await
    }

    /// Returns the archive's id if a new mirror may continue it, because no primary writes to it.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn reusable_id(&self) -> Result<Option<String>, ArchiveError> {
        let owner = match self.owner().await {
            Err(ArchiveError::Missing { .. }) => return Ok(None),
            owner => owner?.0,
        };
        let head = self.head_after(&Point::default()).await?;
        let is_copy = |head: Head| head.point.is_mirrored() || head.point.is_final;
        Ok(head.is_none_or(is_copy).then_some(owner.archive_id))
    }
}
