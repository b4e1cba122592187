//! The node's buckets. Every request has a deadline and is counted.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use archive::Bucket;
use archive_api::Source;
use archive_api::store::{
    ACCESS_KEY_ID, ENDPOINT, KeyFilter, OPTIONS, Store, StoreError, StoreResult, StoreSettings,
};
use bytes::Bytes;

use crate::config::{BrokerKey, Configs, PropertiesError, keys, list_items};
use crate::platform;

const REQUIRED_CONFIGS: BrokerKey<String> = keys::ARCHIVE_REQUIRED_CONFIGS;
const OWN_PREFIX: &str = "archive.";
const RECOVERY_PREFIX: &str = "archive.recovery.";
const PEER_PREFIX: &str = "archive.peer.";

/// The configured archives.
#[derive(Debug)]
pub(crate) struct Stores {
    pub(super) own: Option<Bucket>,
    pub(super) recovery: Option<Bucket>,
    pub(super) peer: Option<Bucket>,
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
        let timeout_ms = configs.static_value(keys::ARCHIVE_REQUEST_TIMEOUT_MS).unsigned_abs();
        let missing = missing_configs(configs)?;
        let open = |prefix: &str| {
            let config = |key: &str| configs.static_by_name(key).unwrap_or_default().to_owned();
            let settings = StoreSettings::from_configs(prefix, config)?;
            let store = match missing.iter().find(|key| is_option(key, prefix)) {
                Some(key) => Ok(Arc::new(Unconfigured(key.clone())) as Arc<dyn Store>),
                None => platform::archive_store(&settings),
            };
            let bucket = store.map(|store| {
                let timeout = Duration::from_millis(timeout_ms);
                let metered = Metered { store, timeout, counters: Arc::clone(&counters) };
                Bucket::new(&settings.url, Arc::new(metered))
            });
            Some(bucket.map_err(|error| PropertiesError(vec![format!("{prefix}url: {error}")])))
        };
        let recovery = open(RECOVERY_PREFIX).transpose()?;
        let own = open(OWN_PREFIX).transpose()?.map(|own| own.with_source(recovery.clone()));
        let peer = open(PEER_PREFIX).transpose()?;
        if let Some(peer) = &peer
            && own.as_ref().is_none_or(|own| is_same_location(configs, own, peer))
        {
            let problem =
                "archive.peer.url: the cluster also needs its own archive.url, at another location";
            return Err(PropertiesError(vec![problem.to_owned()]));
        }
        Ok((own.is_some() || recovery.is_some()).then_some(Self { own, recovery, peer, counters }))
    }

    pub(super) fn get(&self, source: Source) -> Result<&Bucket, NotConfigured> {
        match source {
            Source::Own => self.own.as_ref().ok_or(NotConfigured(keys::ARCHIVE_URL.name())),
            Source::Recovery => {
                self.recovery.as_ref().ok_or(NotConfigured(keys::ARCHIVE_RECOVERY_URL.name()))
            }
        }
    }
}

/// Two stores can have buckets of the same name, and two Azure accounts containers.
fn is_same_location(configs: &Configs, own: &Bucket, peer: &Bucket) -> bool {
    let is_same = |option: &str| {
        let value = |prefix: &str| configs.static_by_name(&format!("{prefix}{option}"));
        value(OWN_PREFIX) == value(PEER_PREFIX)
    };
    own.url() == peer.url() && is_same(ENDPOINT) && is_same(ACCESS_KEY_ID)
}

/// Returns the required configs that are not set.
fn missing_configs(configs: &Configs) -> Result<Vec<String>, PropertiesError> {
    let required = configs.static_value(REQUIRED_CONFIGS);
    let is_known =
        |key: &str| [OWN_PREFIX, RECOVERY_PREFIX, PEER_PREFIX].iter().any(|it| is_option(key, it));
    if let Some(key) = list_items(&required).find(|key| !is_known(key)) {
        let problem = format!("{REQUIRED_CONFIGS}: {key} is not an option of a store");
        return Err(PropertiesError(vec![problem]));
    }
    let missing =
        list_items(&required).filter(|key| configs.static_by_name(key).is_none_or(str::is_empty));
    Ok(missing.map(str::to_owned).collect())
}

