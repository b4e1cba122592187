//! Finds the missing, corrupt and unreadable objects of restore points.
//!
//! A [`Scrub`] lists the store once, and then walks from each point to its pages and chunks. It reads
//! the objects that the listing lacks, and the others up to a number of bytes. The caller paces it
//! between its steps.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use futures_util::future::try_join_all;
use planted_bugs::planted;
use serde::de::IgnoredAny;

use crate::key::DATA;
use crate::{ArchiveError, Bucket, Damage, Entry, Key, Object, Point, TopicId};

/// The limits on the objects that one step reads concurrently. One object may be larger.
const STEP_OBJECTS: usize = 16;
const STEP_BYTES: u64 = 32 << 20;
/// The approximate size of a partition's entry in a point, or of a chunk's in a page.
const REFERENCE_BYTES: u64 = 256;

/// One pass over some points.
#[derive(Debug)]
pub struct Scrub {
    bucket: Bucket,
    /// The sorted digests of the keys in the store.
    listed: Option<Vec<u64>>,
    seen: HashSet<u64>,
    /// The objects to check, each with a point that names it.
    queue: Vec<(Object, u64)>,
    /// The points that follow, from the end. The order makes each object count for its last point.
    earlier: BTreeSet<u64>,
    /// The bytes of listed objects that may still be read.
    budget: u64,
}

/// The result of one step.
#[derive(Debug, Default)]
pub struct Scrubbed {
    pub bytes: u64,
    pub damage: Vec<Damage>,
}

impl Scrub {
    /// Starts a pass over a committed point, which reads up to `budget` bytes of records.
    pub fn new(bucket: &Bucket, point: &Point, budget: u64) -> Self {
        Self {
            bucket: bucket.clone(),
            listed: None,
            seen: HashSet::new(),
            queue: objects(point).into_iter().map(|it| (it, point.id.sequence)).collect(),
            earlier: BTreeSet::new(),
            budget,
        }
    }

    /// Continues with these points, as far as they are still retained by then.
    #[must_use]
    pub fn with_points(mut self, points: impl IntoIterator<Item = u64>) -> Self {
        self.earlier.extend(points);
        self
    }

    pub fn is_finished(&self) -> bool {
        self.queue.is_empty() && self.earlier.is_empty()
    }

    /// Checks the next few objects. `newest` returns the archive's newest point, which can change
    /// during a request.
    ///
    /// # Errors
    /// If the store fails. The step can be repeated.
    pub async fn step(
        &mut self,
        newest: &(impl Fn() -> Arc<Point> + Sync),
    ) -> Result<Scrubbed, ArchiveError> {
        if self.listed.is_none() {
            let mut listed = self.bucket.list_as(DATA, Key::digest).await?;
            listed.sort_unstable();
            self.listed = Some(listed);
        }
        while self.queue.is_empty()
            && let Some(sequence) = self.earlier.pop_last()
        {
            if newest().retains(sequence) {
                self.queue.push((Object::Point(sequence), sequence));
            }
        }
        let batch = self.next_batch();
        let bytes = batch.iter().map(|(object, _)| object.bytes()).sum();
        let visits: Vec<_> =
            batch.iter().map(|(object, sequence)| self.visit(object, *sequence, newest)).collect();
        let outcomes = match try_join_all(visits).await {
            Ok(outcomes) => outcomes,
            Err(error) => {
                self.budget = self.budget.saturating_add(bytes);
                self.queue.extend(batch);
                return Err(error);
            }
        };
        self.seen.extend(batch.iter().map(|(object, _)| object.key().digest()));
        let mut scrubbed = Scrubbed { bytes, damage: Vec::new() };
        for outcome in outcomes {
            match outcome {
                Outcome::Continue { named, sequence } => {
                    scrubbed.bytes += named.len() as u64 * REFERENCE_BYTES;
                    self.queue.extend(named.into_iter().map(|object| (object, sequence)));
                }
                Outcome::Damaged(damage) => scrubbed.damage.push(*damage),
            }
        }
        Ok(scrubbed)
    }

