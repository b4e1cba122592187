//! [`Reloading`]: what is made from key and trust stores, made anew when their files change.

use std::fmt;
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use parking_lot::Mutex;

use crate::settings::{Properties, SettingsError, value};
use crate::store::FILE_KEYS;

/// How often the files are looked at, at most.
const INTERVAL: Duration = Duration::from_secs(1);

type Load<T> = fn(&Properties) -> Result<T, SettingsError>;
/// Inode, length and time of a file. Links are followed: a Secret's volume changes by one.
type Stamp = Option<(u64, u64, Option<SystemTime>)>;

pub(super) struct Reloading<T> {
    properties: Properties,
    load: Load<T>,
    current: Mutex<Arc<T>>,
    seen: Mutex<Seen>,
}

struct Seen {
    at: Instant,
    stamps: [Stamp; FILE_KEYS.len()],
}

impl Seen {
    fn now(properties: &Properties) -> Self {
        let stamps = FILE_KEYS.map(|key| {
            let file = std::fs::metadata(value(properties, key)?).ok()?;
            Some((file.ino(), file.len(), file.modified().ok()))
        });
        Self { at: Instant::now(), stamps }
    }
}

impl<T> Reloading<T> {
    pub(super) fn new(properties: &Properties, load: Load<T>) -> Result<Self, SettingsError> {
        // Looked at before they are read, so that a change in between is noticed.
        let seen = Mutex::new(Seen::now(properties));
        let current = Mutex::new(Arc::new(load(properties)?));
        Ok(Self { properties: properties.clone(), load, current, seen })
    }

    /// The newest value that could be loaded. While one caller loads, the others get the old one.
    pub(super) fn get(&self) -> Arc<T> {
        if let Some(mut seen) = self.seen.try_lock()
            && seen.at.elapsed() >= INTERVAL
        {
            let before = std::mem::replace(&mut *seen, Seen::now(&self.properties));
            if before.stamps != seen.stamps {
                self.reload();
            }
        }
        Arc::clone(&self.current.lock())
    }

    fn reload(&self) {
        match (self.load)(&self.properties) {
            Ok(loaded) => {
                *self.current.lock() = Arc::new(loaded);
                tracing::info!("changed certificates are in use for new connections");
            }
            Err(error) => tracing::warn!(%error, "the certificates from before stay in use"),
        }
    }
}

impl<T> fmt::Debug for Reloading<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let files = FILE_KEYS.iter().filter_map(|key| value(&self.properties, key));
        f.debug_list().entries(files).finish()
    }
}
