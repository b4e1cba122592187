//! [`Tickets`]: a client's ticket for each host, and when to ask for the next. Times are in microseconds.

use std::collections::BTreeMap;

const MAX_TICKETS: usize = 1024;
/// From one attempt at a renewal to the next.
const RENEWAL_RETRY: i64 = 60_000_000;

pub(super) struct Tickets<T>(BTreeMap<String, Kept<T>>);

struct Kept<T> {
    ticket: T,
    renewal: i64,
    ends: i64,
}

impl<T: Clone> Tickets<T> {
    pub(super) fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// It is renewed after 80 % of its life.
    pub(super) fn keep(&mut self, host: &str, ticket: T, ends: i64, now: i64) {
        if self.0.len() >= MAX_TICKETS {
            self.0.pop_first();
        }
        self.0.insert(host.to_owned(), Kept { ticket, renewal: now + (ends - now) / 5 * 4, ends });
    }

    /// The host's ticket, unless it is time to ask for the next.
    pub(super) fn fresh(&self, host: &str, now: i64) -> Option<T> {
        self.0.get(host).filter(|kept| now < kept.renewal).map(|kept| kept.ticket.clone())
    }

    /// The host's ticket, unless it has expired. It counts as fresh until the next attempt at a renewal.
    pub(super) fn postpone_renewal(&mut self, host: &str, now: i64) -> Option<T> {
        let kept = self.0.get_mut(host).filter(|kept| now < kept.ends)?;
        kept.renewal = kept.ends.min(now + RENEWAL_RETRY);
        Some(kept.ticket.clone())
    }

    pub(super) fn remove(&mut self, host: &str) {
        self.0.remove(host);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ticket_is_used_to_its_end_while_no_renewal_returns() {
        let (mut tickets, minutes) = (Tickets::new(), |count: i64| count * RENEWAL_RETRY);
        tickets.keep("host", (), minutes(10), 0);
        assert_eq!(tickets.fresh("host", minutes(7)), Some(()));
        for now in [minutes(8), minutes(9)] {
            assert_eq!(tickets.fresh("host", now), None);
            assert_eq!(tickets.postpone_renewal("host", now), Some(()));
            assert_eq!(tickets.fresh("host", now + 1), Some(()));
        }
        assert_eq!(tickets.fresh("host", minutes(10)), None);
        assert_eq!(tickets.postpone_renewal("host", minutes(10)), None);
    }
}
