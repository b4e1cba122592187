//! A coordinator fixture in which tests control commits and marker responses.

mod endings;
mod invariants;
mod loading;
mod queue;
mod random;
mod requests;
mod time;

use std::collections::VecDeque;

use super::*;
use crate::record::{self, KeyValue};
use crate::transaction::{Initialize, State, TopicPartition};

const V0: TransactionVersion = TransactionVersion::V0;
const V1: TransactionVersion = TransactionVersion::V1;
const V2: TransactionVersion = TransactionVersion::V2;
const TIMEOUT_MS: i32 = 1_000;
/// `max.message.bytes`
const MAX_MESSAGE_BYTES: usize = 1_000_000;
const SETTINGS: Settings = Settings {
    max_timeout_ms: 60_000,
    id_expiration_ms: 1_000_000,
    abort_interval_ms: 100,
    expiration_interval_ms: 10_000,
};

/// A coordinator and its log. Requests are identified by number.
struct Partition {
    coordinator: Coordinator<u32>,
    epoch: i32,
    log: Vec<KeyValue>,
    /// Error to return from the next append.
    append_error: Option<ErrorCode>,
    responses: Vec<(u32, Answer)>,
    markers: Vec<Markers>,
    writes: VecDeque<WriteId>,
    pending_allocations: Vec<u64>,
    /// Whether the test completes producer id allocations manually.
    defers_allocations: bool,
    next_producer_id: i64,
    now: Now,
}

impl Partition {
    fn new(cluster: TransactionVersion) -> Self {
        Self::load(Vec::new(), 1, cluster, Now { monotonic_ms: 0, wall_ms: 5_000 })
    }

    /// Loads the log as a new leader would.
    fn load(log: Vec<KeyValue>, epoch: i32, cluster: TransactionVersion, now: Now) -> Self {
        let mut replay = Replay::default();
        for (key, value) in &log {
            replay.apply(record::decode(key, value.as_ref()).unwrap());
        }
        let (coordinator, out) = Coordinator::new(replay, epoch, cluster, SETTINGS, now);
        let mut new = Self {
            coordinator,
            epoch,
            log,
            append_error: None,
            responses: Vec::new(),
            markers: Vec::new(),
            writes: VecDeque::new(),
            pending_allocations: Vec::new(),
            defers_allocations: false,
            next_producer_id: 100 * i64::from(epoch),
            now,
        };
        new.execute(out);
        new
    }

    /// Moves leadership to another broker.
    fn move_leadership(self) -> Self {
        Self::load(self.log, self.epoch + 1, self.coordinator.cluster, self.now)
    }

    fn execute(&mut self, out: Vec<Output<u32>>) {
        let mut out = VecDeque::from(out);
        while let Some(output) = out.pop_front() {
            match output {
                Output::Append(write) => {
                    let bytes: usize = write.records.iter().map(|(key, _)| key.len()).sum();
                    let append_error =
                        (bytes > MAX_MESSAGE_BYTES).then_some(ErrorCode::MESSAGE_TOO_LARGE);
                    let append_error = self.append_error.take().or(append_error);
                    let result = append_error.map_or(Ok(self.log.len() as i64), Err);
                    if result.is_ok() {
                        self.log.extend(write.records.iter().cloned());
                        self.writes.push_back(write.id);
                    }
                    out.extend(self.coordinator.appended(&write, result, self.now));
                }
                Output::Answer(waiter, response) => self.responses.push((waiter, response)),
                Output::Mark(markers) => self.markers.push(markers),
                Output::NewProducerId(number) if self.defers_allocations => {
                    self.pending_allocations.push(number);
                }
                Output::NewProducerId(number) => {
                    self.next_producer_id += 1;
                    let id = Ok(self.next_producer_id);
                    out.extend(self.coordinator.producer_id(number, id, self.now));
                }
                // Tests call `wake` unconditionally.
                Output::WakeAt(_) => {}
            }
        }
    }

    fn init(&mut self, waiter: u32, expected: Option<Producer>) {
        let request = Initialize { timeout_ms: Some(TIMEOUT_MS), expected };
        let out = self.coordinator.init_producer_id(&"a".into(), request, waiter, self.now);
        self.execute(out);
    }

    fn add(&mut self, waiter: u32, producer: Producer, partition: i32) {
        let partitions = [("t".into(), partition)];
        let id = "a".into();
        let out = self.coordinator.add_partitions(&id, producer, &partitions, V2, waiter, self.now);
        self.execute(out);
    }

    fn end(&mut self, waiter: u32, producer: Producer, commit: bool, version: TransactionVersion) {
        let end = End { producer, commit, version };
        let out = self.coordinator.end(&"a".into(), end, waiter, self.now);
        self.execute(out);
    }

    fn commit(&mut self) {
        self.writes.clear();
        let out = self.coordinator.committed(self.log.len() as i64, self.now);
        self.execute(out);
    }

    /// Times out the oldest write.
    fn time_out(&mut self) {
        let write = self.writes.pop_front().unwrap();
        let out = self.coordinator.timed_out(write, ErrorCode::REQUEST_TIMED_OUT);
        self.execute(out);
    }

    /// Responds with `error` for all partitions of `markers`.
    fn mark(&mut self, markers: &Markers, error: ErrorCode) {
        let responses: Vec<(TopicPartition, ErrorCode)> =
            markers.partitions.iter().map(|partition| (partition.clone(), error)).collect();
        let out = self.coordinator.marked(markers, responses, self.now);
        self.execute(out);
    }

    /// Completes all pending work successfully.
    fn settle(&mut self) {
        self.commit();
        while let Some(markers) = self.markers.pop() {
            self.mark(&markers, ErrorCode::NONE);
            self.commit();
        }
        self.commit();
    }

    fn advance_time(&mut self, ms: u64) {
        self.now.monotonic_ms += ms;
        self.now.wall_ms += ms as i64;
        let out = self.coordinator.wake(self.now);
        self.execute(out);
    }

    /// Returns the single response since the last call.
    fn response(&mut self) -> (u32, Answer) {
        let response = self.responses.pop().expect("no answer");
        assert!(self.responses.is_empty(), "{:?}", self.responses);
        response
    }

    fn producer(&mut self) -> Producer {
        self.init(0, None);
        self.settle();
        match self.response() {
            (0, Answer::Initialized(Ok(producer))) => producer,
            other => panic!("{other:?}"),
        }
    }

    /// Returns a producer with an open transaction on partition 0.
    fn open(&mut self) -> Producer {
        let producer = self.producer();
        self.add(0, producer, 0);
        self.settle();
        assert_eq!(self.response(), (0, Answer::Added(Ok(()))));
        producer
    }

    fn state(&self) -> Option<State> {
        let entry = self.coordinator.ids.get("a")?;
        entry.committed.as_ref().map(|transaction| transaction.state)
    }
}

fn after(producer: Producer) -> Producer {
    Producer { epoch: producer.epoch + 1, ..producer }
}
