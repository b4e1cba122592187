//! A coordinator with its partition and the cluster's topics.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use protocol::{ErrorCode, Str, Uuid};

use crate::assignors::Partitions;
use crate::consumer::{
    ConsumerConfigs, ConsumerGroup, ConsumerHeartbeat, ConsumerSettings, Topic, Topics,
};
use crate::coordinator::{Answer, Output, WriteId};
use crate::record::KeyValue;
use crate::streams::StreamsConfigs;
use crate::uncommitted::LogEntry;
use crate::{Coordinator, GroupSettings, Now, Replay};

pub(crate) const GROUP: &str = "g";

const CLASSIC: GroupSettings = GroupSettings {
    initial_rebalance_delay_ms: 0,
    min_session_timeout_ms: 1,
    max_session_timeout_ms: 60_000,
    max_size: 10,
};

#[derive(Debug, Clone, Default)]
pub(crate) struct Cluster {
    topics: BTreeMap<Str, Topic>,
    /// The offset of its metadata log.
    pub(crate) offset: i64,
    created: i64,
}

impl Topics for Cluster {
    fn by_name(&self, name: &str) -> Option<Topic> {
        self.topics.get(name).cloned()
    }

    fn by_id(&self, id: &Uuid) -> Option<Topic> {
        self.topics.values().find(|topic| topic.id == *id).cloned()
    }

    fn last_created(&self) -> i64 {
        self.created
    }
}

#[derive(Debug)]
pub(crate) struct World {
    pub(crate) coordinator: Coordinator<u32>,
    pub(crate) log: Vec<KeyValue>,
    pub(crate) committed: usize,
    /// End offsets of the current leader's batches.
    pub(crate) ends: Vec<usize>,
    /// Pending writes and their end offsets.
    open: VecDeque<(WriteId, usize)>,
    pub(crate) append_error: Option<ErrorCode>,
    pub(crate) responses: BTreeMap<u32, Answer>,
    pub(crate) regex_queries: Vec<Vec<Str>>,
    wakes: BTreeSet<(u64, Str)>,
    pub(crate) now_ms: u64,
    pub(crate) cluster: Cluster,
    pub(crate) configs: ConsumerConfigs,
    pub(crate) streams_configs: StreamsConfigs,
    pub(crate) last_request: u32,
}

pub(crate) fn now(now_ms: u64) -> Now {
    Now { monotonic_ms: now_ms, wall_ms: 1_000_000 + now_ms as i64 }
}

pub(crate) fn settings() -> ConsumerSettings {
    ConsumerSettings {
        session_timeout_ms: 1_000,
        session_timeouts_ms: 100..=10_000,
        assignment_interval_ms: 0,
        ..ConsumerSettings::default()
    }
}

/// Derives a topic id from its creation offset in the metadata log.
fn topic_id(offset: i64) -> Uuid {
    Uuid::from_random((offset as u128) << 64 | 1)
}

