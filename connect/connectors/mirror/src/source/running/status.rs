//! A task's status and gauges.

use std::time::Duration;

use connect_api::Gauge;

use super::{Running, State};
use crate::error::summary;
use crate::offsets::SyncWriter;
use crate::source::copying::Copying;
use crate::source::partition::Partition;

/// For how long an error of the consumer is shown. One that lasts comes again.
const FAILURE_LASTS: Duration = Duration::from_secs(5);

impl Running {
    fn outage(&self) -> Option<String> {
        match &self.state {
            State::Opening(_) => self.failure.clone(),
            State::Reading(_, watch) => {
                let is_recent = self.failed.is_some_and(|at| at.elapsed() < FAILURE_LASTS);
                watch.seen().outage.or_else(|| self.failure.clone().filter(|_| is_recent))
            }
        }
    }

    pub(in crate::source) fn gauges(&self) -> Vec<Gauge> {
        // End offsets are unknown during an outage.
        let consumer = match &self.state {
            State::Reading(consumer, watch) if watch.seen().outage.is_none() => Some(consumer),
            _ => None,
        };
        let partitions = self.copying.partitions.iter();
        partitions
            .flat_map(|it| it.gauges(consumer.and_then(|of| of.current_lag(&it.id))))
            .collect()
    }

    pub(in crate::source) fn is_waiting(&self) -> bool {
        matches!(self.state, State::Opening(_)) || self.outage().is_some()
    }

    pub(in crate::source) fn note(&self) -> Option<String> {
        let Copying { syncs, partitions, .. } = &self.copying;
        let own = [
            self.outage(),
            syncs.as_ref().and_then(SyncWriter::failure),
            self.connectors_note.clone(),
        ];
        summary(own.into_iter().flatten().chain(partitions.iter().filter_map(Partition::note)))
    }
}
