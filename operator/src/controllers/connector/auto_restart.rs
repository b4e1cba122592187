//! Schedules restarts of permanently failed connectors and tasks. Workers handle retriable errors
//! themselves. No I/O.

use backoff::Backoff;
use crds::connector::details::AutoRestart;
use k8s_openapi::jiff::Timestamp;

/// The first restart is immediate. Later delays double from this value up to the maximum.
const BACKOFF: Backoff = Backoff::from_millis(10_000, MAX_DELAY_S as u64 * 1000);
const MAX_DELAY_S: i64 = 600;

/// Returns whether to restart now, and counts it in `restarts`. The count resets after the maximum
/// delay without a failure.
pub(super) fn is_due(restarts: &mut Option<AutoRestart>, has_failed: bool, now: Timestamp) -> bool {
    let count = restarts.as_ref().map_or(0, |restarts| restarts.count);
    let last = restarts.as_ref().and_then(|restarts| restarts.last.parse::<Timestamp>().ok());
    let has_waited = |wait_s| last.is_none_or(|last| now.as_second() - last.as_second() >= wait_s);
    if !has_failed {
        restarts.take_if(|_| has_waited(MAX_DELAY_S));
        return false;
    }
    let doublings = u32::try_from(count.saturating_sub(1)).unwrap_or(0);
    let is_due = has_waited(BACKOFF.delay(doublings).as_secs() as i64);
    if is_due {
        *restarts = Some(AutoRestart { count: count.saturating_add(1), last: now.to_string() });
    }
    is_due
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_doubles_to_ten_minutes_and_resets_when_healthy() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let mut restarts = None;
        let due: Vec<_> = (0..2000).filter(|s| is_due(&mut restarts, true, at(*s))).collect();
        assert_eq!(due, [0, 10, 30, 70, 150, 310, 630, 1230, 1830]);
        assert!(!is_due(&mut restarts, false, at(2429)));
        assert_eq!(restarts.as_ref().unwrap().count, 9);
        assert!(!is_due(&mut restarts, false, at(2430)));
        assert_eq!(restarts, None);
    }
}