    async fn visit(
        &self,
        object: &Object,
        sequence: u64,
        newest: &(impl Fn() -> Arc<Point> + Sync),
    ) -> Result<Outcome, ArchiveError> {
        let damage = match object.check(&self.bucket).await? {
            Condition::Intact(named) => return Ok(Outcome::Continue { named, sequence }),
            Condition::Damaged(error) => Damage::new(object.clone(), sequence, &error),
        };
        let newest = newest();
        if let Some(damage) = damage.confirm(&self.bucket, &newest).await? {
            return Ok(Outcome::Damaged(Box::new(damage)));
        }
        // The chunks of an expired page may have moved to another one.
        let named = match *object {
            Object::Page { topic, partition, .. } => pages(&newest, topic, partition).collect(),
            _ => Vec::new(),
        };
        Ok(Outcome::Continue { named, sequence: newest.id.sequence })
    }

    fn next_batch(&mut self) -> Vec<(Object, u64)> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        while batch.len() < STEP_OBJECTS
            && bytes < STEP_BYTES
            && let Some((object, sequence)) = self.queue.pop()
        {
            let key = object.key();
            let id = key.digest();
            if key.is_attached() || self.seen.contains(&id) {
                continue;
            }
            let is_listed = self.listed.as_ref().is_some_and(|it| it.binary_search(&id).is_ok());
            if is_listed && object.bytes() > self.budget {
                continue;
            }
            self.budget = self.budget.saturating_sub(object.bytes());
            bytes += object.bytes();
            batch.push((object, sequence));
        }
        batch
    }
}

enum Outcome {
    /// The pass continues with these objects of point `sequence`.
    Continue {
        named: Vec<Object>,
        sequence: u64,
    },
    Damaged(Box<Damage>),
}

/// The state of one object.
#[derive(Debug)]
pub enum Condition {
    /// Holds the objects that it names.
    Intact(Vec<Object>),
    Damaged(ArchiveError),
}

impl Object {
    /// Reads the object and verifies its checksums.
    ///
    /// # Errors
    /// If the store fails for other objects too, or does not respond.
    pub async fn check(&self, bucket: &Bucket) -> Result<Condition, ArchiveError> {
        match self.read(bucket).await {
            Ok(named) => Ok(Condition::Intact(named)),
            Err(error @ ArchiveError::Store { .. }) => Err(error),
            Err(error @ ArchiveError::Missing { .. }) if !bucket.is_available().await => Err(error),
            Err(error) => Ok(Condition::Damaged(error)),
        }
    }

    pub(crate) async fn read(&self, bucket: &Bucket) -> Result<Vec<Self>, ArchiveError> {
        match *self {
            Self::Point(sequence) => return Ok(objects(&bucket.point(sequence).await?)),
            Self::Page { topic, partition, ref page } => {
                let chunks = page.load(bucket).await?.into_iter();
                return Ok(chunks.map(|chunk| Self::Chunk { topic, partition, chunk }).collect());
            }
            Self::Metadata(ref key) => drop(bucket.read::<IgnoredAny>(key, None).await?),
            Self::Tail(ref tail) => {
                let blocks = tail.index(bucket).await?.into_iter().map(|(_, _, block)| block);
                bucket.verified_content(&tail.key, &blocks.collect::<Vec<_>>()).await?;
            }
            Self::Chunk { ref chunk, .. } => {
                let blocks = chunk.index(bucket).await?.blocks;
                planted!(ChunkContentNotScrubbed, blocks => Vec::new());
                bucket.verified_content(&chunk.key, &blocks).await?;
            }
        }
        Ok(Vec::new())
    }

    /// Returns the size of the object's records.
    pub fn bytes(&self) -> u64 {
        match self {
            Self::Tail(tail) => tail.bytes(),
            Self::Chunk { chunk, .. } => chunk.bytes,
            Self::Point(_) | Self::Metadata(_) | Self::Page { .. } => 0,
        }
    }
}

/// Returns the objects that a point names directly. Their order is random, so that passes which are
/// interrupted or have a budget do not always read the same ones.
pub(crate) fn objects(point: &Point) -> Vec<Object> {
    let mut objects: Vec<_> = point.tails.iter().cloned().map(Object::Tail).collect();
    objects.extend((point.id.sequence > 0).then(|| Object::Metadata(point.metadata.clone())));
    for (&topic, state) in &point.topics {
        for (partition, _) in (0..).zip(&state.partitions) {
            objects.extend(pages(point, topic, partition));
        }
    }
    fastrand::shuffle(&mut objects);
    objects
}

fn pages(point: &Point, topic: TopicId, partition: i32) -> impl Iterator<Item = Object> {
    let pages = point.entry(topic, partition).into_iter().flat_map(Entry::pages);
    pages.cloned().map(move |page| Object::Page { topic, partition, page })
}
