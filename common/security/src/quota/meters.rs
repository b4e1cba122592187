//! [`Meters`]: a bounded number of meters, for any number of clients.

use std::collections::HashMap;
use std::hash::BuildHasher;

use super::Owner;

/// Maximum number of owners with a dedicated meter.
const MAX_METERS: usize = 20_000;
/// Overflow meters, shared by user or address, so a client that invents ids mostly throttles
/// itself.
const SHARED_METERS: u64 = 1024;

/// Number and length of the sample windows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Windows {
    count: u64,
    size_ms: u64,
}

impl Windows {
    /// Creates a config with at least one window of at least one second.
    pub const fn new(count: u32, seconds: u32) -> Self {
        let count = if count == 0 { 1 } else { count as u64 };
        Self { count, size_ms: if seconds == 0 { 1000 } else { seconds as u64 * 1000 } }
    }

    /// Returns the length of one window.
    pub fn size_ms(self) -> u64 {
        self.size_ms
    }

    /// Returns the length of all windows but one, which is the allowed burst.
    pub fn burst_ms(self) -> u64 {
        self.total_ms() - self.size_ms
    }

    pub(super) fn total_ms(self) -> u64 {
        self.count.saturating_mul(self.size_ms)
    }
}

/// Usage of one quota owner.
pub trait Meter: Default {
    /// Returns whether the meter is equivalent to a new one.
    fn is_idle(&self, windows: Windows, now_ms: u64) -> bool;
}

/// The meters of one kind of quota.
#[derive(Debug)]
pub struct Meters<M> {
    windows: Windows,
    /// By a keyed hash of the owner: a long client id takes no more memory than a short one.
    dedicated: HashMap<u64, M>,
    shared: HashMap<u64, M>,
    last_expiry_ms: u64,
}

impl<M: Meter> Meters<M> {
    /// Creates an empty set of meters.
    pub fn new(windows: Windows) -> Self {
        Self { windows, dedicated: HashMap::new(), shared: HashMap::new(), last_expiry_ms: 0 }
    }

    /// Returns the sample windows.
    pub fn windows(&self) -> Windows {
        self.windows
    }

    /// Returns an owner's meter. Drops idle meters once per full set of windows.
    pub fn of(&mut self, owner: Owner<'_>, now_ms: u64) -> &mut M {
        if now_ms.saturating_sub(self.last_expiry_ms) >= self.windows.total_ms() {
            self.expire(now_ms);
        }
        let key = self.dedicated.hasher().hash_one(owner);
        if self.dedicated.len() < MAX_METERS || self.dedicated.contains_key(&key) {
            return self.dedicated.entry(key).or_default();
        }
        let shared_owner =
            if owner.user.is_some() { Owner { client_id: None, ..owner } } else { owner };
        let key = self.dedicated.hasher().hash_one(shared_owner) % SHARED_METERS;
        self.shared.entry(key).or_default()
    }

    fn expire(&mut self, now_ms: u64) {
        self.last_expiry_ms = now_ms;
        for meters in [&mut self.dedicated, &mut self.shared] {
            meters.retain(|_, meter| !meter.is_idle(self.windows, now_ms));
            meters.shrink_to(2 * meters.len());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rate;
    use super::*;

    #[test]
    fn invented_client_ids_share_one_meter_beyond_the_bound_and_expire() {
        let windows = Windows::new(11, 1);
        let mut meters = Meters::<Rate>::new(windows);
        fn owner(client_id: &str) -> Owner<'_> {
            Owner { user: Some("u"), client_id: Some(client_id), ip: None }
        }
        for number in 0..MAX_METERS + 100 {
            meters.of(owner(&number.to_string()), 0).record(1.0, windows, 0);
        }
        assert_eq!((meters.dedicated.len(), meters.shared.len()), (MAX_METERS, 1));
        assert_eq!(meters.of(owner("0"), 0).delay_ms(0.0, 1.0, windows, 0), 0);
        assert_eq!(meters.of(owner("new"), 0).delay_ms(0.0, 1.0, windows, 0), 90_000);
        meters.of(owner("1"), 5000).record(1.0, windows, 5000);
        meters.of(owner("new"), 11_000);
        assert_eq!((meters.dedicated.len(), meters.shared.len()), (2, 0));
    }
}
