//! Compares the nodes' clocks, so that one wrong clock dates no point.

use std::collections::BTreeMap;

use archive::CLOCK_TOLERANCE_MS;
use archive_api::MAX_CLOCK_SKEW_MS;
use planted_bugs::planted;

use super::{Term, live_brokers};
use crate::archiving::messages::Request;

/// A clock is reported well before it exceeds the skew that the archive tolerates.
const REPORTED_SKEW_MS: i64 = MAX_CLOCK_SKEW_MS / 4;

/// The result of a comparison.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Clocks {
    /// The cluster's Unix time minus the controller's monotonic time, which cannot jump during the round.
    pub(super) origin_ms: i64,
    /// The nodes with a wrong clock, each with its time minus the cluster's.
    pub(super) skewed: BTreeMap<i32, i64>,
}

impl Clocks {
    /// Takes the median as the cluster's time. `offsets` has each node's time minus the controller's.
    /// A tie is decided in favor of the controller, whose own origin is `origin_ms`.
    fn from_offsets(offsets: &BTreeMap<i32, i64>, origin_ms: i64) -> Self {
        let mut sorted: Vec<i64> = offsets.values().copied().collect();
        sorted.sort_unstable();
        let middle = [sorted.len().saturating_sub(1) / 2, sorted.len() / 2];
        let middle = middle.into_iter().filter_map(|at| sorted.get(at).copied());
        let median = middle.min_by_key(|offset| offset.abs()).unwrap_or(0);
        let correction_ms = if median.abs() > CLOCK_TOLERANCE_MS { median } else { 0 };
        planted!(ControllerClockTrusted, correction_ms => 0);
        let errors = offsets.iter().map(|(node, offset)| (*node, offset - correction_ms));
        let skewed = errors.filter(|(_, error_ms)| error_ms.abs() > REPORTED_SKEW_MS).collect();
        Self { origin_ms: origin_ms + correction_ms, skewed }
    }
}

impl Term<'_> {
    /// Compares this node's clock with those of the brokers that respond.
    pub(super) async fn compare_clocks(&self) -> Clocks {
        let cluster = &self.archiver.cluster;
        let mut others = live_brokers(&cluster.image());
        others.retain(|broker| *broker != cluster.node_id);
        let sent_ms = cluster.clock.monotonic_ms();
        let timeout = self.archiver.settings.commit_hold / 2;
        let times = self.call_all::<i64>(&others, &Request::Clock, timeout).await;
        let now_ms = cluster.clock.now_ms();
        let origin_ms = now_ms - cluster.clock.monotonic_ms() as i64;
        let earliest_ms = origin_ms + sent_ms as i64;
        // A clock was read at any time during the calls.
        let offset = |time_ms: i64| time_ms - time_ms.clamp(earliest_ms, now_ms);
        let offsets = times.into_iter().filter_map(|(id, time)| Some((id, offset(time.ok()?))));
        Clocks::from_offsets(&offsets.chain([(cluster.node_id, 0)]).collect(), origin_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn majority_overrules_a_wrong_clock() {
        const HOUR: i64 = 3_600_000;
        for (offsets, origin_ms, skewed) in [
            (&[0][..], 0, &[][..]),
            (&[0, 900, 1_500], 0, &[]),
            (&[0, 0, HOUR], 0, &[(2, HOUR)]),
            (&[0, -HOUR, -HOUR], -HOUR, &[(0, HOUR)]),
            (&[0, HOUR, HOUR, HOUR], HOUR, &[(0, -HOUR)]),
            (&[0, -HOUR], 0, &[(1, -HOUR)]),
        ] {
            let clocks = Clocks::from_offsets(&(0..).zip(offsets.iter().copied()).collect(), 0);
            let expected = Clocks { origin_ms, skewed: skewed.iter().copied().collect() };
            assert_eq!(clocks, expected, "{offsets:?}");
        }
    }
}
