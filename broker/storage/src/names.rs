//! Which names in a folder are durable.
//!
//! A sync of a folder is enough for all names that were made in it before, whoever made them and whoever syncs. So names are
//! counted, and a name that a later sync of its folder has covered needs none of its own.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::DiskError;

/// The names that were made in one folder, in their order.
#[derive(Debug, Default)]
pub(crate) struct Names {
    made: AtomicU64,
    synced: AtomicU64,
}

impl Names {
    /// Counts a name that exists by now; gives its number, from 1.
    pub(crate) fn add(&self) -> u64 {
        self.made.fetch_add(1, Ordering::AcqRel) + 1
    }

    /// The number of the newest name.
    pub(crate) fn newest(&self) -> u64 {
        self.made.load(Ordering::Acquire)
    }

    /// Whether the name with this number and all before it are durable.
    pub(crate) fn are_durable(&self, number: u64) -> bool {
        self.synced.load(Ordering::Acquire) >= number
    }

    /// Runs `sync`, after which all names are durable that exist now.
    pub(crate) fn synced_by(
        &self,
        sync: impl FnOnce() -> Result<(), DiskError>,
    ) -> Result<(), DiskError> {
        let newest = self.newest();
        sync()?;
        self.synced.fetch_max(newest, Ordering::AcqRel);
        Ok(())
    }

    /// Runs `sync` unless the name with this number is durable.
    pub(crate) fn sync_up_to(
        &self,
        number: u64,
        sync: impl FnOnce() -> Result<(), DiskError>,
    ) -> Result<(), DiskError> {
        if self.are_durable(number) { Ok(()) } else { self.synced_by(sync) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_synced_once_and_with_those_made_before() {
        let names = Names::default();
        let (first, second) = (names.add(), names.add());
        let mut syncs = 0;
        for number in [second, first, second] {
            let sync = || {
                syncs += 1;
                Ok(())
            };
            names.sync_up_to(number, sync).unwrap();
        }
        assert_eq!(syncs, 1);
        assert!(names.are_durable(second));
    }

    /// The system may have read the folder before the name was there.
    #[test]
    fn a_name_that_is_made_during_a_sync_needs_another() {
        let names = Names::default();
        names.add();
        let during = std::cell::Cell::new(0);
        let sync = || {
            during.set(names.add());
            Ok(())
        };
        names.synced_by(sync).unwrap();
        assert!(names.are_durable(1) && !names.are_durable(during.get()));
    }

    #[test]
    fn a_failed_sync_makes_nothing_durable() {
        let names = Names::default();
        let number = names.add();
        let source = std::io::Error::other("EIO");
        let failed = || Err(DiskError::new("sync", std::path::Path::new("t-0"), source));
        assert!(names.sync_up_to(number, failed).is_err());
        assert!(!names.are_durable(number));
    }
}
