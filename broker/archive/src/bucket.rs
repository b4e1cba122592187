//! Typed, verified access to an archive's objects.

use std::ops::Range;
use std::sync::{Arc, mpsc};

use archive_api::store::{Store, StoreError};
use bytes::Bytes;
use planted_bugs::planted;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::encoding::{DecodeError, checksum, decode, encode};
use crate::key::POINTS;
use crate::{ArchiveError, Block, Key, Kind, Point};

/// An object is inaccessible if this many reads fail while the store serves another object.
const READ_ATTEMPTS: usize = 3;

/// One archive in a store. Clones share the store.
#[derive(Debug, Clone)]
pub struct Bucket {
    url: Arc<str>,
    store: Arc<dyn Store>,
    /// The archive that holds the attached objects.
    source: Option<Arc<Bucket>>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Owner {
    pub(crate) archive_id: String,
    pub(crate) cluster_id: String,
}

impl Bucket {
    pub fn new(url: &str, store: Arc<dyn Store>) -> Self {
        Self { url: url.trim_end_matches('/').into(), store, source: None }
    }

    /// Reads attached objects from `source`, which is never written.
    #[must_use]
    pub fn with_source(self, source: Option<Self>) -> Self {
        Self { source: source.map(Arc::new), ..self }
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    /// Claims an empty archive, or confirms an earlier claim. Also runs [`Bucket::probe`].
    ///
    /// # Errors
    /// If the archive has another owner, or the store is unsuitable.
    pub async fn claim(&self, archive_id: &str, cluster_id: &str) -> Result<(), ArchiveError> {
        let owner = Owner { archive_id: archive_id.to_owned(), cluster_id: cluster_id.to_owned() };
        match self.check_owner(archive_id).await {
            Err(ArchiveError::Missing { .. }) => {
                self.create(&Key::owner(), encode(&owner)).await?;
                self.check_owner(archive_id).await?;
            }
            checked => checked?,
        }
        self.probe().await
    }

    /// Tests that the store permits writes and supports conditional ones, by creating the owner object
    /// again. This leaves nothing to delete, which a retention lock would prevent.
    ///
    /// # Errors
    /// If it does not.
    pub async fn probe(&self) -> Result<(), ArchiveError> {
        let key = Key::owner();
        match self.store.create(key.path(), encode(&self.owner().await?.0)).await {
            Err(StoreError::AlreadyExists) => Ok(()),
            Ok(()) => Err(ArchiveError::NoConditionalWrites { url: self.url.to_string() }),
            Err(error) => Err(self.failed("write", &key, error)),
        }
    }

    /// Checks that the archive has this id, and replaces a damaged owner object.
    ///
    /// # Errors
    /// If it has another owner or none.
    pub async fn check_owner(&self, archive_id: &str) -> Result<(), ArchiveError> {
        let (owner, is_damaged) = self.owner().await?;
        planted!(ArchiveOwnerIgnored, return Ok(()));
        if owner.archive_id != archive_id {
            let url = self.url.to_string();
            return Err(ArchiveError::OtherOwner { url, cluster_id: owner.cluster_id });
        }
        if is_damaged {
            // A lock may reject the write. The points then continue to identify the archive.
            self.put(&Key::owner(), vec![encode(&owner)]).await.ok();
        }
        Ok(())
    }

    /// Returns the owner, and whether its object is damaged. It is the oldest object, so lifecycle rules
    /// move or delete it first. The points have the same ids.
    pub(crate) async fn owner(&self) -> Result<(Owner, bool), ArchiveError> {
        match self.read(&Key::owner(), None).await {
            Err(error) if error.is_damage() => {
                let head = self.head_after(&Point::default()).await?.ok_or(error)?;
                let Point { archive_id, cluster_id, .. } = head.point;
                Ok((Owner { archive_id, cluster_id }, true))
            }
            owner => Ok((owner?, false)),
        }
    }

    /// Returns whether the store serves the owner object. Otherwise, the failure of another read says
    /// nothing about its object: the store is down, or its volume is not mounted.
    pub async fn is_available(&self) -> bool {
        matches!(self.store.get(Key::owner().path(), None).await, Ok(_) | Err(StoreError::Cold))
    }

    /// Commits the next point.
    ///
    /// # Errors
    /// [`ArchiveError::Superseded`] if it is not the next one. After any error, the point may exist.
    pub async fn commit(&self, point: &Point) -> Result<(), ArchiveError> {
        let sequence = point.id.sequence;
        let key = Key::point(point.id.sequence);
        planted!(PointOverwritten, return self.put(&key, vec![encode(point)]).await);
        // The number may be free only because its point has expired.
        if self.create(&key, encode(point)).await? && self.points_after(sequence).await?.is_empty()
        {
            return Ok(());
        }
        Err(ArchiveError::Superseded { sequence })
    }

    /// Returns the numbers of the points after `sequence`, in ascending order.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn points_after(&self, sequence: u64) -> Result<Vec<u64>, ArchiveError> {
        let after = if sequence == 0 { Key::default() } else { Key::point(sequence) };
        let keys = self.list(POINTS, after.path()).await?;
        let mut sequences: Vec<u64> = keys.iter().filter_map(Key::sequence).collect();
        sequences.sort_unstable();
        Ok(sequences)
    }