impl World {
    pub(crate) fn new(topics: &[(&'static str, i32)]) -> Self {
        let configs = ConsumerConfigs { all: settings(), ..ConsumerConfigs::default() };
        let (coordinator, _) = Coordinator::new(Replay::default().finish(now(0)), CLASSIC);
        let mut world = Self {
            coordinator,
            log: Vec::new(),
            committed: 0,
            ends: Vec::new(),
            open: VecDeque::new(),
            append_error: None,
            responses: BTreeMap::new(),
            regex_queries: Vec::new(),
            wakes: BTreeSet::new(),
            now_ms: 0,
            cluster: Cluster::default(),
            configs,
            streams_configs: StreamsConfigs::default(),
            last_request: 0,
        };
        topics.iter().for_each(|(name, partitions)| world.put_topic(name, *partitions));
        world.fail_over(0);
        world
    }

    pub(crate) fn now(&self) -> Now {
        now(self.now_ms)
    }

    /// Creates or resizes a topic. Zero partitions deletes it.
    pub(crate) fn put_topic(&mut self, name: &str, partitions: i32) {
        self.cluster.offset += 1;
        let offset = self.cluster.offset;
        if partitions == 0 {
            self.cluster.topics.remove(name);
        } else if let Some(topic) = self.cluster.topics.get_mut(name) {
            topic.partitions = partitions;
        } else {
            let topic = Topic { name: Str::copy(name), id: topic_id(offset), partitions };
            self.cluster.topics.insert(Str::copy(name), topic);
            self.cluster.created = offset;
        }
        self.coordinator.set_topics(Arc::new(self.cluster.clone()));
    }

    pub(crate) fn id_of(&self, topic: &str) -> Uuid {
        self.cluster.topics[topic].id
    }

    pub(crate) fn exists(&self, topic: &str) -> bool {
        self.cluster.topics.contains_key(topic)
    }

    pub(crate) fn partitions_of(&self, topic: &str) -> usize {
        self.cluster.topics[topic].partitions as usize
    }

    /// Fails over to a leader that has the first `kept` records.
    pub(crate) fn fail_over(&mut self, kept: usize) {
        self.log.truncate(kept);
        self.committed = kept;
        self.ends.clear();
        self.open.clear();
        self.regex_queries.clear();
        let shard = replay(&self.log).finish(self.now());
        let topics = Arc::new(self.cluster.clone());
        let configs = (Arc::new(self.configs.clone()), Arc::new(self.streams_configs.clone()));
        let (coordinator, out) = Coordinator::with_configs(shard, CLASSIC, configs, topics);
        self.coordinator = coordinator;
        self.wakes.clear();
        self.execute(out);
    }

    pub(crate) fn execute(&mut self, out: Vec<Output<u32>>) {
        let mut out = VecDeque::from(out);
        while let Some(output) = out.pop_front() {
            match output {
                Output::Append(write) => {
                    let result = self.append_error.take().map_or(Ok(self.log.len() as i64), Err);
                    if result.is_ok() {
                        self.log.extend(write.records.iter().cloned());
                        self.ends.push(self.log.len());
                        self.open.push_back((write.id, self.log.len()));
                    }
                    out.extend(self.coordinator.appended(&write, result, now(self.now_ms)));
                }
                Output::Answer(waiter, response) => {
                    assert!(
                        self.responses.insert(waiter, response).is_none(),
                        "{waiter} has two answers"
                    );
                }
                Output::WakeAt(group, at_ms) => drop(self.wakes.insert((at_ms, group))),
                Output::Match(_, regexes) => self.regex_queries.push(regexes),
            }
        }
    }

    pub(crate) fn commit_log(&mut self) {
        while let Some((write, end)) = self.open.pop_front() {
            self.committed = end;
            self.coordinator.committed(end as i64, now(self.now_ms));
            let out = self.coordinator.written(write, Ok(()), now(self.now_ms));
            self.execute(out);
        }
    }

    /// Times out the oldest write, which may still be committed.
    pub(crate) fn time_out(&mut self) {
        if let Some((write, _)) = self.open.pop_front() {
            let late = Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
            let out = self.coordinator.written(write, late, now(self.now_ms));
            self.execute(out);
        }
    }

    /// Advances the clock, firing each timer at its deadline.
    pub(crate) fn pass(&mut self, ms: u64) {
        let until = self.now_ms + ms;
        while let Some((at_ms, group)) = self.wakes.first().cloned().filter(|(at, _)| *at <= until)
        {
            self.wakes.pop_first();
            self.now_ms = self.now_ms.max(at_ms);
            let out = self.coordinator.wake(&group, at_ms, now(self.now_ms));
            self.execute(out);
        }
        self.now_ms = until;
    }

    /// Sends a heartbeat and returns its request number.
    pub(crate) fn send(&mut self, request: ConsumerGroupHeartbeatRequest) -> u32 {
        self.last_request += 1;
        let heartbeat = ConsumerHeartbeat {
            request,
            version: 1,
            fresh_member_id: "fresh".into(),
            client_id: "client".into(),
            client_host: "/127.0.0.1".into(),
        };
        let out =
            self.coordinator.consumer_heartbeat(&heartbeat, self.last_request, now(self.now_ms));
        self.execute(out);
        self.last_request
    }

    pub(crate) fn response(&mut self, request: u32) -> Option<ConsumerGroupHeartbeatResponse> {
        match self.responses.remove(&request)? {
            Answer::Heartbeat(response) => Some(response),
            other => panic!("{other:?}"),
        }
    }

    /// Sends a heartbeat, and waits until it is answered.
    pub(crate) fn request(
        &mut self,
        request: ConsumerGroupHeartbeatRequest,
    ) -> ConsumerGroupHeartbeatResponse {
        let request = self.send(request);
        self.commit_log();
        self.response(request).expect("the coordinator responds")
    }

    pub(crate) fn error(&mut self, request: ConsumerGroupHeartbeatRequest) -> ErrorCode {
        ErrorCode(self.request(request).error_code)
    }

    /// Returns the group's latest state.
    pub(crate) fn group(&self) -> Option<&ConsumerGroup> {
        self.coordinator.cell(GROUP)?.latest()
    }

    /// Checks the latest and committed states against the log.
    pub(crate) fn check_log(&self) {
        let read = |log: &[KeyValue]| replay(log).finish::<u32>(self.now()).cells.remove(GROUP);
        let latest = read(&self.log);
        assert_eq!(self.group(), latest.as_ref().and_then(|cell| cell.latest()), "as the log says");
        let committed = read(&self.log[..self.committed]);
        let shown = self.coordinator.cell(GROUP).and_then(|cell| cell.consumer_group());
        assert_eq!(shown, committed.as_ref().and_then(|cell| cell.consumer_group()));
    }
}

pub(crate) fn replay(log: &[KeyValue]) -> Replay {
    let mut replay = Replay::default();
    for (offset, (key, value)) in log.iter().enumerate() {
        replay.apply_logged(LogEntry::read((key, value.as_ref()), offset as i64, None).unwrap());
    }
    replay
}

pub(crate) fn join(id: &str, topics: &[&str]) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: Str::copy(id),
        rebalance_timeout_ms: 500,
        subscribed_topic_names: Some(topics.iter().map(|topic| Str::copy(topic)).collect()),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    }
}

/// Builds a heartbeat without changes.
pub(crate) fn heartbeat(id: &str, epoch: i32) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: Str::copy(id),
        member_epoch: epoch,
        rebalance_timeout_ms: -1,
        ..ConsumerGroupHeartbeatRequest::default()
    }
}

/// Builds a heartbeat that reports owned partitions.
pub(crate) fn has(id: &str, epoch: i32, owned: &Partitions) -> ConsumerGroupHeartbeatRequest {
    let topics = owned.iter().map(|(topic, of)| TopicPartitions {
        topic_id: *topic,
        partitions: of.iter().copied().collect(),
    });
    ConsumerGroupHeartbeatRequest {
        topic_partitions: Some(topics.collect()),
        ..heartbeat(id, epoch)
    }
}

pub(crate) fn assigned(response: &ConsumerGroupHeartbeatResponse) -> Option<Partitions> {
    let topics = response.assignment.as_ref()?.topic_partitions.iter();
    Some(topics.map(|t| (t.topic_id, t.partitions.iter().copied().collect())).collect())
}
