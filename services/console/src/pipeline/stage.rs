//! [`Stage`]: something that reads or writes topics.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use client::TopicPartition;
use serde::Serialize;

use crate::Error;
use crate::groups::lag::Lag;
use crate::paging::Listing;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) enum Kind {
    Source,
    App,
    Sink,
    #[default]
    Group,
}

/// The state that a stage reports.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum State {
    #[default]
    Running,
    Starting,
    Paused,
    /// A group without members.
    Empty,
    Waiting(String),
    Failed(String),
    Unknown(Error),
}

/// The oldest unconsumed record of a stage.
#[derive(Debug, Clone)]
pub(super) struct Head {
    pub(super) partition: TopicPartition,
    pub(super) offset: i64,
    /// When the console first saw the stage at this offset.
    pub(super) since: Instant,
}

impl Head {
    pub(super) fn elapsed(&self, now: Instant) -> Duration {
        now - self.since
    }
}

/// A connector, an app or another consumer group, as last inspected.
#[derive(Debug, Clone, Default)]
pub(super) struct Stage {
    /// The stage's page, which is also its id.
    pub(super) url: String,
    pub(super) name: String,
    pub(super) kind: Kind,
    pub(super) state: State,
    /// Why its manifest cannot be applied.
    pub(super) stalled: Option<String>,
    pub(super) group: Option<String>,
    pub(super) tasks: usize,
    pub(super) failed_records: u64,
    /// The topics that it reads, with the lag in records.
    pub(super) inputs: BTreeMap<String, i64>,
    pub(super) outputs: Vec<String>,
    /// The number of topics left out of `inputs` and `outputs`.
    pub(super) omitted_topics: usize,
    pub(super) lag: Lag,
    pub(super) head: Option<Head>,
    /// A partition whose committed offset is past the end of its log.
    pub(super) past_end: Option<TopicPartition>,
    /// Whether the group commits without joining, so that its consumers are invisible.
    pub(super) is_manually_assigned: bool,
    /// Records read per second.
    pub(super) rate: Option<f64>,
}

impl Stage {
    pub(super) fn topics(&self) -> impl Iterator<Item = &String> {
        self.inputs.keys().chain(&self.outputs)
    }

    pub(super) fn matches(&self, filter: &Listing) -> bool {
        self.topics().chain([&self.name]).any(|name| filter.matches(name))
    }

    pub(super) fn add_input(&mut self, topic: String) {
        self.inputs.entry(topic).or_default();
    }

    pub(super) fn feeds(&self, other: &Self) -> bool {
        self.outputs.iter().any(|topic| other.inputs.contains_key(topic))
    }

    /// Keeps at most `limit` inputs and outputs each: the preferred ones, then those with most lag.
    pub(super) fn limit_topics(&mut self, limit: usize, is_preferred: &dyn Fn(&str) -> bool) {
        let before = self.topics().count();
        let mut inputs = Vec::from_iter(std::mem::take(&mut self.inputs));
        inputs.sort_by_key(|(topic, lag)| (!is_preferred(topic), -lag));
        self.inputs.extend(inputs.into_iter().take(limit));
        self.outputs.sort_by_key(|topic| !is_preferred(topic));
        self.outputs.truncate(limit);
        self.omitted_topics += before - self.topics().count();
    }

    /// Keeps the time since which the stage has been at the same record.
    pub(super) fn inherit_head_since(&mut self, previous: &Self) {
        if let (Some(head), Some(old)) = (&mut self.head, &previous.head)
            && (&head.partition, head.offset) == (&old.partition, old.offset)
            && self.state == previous.state
        {
            head.since = old.since;
        }
    }
}
