//! Up to where a table may be read without passing a row that commits later.
//!
//! Ids and timestamps are drawn in order but committed in any order. A reader therefore observes a
//! *bound*, the highest visible value, and then lists the open work. Any writer with a lower value
//! has either finished or is on that list. Once the list has drained, no row up to the bound can
//! appear. Later work draws higher values and is ignored, so a busy database is still read.

use std::collections::BTreeSet;
use std::time::Instant;

use crate::dialect::OpenWork;

#[derive(Debug)]
pub(super) struct Horizon {
    /// When the bound had been observed.
    observed: Instant,
    /// The awaited work; `None` before the first check.
    awaited: Option<Awaited>,
}

#[derive(Debug)]
struct Awaited {
    running: BTreeSet<String>,
    held: BTreeSet<String>,
}

impl Horizon {
    pub(super) fn new(observed: Instant) -> Horizon {
        Horizon { observed, awaited: None }
    }

    /// Takes a list that was made after the bound was observed, and after the list before.
    pub(super) fn look(&mut self, open: &OpenWork) {
        let earlier = self.awaited.take();
        let running = open.running.iter().filter(|(name, began)| {
            began.is_none_or(|began| began <= self.observed)
                && earlier.as_ref().is_none_or(|earlier| earlier.running.contains(*name))
        });
        let running = running.map(|(name, _)| name.clone()).collect();
        let held = match earlier {
            Some(earlier) if earlier.running.is_empty() => &earlier.held & &open.held,
            // A running statement may have become any of these.
            _ => open.held.clone(),
        };
        self.awaited = Some(Awaited { running, held });
    }

    /// Whether every row up to the bound is visible to a query that begins now.
    pub(super) fn is_clear(&self) -> bool {
        self.awaited.is_some() && self.obstacle().is_none()
    }

    pub(super) fn obstacle(&self) -> Option<&str> {
        let awaited = self.awaited.as_ref()?;
        awaited.running.first().or(awaited.held.first()).map(String::as_str)
    }

    pub(super) fn observed(&self) -> Instant {
        self.observed
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use proptest::prelude::*;

    use super::*;

    fn open(running: &[&str], held: &[&str]) -> OpenWork {
        OpenWork {
            running: running.iter().map(|name| (name.to_string(), None)).collect(),
            held: held.iter().map(|name| name.to_string()).collect(),
        }
    }

    #[test]
    fn later_work_is_not_waited_for() {
        let mut horizon = Horizon::new(Instant::now());
        assert!(!horizon.is_clear());
        horizon.look(&open(&["a"], &[]));
        horizon.look(&open(&["b"], &["a prepared"]));
        assert_eq!(horizon.obstacle(), Some("a prepared"));
        horizon.look(&open(&["b", "c"], &["d"]));
        assert!(horizon.is_clear());
    }

    #[test]
    fn the_next_statement_of_a_connection_is_later_work() {
        let observed = Instant::now();
        let mut horizon = Horizon::new(observed);
        for (after_s, is_clear) in [(0, false), (1, true)] {
            let began = Some(observed + Duration::from_secs(after_s));
            horizon.look(&OpenWork { running: [("7".to_owned(), began)].into(), held: [].into() });
            assert_eq!(horizon.is_clear(), is_clear);
        }
    }

    #[derive(Clone, Copy, PartialEq)]
    enum Writer {
        Running,
        Held,
        Committed,
    }

    proptest! {
        #![proptest_config(crate::seeded())]

        /// Writers take the numbers 0, 1, 2 … and move on at any time, also between the reader's
        /// two lists.
        #[test]
        fn nothing_below_a_clear_bound_is_open(steps in prop::collection::vec((0..6u8, 0..4usize), 0..200)) {
            let mut writers: Vec<Writer> = Vec::new();
            let (mut waiting, mut running) = (None::<(usize, Horizon)>, None);
            for (step, which) in steps {
                let numbers = |state| (0..writers.len()).filter(|at| writers[*at] == state).collect::<Vec<_>>();
                let mut open = (0..writers.len()).filter(|at| writers[*at] != Writer::Committed);
                match (step, &mut waiting, open.nth(which)) {
                    (0, ..) => writers.push(Writer::Running),
                    (1, _, Some(at)) => writers[at] = Writer::Held,
                    (2, _, Some(at)) => writers[at] = Writer::Committed,
                    (_, None, _) => waiting = numbers(Writer::Committed).pop().map(|at| (at, Horizon::new(Instant::now()))),
                    (_, Some((bound, horizon)), _) => {
                        let Some(listed) = running.take() else {
                            running = Some(numbers(Writer::Running).iter().map(|at| (at.to_string(), None)).collect());
                            continue;
                        };
                        let held = numbers(Writer::Held).iter().map(|at| format!("held {at}")).collect();
                        horizon.look(&OpenWork { running: listed, held });
                        if horizon.is_clear() {
                            prop_assert!(writers[..*bound].iter().all(|writer| *writer == Writer::Committed));
                            waiting = None;
                        }
                    }
                }
            }
        }
    }
}
