//! The limit on the results of one record, which are in memory until they are sent.

/// A step that emits in chunks uses this fraction of the limit per chunk.
const CHUNKS_PER_LIMIT: usize = 64;

#[derive(Debug, thiserror::Error)]
#[error(
    "the results of this record take more than the {0} bytes that processing.maxResultBytes allows"
)]
pub(crate) struct ResultsTooLarge(usize);

/// Counts the bytes of a record's results.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ResultBudget {
    max_bytes: usize,
    taken_bytes: usize,
}

impl ResultBudget {
    pub(crate) fn new(max_bytes: usize) -> ResultBudget {
        ResultBudget { max_bytes, taken_bytes: 0 }
    }

    /// Charges a result's key and value `bytes`. Fails if the limit is exceeded.
    #[inline]
    pub(crate) fn take(&mut self, bytes: usize) -> Result<(), ResultsTooLarge> {
        self.taken_bytes = self.taken_bytes.saturating_add(size_of::<crate::Output>() + bytes);
        if self.is_exceeded() {
            return Err(ResultsTooLarge(self.max_bytes));
        }
        Ok(())
    }

    pub(crate) fn is_exceeded(self) -> bool {
        self.taken_bytes > self.max_bytes
    }

    /// Whether the results so far should be sent before more are made.
    pub(crate) fn is_chunk_full(self) -> bool {
        self.taken_bytes > self.max_bytes / CHUNKS_PER_LIMIT
    }
}
