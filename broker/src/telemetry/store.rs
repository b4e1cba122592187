//! The last push of each client, within a limit on the number of series.

use std::collections::BTreeMap;
use std::fmt::{self, Write};

use protocol::{ErrorCode, Uuid};

use super::series::ClientSeries;
use crate::metrics::text::{Descriptor, counter, describe, label};

/// Maximum number of series per broker. Every stored client has at least one.
const MAX_SERIES: usize = 20_000;
/// Maximum number of series per principal, so that one user cannot exclude all others.
const MAX_PRINCIPAL_SERIES: usize = MAX_SERIES / 2;
/// A client's series expire after this many push intervals.
const LIFETIME_INTERVALS: u64 = 3;
/// Lets a scrape see the last push of a client that has closed.
const MIN_LIFETIME_MS: u64 = 60_000;
/// Minimum interval between scans for expired clients.
const EXPIRY_INTERVAL_MS: u64 = 1_000;

const DROPPED: Descriptor =
    ("telemetry_dropped_points", "Data points of clients that were not exported");
const REJECTED: Descriptor = ("telemetry_rejected_pushes", "Rejected pushes of client metrics");

/// Includes the principal, because clients choose their instance ids.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ClientKey {
    pub(super) principal: String,
    pub(super) instance_id: Uuid,
}

#[derive(Debug)]
struct Push {
    values: Vec<((String, String), f64)>,
    received_ms: u64,
    expires_ms: u64,
}

#[derive(Debug, Default)]
pub(super) struct Store {
    clients: BTreeMap<ClientKey, Push>,
    series_count: usize,
    next_expiry_ms: u64,
    dropped: usize,
    /// Counts by error name.
    rejected: BTreeMap<&'static str, u64>,
}

impl Store {
    /// Returns whether a push is too early. Clients may shorten an interval by up to half.
    pub(super) fn is_early(&self, key: &ClientKey, interval_ms: u64, now_ms: u64) -> bool {
        self.clients.get(key).is_some_and(|last| now_ms < last.received_ms + interval_ms / 2)
    }

    pub(super) fn count_rejection(&mut self, error: ErrorCode) {
        *self.rejected.entry(error.name()).or_default() += 1;
    }

    /// Replaces a client's series. It never displaces those of other clients.
    pub(super) fn insert(
        &mut self,
        key: ClientKey,
        series: ClientSeries,
        interval_ms: u64,
        now_ms: u64,
    ) {
        self.expire(now_ms);
        self.series_count -= self.clients.remove(&key).map_or(0, |last| last.values.len());
        let own = self.clients.iter().filter(|(other, _)| other.principal == key.principal);
        let own_count: usize = own.map(|(_, push)| push.values.len()).sum();
        let capacity = (MAX_SERIES - self.series_count).min(MAX_PRINCIPAL_SERIES - own_count);
        let kept = series.values.len().min(capacity);
        self.series_count += kept;
        self.dropped += series.dropped + series.values.len() - kept;
        if kept > 0 {
            let values = series.values.into_iter().take(kept).collect();
            let expires_ms = now_ms + (interval_ms * LIFETIME_INTERVALS).max(MIN_LIFETIME_MS);
            self.clients.insert(key, Push { values, received_ms: now_ms, expires_ms });
        }
    }

    fn expire(&mut self, now_ms: u64) {
        if now_ms >= self.next_expiry_ms {
            self.next_expiry_ms = now_ms + EXPIRY_INTERVAL_MS;
            self.clients.retain(|_, push| now_ms < push.expires_ms);
            self.series_count = self.clients.values().map(|push| push.values.len()).sum();
        }
    }

    pub(super) fn encode(&mut self, out: &mut String, now_ms: u64) -> fmt::Result {
        self.expire(now_ms);
        let mut families: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for ((name, labels), value) in self.clients.values().flat_map(|push| &push.values) {
            families.entry(name).or_default().push((labels, value));
        }
        for (name, series) in families {
            // Clients can disagree about a metric's type.
            writeln!(out, "# TYPE {name} unknown")?;
            for (labels, value) in series {
                // Unlike `Display`, `Debug` uses an exponent for extreme values.
                writeln!(out, "{name}{{{labels}}} {value:?}")?;
            }
        }
        let name = describe(out, DROPPED, "counter")?;
        writeln!(out, "{name}_total {}", self.dropped)?;
        counter(
            out,
            REJECTED,
            self.rejected.iter().map(|(code, count)| (label("code", code), count)),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_store_admits_new_clients_after_others_expire() {
        let mut store = Store::default();
        let mut push = |principal: &str, count: usize, now_ms| {
            let mut series = ClientSeries::new(principal, "", Uuid::ZERO);
            series.values.extend((0..count).map(|index| ((index.to_string(), String::new()), 1.0)));
            let key = ClientKey { principal: principal.to_owned(), instance_id: Uuid::ZERO };
            store.insert(key, series, 100, now_ms);
            (store.series_count, store.dropped)
        };
        assert_eq!(push("a", 5, 0), (5, 0));
        assert_eq!(push("a", MAX_PRINCIPAL_SERIES + 1, 0), (MAX_PRINCIPAL_SERIES, 1));
        assert_eq!(push("c", MAX_PRINCIPAL_SERIES, 0), (MAX_SERIES, 1));
        assert_eq!(push("b", 2, 1), (MAX_SERIES, 3));
        assert_eq!(push("b", 2, MIN_LIFETIME_MS), (2, 3));
    }
}
