//! Gives a claimed file its name: the store copies its piece, or its pieces are put together. Any
//! task may do that, any number of times.

use connect_api::ConnectError;
use futures_util::future::try_join_all;
use object_store::path::Path;
use object_store::{Error, GetOptions, ObjectStoreExt, PutMode, PutPayload};
use object_stores::failure;

use super::bucket::{Bucket, PUBLISHING_BYTES, path};
use super::pieces::piece;
use super::protocol::{PieceLayout, StagedFile};
use super::staging::RetainedBytes;
use super::upload::{PART_BYTES, Upload, hash};

const CONCURRENT_PIECES: usize = 4;

#[derive(PartialEq)]
enum ExistingFile {
    Nothing,
    ThisFile,
    AnotherFile,
}

pub(super) struct Publication<'a> {
    pub(super) bucket: &'a Bucket,
    pub(super) dir: &'a str,
    pub(super) file: &'a StagedFile,
    pub(super) retained: &'a RetainedBytes,
}

impl Publication<'_> {
    /// Returns false if the file is not there, and its pieces are gone.
    pub(super) async fn run(self) -> Result<bool, ConnectError> {
        let StagedFile { stem, extension, hash, bytes, pieces, form, .. } = self.file;
        // Else the name is looked at first: only a single upload can have a condition, and a kept
        // file is a new one.
        let is_direct = self.bucket.settings.is_conditional
            && *bytes <= PART_BYTES as u64
            && pieces.iter().all(|piece| self.retained(piece).is_some());
        for name in [format!("{stem}{extension}"), format!("{stem}.{hash:016x}{extension}")] {
            let path = path(&name)?;
            let mut found =
                if is_direct { ExistingFile::Nothing } else { self.inspect(&path).await? };
            if found == ExistingFile::Nothing {
                found = match (form, pieces.first()) {
                    (PieceLayout::Whole, Some(piece)) => self.copy(piece, &path).await?,
                    _ => self.upload(&path).await?,
                };
            }
            if found != ExistingFile::AnotherFile {
                return Ok(found == ExistingFile::ThisFile);
            }
        }
        // The store drops metadata, and the hash in the second name must do.
        Ok(true)
    }

    async fn inspect(&self, path: &Path) -> Result<ExistingFile, ConnectError> {
        let head =
            self.bucket.store.get_opts(path, GetOptions { head: true, ..Default::default() });
        let (key, hash) = hash(self.file);
        match self.bucket.with_permit(head).await {
            Ok(found) if found.attributes.get(&key).is_some_and(|value| **value == *hash) => {
                Ok(ExistingFile::ThisFile)
            }
            Ok(_) => Ok(ExistingFile::AnotherFile),
            Err(Error::NotFound { .. }) => Ok(ExistingFile::Nothing),
            Err(error) => Err(failure("look for a file", &error)),
        }
    }

    async fn copy(&self, name: &str, path: &Path) -> Result<ExistingFile, ConnectError> {
        let from = piece(self.dir, name)?;
        let copy = async {
            self.bucket.store.copy(&from, path).await?;
            // S3 may answer a copy with 200 and an error, and the client knows only some of these.
            self.bucket.store.head(path).await
        };
        let Err(error) = self.bucket.with_permit(copy).await else {
            return Ok(ExistingFile::ThisFile);
        };
        // Stores differ in their error for a piece that another task has deleted meanwhile.
        match self.bucket.with_permit(self.bucket.store.head(&from)).await {
            Err(Error::NotFound { .. }) => self.inspect(path).await,
            _ => Err(failure("copy a file to its name", &error)),
        }
    }

    async fn upload(&self, path: &Path) -> Result<ExistingFile, ConnectError> {
        let memory = self.file.bytes.min(PUBLISHING_BYTES as u64 / 2) as u32;
        let _permit = self.bucket.publishing.acquire_many(memory).await;
        let mode =
            if self.bucket.settings.is_conditional { PutMode::Create } else { PutMode::Overwrite };
        let mut upload = Upload::new(self.bucket, path, self.file, mode);
        let result = self.assemble(path, &mut upload).await;
        upload.abort_rest().await;
        result
    }

    async fn assemble(
        &self,
        path: &Path,
        upload: &mut Upload<'_>,
    ) -> Result<ExistingFile, ConnectError> {
        let write_error = |error: Error| failure("write a file", &error);
        for pieces in self.file.pieces.chunks(CONCURRENT_PIECES) {
            let reads: Vec<_> = pieces.iter().map(|piece| self.read(piece)).collect();
            for piece in try_join_all(reads).await? {
                // Another task may have published the file, and deleted the pieces.
                let Some(piece) = piece else { return self.inspect(path).await };
                upload.add(piece).await.map_err(write_error)?;
            }
        }
        match upload.finish().await {
            Ok(()) => Ok(ExistingFile::ThisFile),
            Err(error @ (Error::AlreadyExists { .. } | Error::Precondition { .. })) => {
                match self.inspect(path).await? {
                    ExistingFile::Nothing => Err(write_error(error)),
                    found => Ok(found),
                }
            }
            Err(error) => Err(write_error(error)),
        }
    }

    /// Where the file begins in a piece that it shares.
    fn start(&self) -> Option<u64> {
        if let PieceLayout::Shared(start) = self.file.form { Some(start) } else { None }
    }

    fn retained(&self, piece: &str) -> Option<&PutPayload> {
        self.retained.get(&(piece.to_owned(), self.start().unwrap_or(0)))
    }

    async fn read(&self, piece: &str) -> Result<Option<PutPayload>, ConnectError> {
        if let Some(bytes) = self.retained(piece) {
            return Ok(Some(bytes.clone()));
        }
        let range = self.start().map(|start| start..start.saturating_add(self.file.bytes));
        Ok(self.bucket.read_piece(self.dir, piece, range).await?.map(PutPayload::from))
    }
}
