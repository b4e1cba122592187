//! [`Topics`]: the traffic of the topics that have a replica on this broker.

use std::collections::BTreeMap;
use std::time::Duration;

use health::report::Sample;
use protocol::Uuid;

use super::history::{History, Interval};
use super::series::Series;
use crate::metrics::usage::Traffic;
use crate::partition::{HostedTopic, PartitionsView};

/// The maximum number of topics with a history, each of which takes about 5 KB.
const MAX_HISTORIES: usize = 2_000;
const HISTORY_INTERVAL: Duration = Duration::from_secs(15);

#[derive(Debug, Default)]
pub(super) struct Topics {
    pub(super) series: Series,
    /// The traffic of the current interval, and the history. Idle topics have no entry.
    active: BTreeMap<Uuid, (Traffic, History)>,
    /// The length of the current interval so far.
    elapsed: Duration,
}

impl Topics {
    /// Drains the topics' counters. At most `limit` topics have a separate series.
    pub(super) fn collect(&mut self, view: &PartitionsView, limit: usize) {
        let is_local = |topic: &HostedTopic| topic.online().next().is_some();
        self.series.prune(limit, |name| view.by_name(name).is_some_and(|topic| is_local(topic)));
        for topic in view.topics().filter(|topic| is_local(topic)) {
            let traffic = topic.usage.traffic.take();
            self.series.add(&topic.name, traffic);
            let fits = self.active.len() < MAX_HISTORIES || self.active.contains_key(&topic.id);
            if fits && !traffic.is_idle() {
                self.active.entry(topic.id).or_default().0 += traffic;
            }
        }
    }

    pub(super) fn end_interval(&mut self, view: &PartitionsView, interval: Interval) {
        self.elapsed += interval.length;
        if self.elapsed < HISTORY_INTERVAL {
            return;
        }
        let interval = Interval { length: std::mem::take(&mut self.elapsed), ..interval };
        self.active.retain(|id, (traffic, history)| {
            let Some(topic) = view.by_id(id) else { return false };
            history.push(interval, std::mem::take(traffic), topic.usage.produce_latency.take());
            history.has_traffic()
        });
    }

    pub(super) fn history(&self, id: &Uuid) -> Vec<Sample> {
        self.active.get(id).map_or_default(|(_, history)| history.samples())
    }
}