    /// Returns whether point `sequence` or a later one exists. The newest point is never deleted, so
    /// otherwise the archive has disappeared.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn has_reached(&self, sequence: u64) -> Result<bool, ArchiveError> {
        Ok(!self.points_after(sequence.saturating_sub(1)).await?.is_empty())
    }

    /// Writes `value` as a new object for point `sequence`.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn write(
        &self,
        sequence: u64,
        kind: Kind,
        value: &(impl Serialize + Sync),
    ) -> Result<Key, ArchiveError> {
        let key = Key::unique(sequence, kind);
        self.put(&key, vec![encode(value)]).await?;
        Ok(key)
    }

    /// Reads an object that [`Bucket::write`] wrote, or an encoded range of one.
    ///
    /// # Errors
    /// If the store fails, or the object is missing or corrupt.
    pub async fn read<T: DeserializeOwned>(
        &self,
        key: &Key,
        range: Option<Range<u64>>,
    ) -> Result<T, ArchiveError> {
        self.decode(key, &self.get(key, range).await?)
    }

    pub(crate) fn decode<T: DeserializeOwned>(
        &self,
        key: &Key,
        bytes: &[u8],
    ) -> Result<T, ArchiveError> {
        decode(bytes).map_err(|error| match error {
            DecodeError::Version(version) => {
                ArchiveError::Version { object: self.name(key), version }
            }
            error => self.corrupt(key, error),
        })
    }

    /// Reads the batches of a block.
    ///
    /// # Errors
    /// As [`Bucket::read`].
    pub async fn block(&self, key: &Key, block: &Block) -> Result<Bytes, ArchiveError> {
        let bytes = self.get(key, Some(block.range())).await?;
        self.check_block(key, block, &bytes)?;
        Ok(bytes)
    }

    pub(crate) fn check_block(
        &self,
        key: &Key,
        block: &Block,
        bytes: &[u8],
    ) -> Result<(), ArchiveError> {
        if bytes.len() as u64 == block.bytes && checksum(bytes) == block.crc {
            return Ok(());
        }
        let reason =
            format!("the checksum of offsets {} to {} differs", block.start, block.end - 1);
        Err(self.corrupt(key, reason))
    }

    /// Uploads a chunk or a tail.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn put(&self, key: &Key, parts: Vec<Bytes>) -> Result<(), ArchiveError> {
        match self.store.put(key.path(), parts.clone()).await {
            Err(StoreError::AlreadyExists) if self.has_content(key, &parts.concat()).await? => {
                Ok(())
            }
            written => written.map_err(|error| self.failed("write", key, error)),
        }
    }

    pub(crate) async fn get(
        &self,
        key: &Key,
        range: Option<Range<u64>>,
    ) -> Result<Bytes, ArchiveError> {
        let holder = self.holder(key);
        let holder = holder.ok_or_else(|| ArchiveError::NoSource { object: key.to_string() })?;
        let mut attempts = 0;
        loop {
            attempts += 1;
            let error = match holder.store.get(key.path(), range.clone()).await {
                Ok(content) => return Ok(content),
                Err(error) => error,
            };
            let object = self.name(key);
            match error {
                StoreError::NotFound => return Err(ArchiveError::Missing { object }),
                StoreError::Cold => return Err(ArchiveError::Cold { object }),
                StoreError::Failed(reason) if holder.is_available().await => {
                    if attempts == READ_ATTEMPTS {
                        return Err(ArchiveError::Inaccessible { object, reason });
                    }
                }
                error => return Err(self.failed("read", key, error)),
            }
        }
    }

    /// Returns whether the object now has `content`, as opposed to that of another writer.
    pub(crate) async fn create(&self, key: &Key, content: Bytes) -> Result<bool, ArchiveError> {
        match self.store.create(key.path(), content.clone()).await {
            Ok(()) => Ok(true),
            Err(StoreError::AlreadyExists) => self.has_content(key, &content).await,
            Err(error) => Err(self.failed("write", key, error)),
        }
    }

    /// Recognizes the caller's own object. A store can apply a write and still report a failure, and
    /// then rejects the client's retry.
    async fn has_content(&self, key: &Key, content: &[u8]) -> Result<bool, ArchiveError> {
        match self.get(key, None).await {
            Err(error) if error.is_damage() => Ok(false),
            stored => Ok(stored? == content),
        }
    }

    pub(crate) async fn list(
        &self,
        directory: &str,
        after: &str,
    ) -> Result<Vec<Key>, ArchiveError> {
        self.scan(directory, after, |_| true).await
    }

    /// Lists only the keys that satisfy `filter`.
    pub(crate) async fn scan(
        &self,
        directory: &str,
        after: &str,
        filter: impl Fn(&Key) -> bool + Send + Sync + 'static,
    ) -> Result<Vec<Key>, ArchiveError> {
        let filter = Arc::new(move |key: &str| filter(&Key::listed(key.to_owned())));
        match self.store.scan(directory, after, filter).await {
            Ok(keys) => Ok(keys.into_iter().map(Key::listed).collect()),
            Err(error) => Err(self.failed("list", &Key::listed(format!("{directory}/")), error)),
        }
    }

    /// Maps the keys in `directory` as they arrive, so that only the results use memory.
    pub(crate) async fn list_as<T: Send + 'static>(
        &self,
        directory: &str,
        map: fn(&Key) -> T,
    ) -> Result<Vec<T>, ArchiveError> {
        let (sender, receiver) = mpsc::channel();
        let record = move |key: &Key| {
            sender.send(map(key)).ok();
            false
        };
        self.scan(directory, "", record).await?;
        Ok(receiver.try_iter().collect())
    }

    pub(crate) async fn delete(&self, key: &Key) -> Result<(), ArchiveError> {
        self.store.delete(key.path()).await.map_err(|error| self.failed("delete", key, error))
    }

    /// Returns the error for an object whose content is invalid.
    pub fn corrupt(&self, key: &Key, reason: impl ToString) -> ArchiveError {
        ArchiveError::Corrupt { object: self.name(key), reason: reason.to_string() }
    }

    fn failed(&self, action: &'static str, key: &Key, reason: StoreError) -> ArchiveError {
        ArchiveError::Store { action, object: self.name(key), reason }
    }

    fn holder(&self, key: &Key) -> Option<&Self> {
        if key.is_attached() { self.source.as_deref() } else { Some(self) }
    }

    fn name(&self, key: &Key) -> String {
        format!("{}/{}", self.holder(key).unwrap_or(self).url, key.path())
    }
}
