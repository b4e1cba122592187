//! Transaction boundaries (`transaction.boundary`). No I/O, and time is a parameter.

use std::time::Duration;

use tokio::time::Instant;

use crate::api::config::Parsed;
use crate::api::{TransactionContext, TransactionEnd, TransactionRequests};
use crate::definitions::connector::{
    TRANSACTION_BOUNDARY, TRANSACTION_INTERVAL_MS, equals_ignore_case,
};

#[derive(Debug)]
pub(in crate::tasks) enum Boundary {
    Poll,
    /// `started_at` is the end of the open transaction's first non-empty poll.
    Interval {
        interval: Duration,
        started_at: Option<Instant>,
    },
    /// `requests` refers to the last poll.
    Connector {
        context: TransactionContext,
        requests: TransactionRequests,
    },
}

impl Boundary {
    /// `flush_interval` is the worker's.
    pub(in crate::tasks) fn new(connector: &Parsed, flush_interval: Duration) -> Boundary {
        if equals_ignore_case(connector, TRANSACTION_BOUNDARY, "interval") {
            let configured = connector
                .int(TRANSACTION_INTERVAL_MS)
                .map(|ms| Duration::from_millis(ms.unsigned_abs()));
            Boundary::Interval { interval: configured.unwrap_or(flush_interval), started_at: None }
        } else if equals_ignore_case(connector, TRANSACTION_BOUNDARY, "connector") {
            Boundary::Connector {
                context: TransactionContext::default(),
                requests: TransactionRequests::default(),
            }
        } else {
            Boundary::Poll
        }
    }

    /// Returns how long the worker keeps a transaction open.
    pub(in crate::tasks) fn interval(&self) -> Duration {
        match self {
            Boundary::Interval { interval, .. } => *interval,
            _ => Duration::ZERO,
        }
    }

    /// Returns the maximum commit delay in normal operation.
    pub(super) fn max_commit_delay(&self, transaction_timeout: Duration) -> Duration {
        self.context().map_or(self.interval(), |_| transaction_timeout)
    }

    pub(super) fn context(&self) -> Option<TransactionContext> {
        match self {
            Boundary::Connector { context, .. } => Some(context.clone()),
            _ => None,
        }
    }

    pub(super) fn on_poll(&mut self) {
        if let Boundary::Connector { context, requests } = self {
            *requests = context.take_requests();
        }
    }

    pub(super) fn after_record(&mut self, index: usize) -> Option<TransactionEnd> {
        match self {
            Boundary::Connector { requests, .. } => requests.after_record.remove(&index),
            _ => None,
        }
    }

    pub(super) fn after_poll(&mut self, has_records: bool, now: Instant) -> Option<TransactionEnd> {
        match self {
            Boundary::Poll => Some(TransactionEnd::Commit),
            Boundary::Interval { interval, started_at } => {
                *started_at = has_records.then(|| started_at.unwrap_or(now));
                started_at
                    .take_if(|started_at| now - *started_at >= *interval)
                    .map(|_| TransactionEnd::Commit)
            }
            Boundary::Connector { requests, .. } => requests.after_poll.take(),
        }
    }

    /// Returns whether pausing or stopping between polls commits. Connector-defined transactions
    /// never commit early.
    pub(super) fn commits_early(&self) -> bool {
        !matches!(self, Boundary::Connector { .. })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::config::Config;
    use crate::definitions::connector::source_def;

    #[test]
    fn interval_starts_at_first_record() {
        let config = Config::from([(TRANSACTION_BOUNDARY.to_owned(), "Interval".to_owned())]);
        let mut boundary = Boundary::new(&source_def().parse(&config).0, Duration::from_secs(10));
        let start = Instant::now();
        for (second, has_records, commits) in [
            (0, false, false),
            (50, true, false),
            (59, true, false),
            (60, true, true),
            (65, true, false),
            (70, true, false),
        ] {
            let end = boundary.after_poll(has_records, start + Duration::from_secs(second));
            assert_eq!(end, commits.then_some(TransactionEnd::Commit), "{second}");
        }
    }
}
