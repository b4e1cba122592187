//! Copies the objects of a point, and verifies each one.

use std::collections::HashSet;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use futures_util::future::try_join_all;
use planted_bugs::planted;
use serde::de::IgnoredAny;

use crate::scrub::objects;
use crate::{ArchiveError, Bucket, Key, Object, Point};

/// The limits on the objects that are copied concurrently. The last one may exceed the size.
const CONCURRENT_OBJECTS: usize = 32;
const CONCURRENT_BYTES: u64 = 96 << 20;

/// The objects that the destination has.
pub(super) enum Present {
    /// All that precede this point.
    Before(u64),
    Listed {
        /// The digests of their keys.
        keys: HashSet<u64>,
        /// Those that it has together with the objects that they name.
        complete: HashSet<Key>,
    },
}

impl Present {
    fn has(&self, key: &Key) -> bool {
        match self {
            Self::Before(sequence) => key.sequence() < Some(*sequence),
            Self::Listed { keys, .. } => keys.contains(&key.digest()),
        }
    }

    fn has_with_named(&self, object: &Object) -> bool {
        let key = object.key();
        match (self, object) {
            (Self::Listed { complete, .. }, Object::Page { .. }) => complete.contains(&key),
            _ => self.has(&key),
        }
    }

    fn add(&mut self, key: &Key) {
        if let Self::Listed { keys, .. } = self {
            keys.insert(key.digest());
        }
    }
}

#[derive(Debug)]
pub(super) struct Copier {
    pub(super) source: Bucket,
    pub(super) destination: Bucket,
    copied_bytes: AtomicU64,
}

impl Copier {
    pub(super) fn new(source: Bucket, destination: Bucket) -> Self {
        Self { source, destination, copied_bytes: AtomicU64::new(0) }
    }

    pub(super) fn copied_bytes(&self) -> u64 {
        self.copied_bytes.load(Ordering::Relaxed)
    }

    /// Copies the objects of `point` that are not `present`. Attached ones are in a third archive.
    pub(super) async fn copy_point(
        &self,
        point: &Point,
        present: &mut Present,
    ) -> Result<(), ArchiveError> {
        let mut queue = objects(point);
        while !queue.is_empty() {
            let mut batch = Vec::new();
            let mut bytes = 0;
            while batch.len() < CONCURRENT_OBJECTS
                && bytes < CONCURRENT_BYTES
                && let Some(object) = queue.pop()
            {
                if !object.key().is_attached() && !present.has_with_named(&object) {
                    bytes += object.bytes();
                    batch.push(object);
                }
            }
            let visits: Vec<_> = batch.iter().map(|object| self.visit(object, present)).collect();
            queue.extend(try_join_all(visits).await?.into_iter().flatten());
            batch.iter().for_each(|object| present.add(&object.key()));
        }
        Ok(())
    }

    /// Copies an object if necessary, and returns those that it names.
    async fn visit(&self, object: &Object, present: &Present) -> Result<Vec<Object>, ArchiveError> {
        let named = match object {
            Object::Page { .. } => object.read(&self.source).await?,
            _ => Vec::new(),
        };
        if !present.has(&object.key()) {
            self.copy(object).await?;
        }
        Ok(named)
    }

    pub(super) async fn copy(&self, object: &Object) -> Result<(), ArchiveError> {
        let content = self.read_verified(object).await?;
        let bytes = content.len() as u64;
        self.destination.put(&object.key(), vec![content]).await?;
        self.copied_bytes.fetch_add(bytes, Ordering::Relaxed);
        Ok(())
    }

    async fn read_verified(&self, object: &Object) -> Result<Bytes, ArchiveError> {
        let source = &self.source;
        let key = object.key();
        planted!(MirroredObjectNotVerified, return source.get(&key, None).await);
        let (blocks, encoded, trailing_bytes) = match object {
            Object::Chunk { chunk, .. } => {
                (chunk.index(source).await?.blocks, Some(chunk.index_range()), chunk.producer_bytes)
            }
            Object::Tail(tail) => {
                let blocks = tail.index(source).await?.into_iter().map(|(_, _, block)| block);
                (blocks.collect(), Some(tail.index_range()), 0)
            }
            Object::Point(_) | Object::Metadata(_) | Object::Page { .. } => (Vec::new(), None, 0),
        };
        let content = source.verified_content(&key, &blocks).await?;
        let encoded = encoded.unwrap_or(0..content.len() as u64);
        // A repair keeps a chunk's batches and index, but may know other producers.
        let is_truncated = trailing_bytes > 0 && content.len() as u64 <= encoded.end;
        match content.get(encoded.start as usize..encoded.end as usize) {
            Some(bytes) if !is_truncated => source.decode::<IgnoredAny>(&key, bytes)?,
            _ => return Err(source.corrupt(&key, "it is truncated")),
        };
        Ok(content)
    }
}
