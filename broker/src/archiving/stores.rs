//! The node's buckets. Every request has a deadline and is counted.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use archive::Bucket;
use archive_api::Source;
use archive_api::store::{Store, StoreError, StoreResult, StoreSettings};
use bytes::Bytes;

use crate::config::{Configs, PropertiesError};
use crate::platform;

/// A complete listing is many requests, and gets this multiple of the timeout.
const LISTING_TIMEOUTS: u32 = 16;

/// The configured archives.
#[derive(Debug)]
pub(crate) struct Stores {
    pub(super) own: Option<Bucket>,
    pub(super) recovery: Option<Bucket>,
    pub(super) counters: Arc<StoreCounters>,
}

#[derive(Debug, Default)]
pub(super) struct StoreCounters {
    write: Counters,
    read: Counters,
    list: Counters,
    delete: Counters,
}

#[derive(Debug, Default)]
pub(super) struct Counters {
    pub(super) requests: AtomicU64,
    pub(super) errors: AtomicU64,
    pub(super) bytes: AtomicU64,
}

impl Stores {
    /// Opens the configured stores without sending a request. Returns `None` if there are none.
    ///
    /// # Errors
    /// If a URL or an option is invalid.
    pub(crate) fn open(configs: &Configs) -> Result<Option<Self>, PropertiesError> {
        let counters = Arc::<StoreCounters>::default();
        let timeout_ms = configs.static_long("archive.request.timeout.ms").unsigned_abs();
        let open = |prefix: &str| {
            let settings = StoreSettings::from_configs(prefix, |key| configs.static_text(key))?;
            let bucket = platform::archive_store(&settings).map(|store| {
                let timeout = Duration::from_millis(timeout_ms);
                let metered = Metered { store, timeout, counters: Arc::clone(&counters) };
                Bucket::new(&settings.url, Arc::new(metered))
            });
            Some(bucket.map_err(|error| PropertiesError(vec![format!("{prefix}url: {error}")])))
        };
        let recovery = open("archive.recovery.").transpose()?;
        let own = open("archive.").transpose()?.map(|own| own.with_source(recovery.clone()));
        Ok((own.is_some() || recovery.is_some()).then_some(Self { own, recovery, counters }))
    }

    pub(super) fn get(&self, source: Source) -> Result<&Bucket, NotConfigured> {
        match source {
            Source::Own => self.own.as_ref().ok_or(NotConfigured("archive.url")),
            Source::Recovery => self.recovery.as_ref().ok_or(NotConfigured("archive.recovery.url")),
        }
    }
}

#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("{0} is not set")]
pub(super) struct NotConfigured(&'static str);

impl StoreCounters {
    pub(super) fn by_operation(&self) -> [(&'static str, &Counters); 4] {
        [
            ("write", &self.write),
            ("read", &self.read),
            ("list", &self.list),
            ("delete", &self.delete),
        ]
    }
}

#[derive(Debug)]
struct Metered {
    store: Arc<dyn Store>,
    timeout: Duration,
    counters: Arc<StoreCounters>,
}

impl Metered {
    fn run<'a, T: Send + 'a>(
        &'a self,
        counters: &'a Counters,
        timeout: Duration,
        request: StoreResult<'a, T>,
        bytes: impl FnOnce(&T) -> usize + Send + 'a,
    ) -> StoreResult<'a, T> {
        Box::pin(async move {
            counters.requests.fetch_add(1, Ordering::Relaxed);
            let result = tokio::time::timeout(timeout, request).await;
            let result = result.unwrap_or(Err(StoreError::TimedOut));
            match &result {
                Ok(response) => counters.bytes.fetch_add(bytes(response) as u64, Ordering::Relaxed),
                Err(StoreError::NotFound | StoreError::AlreadyExists) => 0,
                Err(_) => counters.errors.fetch_add(1, Ordering::Relaxed),
            };
            result
        })
    }
}

impl Store for Metered {
    fn put<'a>(&'a self, key: &'a str, parts: Vec<Bytes>) -> StoreResult<'a, ()> {
        let bytes = parts.iter().map(Bytes::len).sum();
        self.run(&self.counters.write, self.timeout, self.store.put(key, parts), move |()| bytes)
    }

    fn create<'a>(&'a self, key: &'a str, content: Bytes) -> StoreResult<'a, ()> {
        let bytes = content.len();
        self.run(&self.counters.write, self.timeout, self.store.create(key, content), move |()| {
            bytes
        })
    }

    fn get<'a>(&'a self, key: &'a str, range: Option<Range<u64>>) -> StoreResult<'a, Bytes> {
        self.run(&self.counters.read, self.timeout, self.store.get(key, range), Bytes::len)
    }

    fn list<'a>(&'a self, directory: &'a str, after: &'a str) -> StoreResult<'a, Vec<String>> {
        let timeout = self.timeout * if after.is_empty() { LISTING_TIMEOUTS } else { 1 };
        self.run(&self.counters.list, timeout, self.store.list(directory, after), |_| 0)
    }

    fn delete<'a>(&'a self, key: &'a str) -> StoreResult<'a, ()> {
        self.run(&self.counters.delete, self.timeout, self.store.delete(key), |()| 0)
    }
}
