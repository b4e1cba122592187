//! [`Reloading`]: a value that is rebuilt when its key store, trust store or keytab changes.

use std::fmt;
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use parking_lot::Mutex;

use crate::settings::{Properties, SettingsError, value};
use crate::store::FILE_KEYS;

/// Minimum interval between file checks.
const INTERVAL: Duration = Duration::from_secs(1);

type Load<T> = fn(&Properties) -> Result<T, SettingsError>;
/// Inode, size and mtime. Follows symlinks, which Secret volumes swap on update.
type Stamp = Option<(u64, u64, Option<SystemTime>)>;

pub(crate) struct Reloading<T> {
    /// Name used in log messages.
    description: &'static str,
    /// The keys that name files.
    keys: &'static [&'static str],
    properties: Properties,
    load: Load<T>,
    current: Mutex<Arc<T>>,
    file_state: Mutex<FileState>,
}

struct FileState {
    at: Instant,
    stamps: Vec<Stamp>,
}

impl FileState {
    fn now(keys: &[&str], properties: &Properties) -> Self {
        let stamps = keys.iter().map(|key| {
            let file = std::fs::metadata(value(properties, key)?).ok()?;
            Some((file.ino(), file.len(), file.modified().ok()))
        });
        Self { at: Instant::now(), stamps: stamps.collect() }
    }
}

impl<T> Reloading<T> {
    /// Creates a reloading value for the TLS stores.
    pub(crate) fn new(properties: &Properties, load: Load<T>) -> Result<Self, SettingsError> {
        Self::with_keys("certificates", &FILE_KEYS, properties, load)
    }

    pub(crate) fn with_keys(
        description: &'static str,
        keys: &'static [&'static str],
        properties: &Properties,
        load: Load<T>,
    ) -> Result<Self, SettingsError> {
        // Stat before reading, so that a concurrent change is detected.
        let file_state = Mutex::new(FileState::now(keys, properties));
        let current = Mutex::new(Arc::new(load(properties)?));
        Ok(Self { description, keys, properties: properties.clone(), load, current, file_state })
    }

    /// Returns the last successfully loaded value. Other callers get the old one during a reload.
    pub(crate) fn get(&self) -> Arc<T> {
        if let Some(mut file_state) = self.file_state.try_lock()
            && file_state.at.elapsed() >= INTERVAL
        {
            let before =
                std::mem::replace(&mut *file_state, FileState::now(self.keys, &self.properties));
            if before.stamps != file_state.stamps {
                self.reload();
            }
        }
        Arc::clone(&self.current.lock())
    }

    fn reload(&self) {
        match (self.load)(&self.properties) {
            Ok(loaded) => {
                *self.current.lock() = Arc::new(loaded);
                tracing::info!("reloaded {} for new connections", self.description);
            }
            Err(error) => tracing::warn!(%error, "keeping the previous {}", self.description),
        }
    }
}

impl<T> fmt::Debug for Reloading<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let files = self.keys.iter().filter_map(|key| value(&self.properties, key));
        f.debug_list().entries(files).finish()
    }
}