fn is_option(key: &str, prefix: &str) -> bool {
    key.strip_prefix(prefix).is_some_and(|option| OPTIONS.contains(&option))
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
    /// Counts a request. After each timeout, it continues only if `is_alive`.
    fn run<'a, T: Send + 'a>(
        &'a self,
        counters: &'a Counters,
        mut request: StoreResult<'a, T>,
        is_alive: impl Fn() -> bool + Send + 'a,
        bytes: impl FnOnce(&T) -> usize + Send + 'a,
    ) -> StoreResult<'a, T> {
        Box::pin(async move {
            counters.requests.fetch_add(1, Ordering::Relaxed);
            let result = loop {
                match tokio::time::timeout(self.timeout, &mut request).await {
                    Ok(result) => break result,
                    Err(_) if is_alive() => {}
                    Err(_) => break Err(StoreError::TimedOut),
                }
            };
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
        self.run(&self.counters.write, self.store.put(key, parts), || false, move |()| bytes)
    }

    fn create<'a>(&'a self, key: &'a str, content: Bytes) -> StoreResult<'a, ()> {
        let bytes = content.len();
        self.run(&self.counters.write, self.store.create(key, content), || false, move |()| bytes)
    }

    fn get<'a>(&'a self, key: &'a str, range: Option<Range<u64>>) -> StoreResult<'a, Bytes> {
        self.run(&self.counters.read, self.store.get(key, range), || false, Bytes::len)
    }

    fn scan<'a>(
        &'a self,
        directory: &'a str,
        after: &'a str,
        filter: KeyFilter,
    ) -> StoreResult<'a, Vec<String>> {
        // A listing is many requests, so it times out only when no more keys arrive.
        let has_progressed = Arc::new(AtomicBool::new(false));
        let progress = Arc::clone(&has_progressed);
        let filter = Arc::new(move |key: &str| {
            progress.store(true, Ordering::Relaxed);
            filter(key)
        });
        let is_alive = move || has_progressed.swap(false, Ordering::Relaxed);
        self.run(&self.counters.list, self.store.scan(directory, after, filter), is_alive, |_| 0)
    }

    fn delete<'a>(&'a self, key: &'a str) -> StoreResult<'a, ()> {
        self.run(&self.counters.delete, self.store.delete(key), || false, |()| 0)
    }
}

/// Replaces a store that lacks the named config, and fails every request without sending it.
#[derive(Debug)]
struct Unconfigured(String);

impl Unconfigured {
    fn fail<'a, T: Send + 'a>(&self) -> StoreResult<'a, T> {
        let reason = format!(
            "{} is required, but was missing when the node started: restore it and restart the node",
            self.0
        );
        Box::pin(std::future::ready(Err(StoreError::Failed(reason))))
    }
}

impl Store for Unconfigured {
    fn put<'a>(&'a self, _: &'a str, _: Vec<Bytes>) -> StoreResult<'a, ()> {
        self.fail()
    }

    fn create<'a>(&'a self, _: &'a str, _: Bytes) -> StoreResult<'a, ()> {
        self.fail()
    }

    fn get<'a>(&'a self, _: &'a str, _: Option<Range<u64>>) -> StoreResult<'a, Bytes> {
        self.fail()
    }

    fn scan<'a>(&'a self, _: &'a str, _: &'a str, _: KeyFilter) -> StoreResult<'a, Vec<String>> {
        self.fail()
    }

    fn delete<'a>(&'a self, _: &'a str) -> StoreResult<'a, ()> {
        self.fail()
    }
}
