//! An idempotent producer (acks=all) that retries each batch with the same sequence number until it
//! is acknowledged.

use std::collections::VecDeque;

use bytes::Bytes;
use protocol::records::{Batch, BatchBuilder, Compression};
use protocol::{ErrorCode, Uuid};

use super::CHURN_TOPIC;
use super::client::{ANSWER_MS, Kind};
use super::message::{Call, Message, Reply};
use super::plan::Plan;
use super::world::World;

/// Batches to send to each partition after healing.
const LAST_BATCHES: u32 = 5;

pub(super) struct Producer {
    id: Option<i64>,
    asked: Option<(u64, u64)>,
    lanes: Vec<Lane>,
}

/// Per-partition producer state.
#[derive(Default)]
struct Lane {
    /// The topic's id. The state is reset if the topic is recreated.
    topic_id: Option<Uuid>,
    next_sequence: i32,
    queue: VecDeque<Out>,
    written: usize,
    /// The sequence number following the last acknowledged one, initially 0.
    acknowledged: i32,
    /// Offset of the last acknowledged batch.
    acknowledged_at: i64,
    after_healing: u32,
}

/// A batch that is not acknowledged yet.
struct Out {
    number: usize,
    bytes: Bytes,
    sequence: i32,
    crc: u32,
    /// Request ids of all attempts.
    ids: Vec<u64>,
    /// Retry deadline.
    until: u64,
}

impl Producer {
    pub(super) fn new(plan: &Plan) -> Self {
        let lanes = (0..plan.lanes()).map(|_| Lane::default()).collect();
        Self { id: None, asked: None, lanes }
    }

    /// Restarts as a new producer. Unacknowledged batches may or may not have been written.
    fn start_over(&mut self) {
        (self.id, self.asked) = (None, None);
        for lane in &mut self.lanes {
            let Lane { topic_id, after_healing, .. } = *lane;
            *lane = Lane { topic_id, after_healing, ..Lane::default() };
        }
    }

    /// Returns whether all batches are acknowledged, including some sent to each existing partition
    /// after healing.
    pub(super) fn is_done(&self, topics: impl Fn(i32) -> Option<Uuid>) -> bool {
        let done = |lane: &Lane| lane.queue.is_empty() && lane.after_healing >= LAST_BATCHES;
        (0..).zip(&self.lanes).all(|(index, lane)| match topics(index) {
            Some(topic) => lane.topic_id == Some(topic) && done(lane),
            None => true,
        })
    }
}

impl Lane {
    /// Counts batches since the first unacknowledged one. A leader deduplicates only the last five.
    fn window(&self) -> usize {
        self.queue.front().map_or(0, |first| self.written - first.number)
    }
}

impl World {
    pub(super) fn producer_acts(&mut self, client: usize) {
        let now = self.now();
        let of = &mut self.clients[client];
        let id = of.next_id + 1;
        let Kind::Producer(producer) = &mut of.kind else { return };
        let Some(pid) = producer.id else {
            if producer.asked.is_none_or(|(_, until)| now >= until) {
                producer.asked = Some((id, now + 300));
                of.next_id = id;
                let anybody = self.random.usize(..self.machines.len());
                let to = self.controller().unwrap_or(anybody);
                self.client_sends(client, to, Message::Call { id, call: Call::ProducerIds });
            }
            return;
        };
        for lane in 0..self.plan.lanes() as usize {
            let topic_id = self.clients[client].topic_of(&self.plan, lane as i32);
            let Kind::Producer(producer) = &mut self.clients[client].kind else { return };
            let of = &mut producer.lanes[lane];
            if of.topic_id != topic_id {
                *of = Lane { topic_id, ..Lane::default() };
            }
            if topic_id.is_none() {
                continue;
            }
            self.write(client, pid, lane);
            self.send_lane(client, lane);
        }
    }

    /// Creates a batch if the window allows.
    fn write(&mut self, client: usize, pid: i64, lane: usize) {
        let (healed, in_flight) = (self.healed, self.plan.in_flight);
        let churns = self.plan.lane(lane as i32).0 == CHURN_TOPIC;
        let wanted = self.random.u8(..3) > 0;
        let count = self.random.usize(1..4);
        let size = self.random.usize(1..60);
        let Kind::Producer(producer) = &mut self.clients[client].kind else { return };
        let of = &mut producer.lanes[lane];
        // Send the first batch alone, as on a new connection: messages can be reordered, and a
        // leader accepts any sequence from an unknown producer.
        let in_flight = if of.acknowledged > 0 { in_flight } else { 1 };
        if !wanted || of.window() >= in_flight || of.after_healing >= LAST_BATCHES {
            return;
        }
        let mut builder = BatchBuilder::new(Compression::None);
        for n in 0..count {
            let sequence = of.next_sequence + n as i32;
            // Include the topic id to distinguish records of earlier topics with this name.
            let topic = of.topic_id.filter(|_| churns).map(|id| id.to_string()).unwrap_or_default();
            let value = format!("{pid}-{lane}-{topic}{sequence}-{:size$}", "");
            // The producer may choose any timestamp.
            if builder.append(1_780_000_000_000, None, Some(value.as_bytes()), &[]).is_err() {
                return;
            }
        }
        builder.set_producer(pid, 0, of.next_sequence);
        let Ok(bytes) = builder.build() else { return };
        let Ok(batch) = Batch::parse(&bytes) else { return };
        of.next_sequence += count as i32;
        of.after_healing += u32::from(healed);
        let (crc, sequence) = (batch.header().crc, batch.header().base_sequence);
        let number = of.written;
        of.written += 1;
        of.queue.push_back(Out { number, bytes, sequence, crc, ids: Vec::new(), until: 0 });
    }

    /// Sends due batches in order. Retrying a batch also resends all later ones.
    fn send_lane(&mut self, client: usize, lane: usize) {
        let now = self.now();
        let Some((key, leader, _)) = self.clients[client].lane_leader(&self.plan, lane) else {
            return;
        };
        let of = &mut self.clients[client];
        let mut next_id = of.next_id;
        let Kind::Producer(producer) = &mut of.kind else { return };
        let mut sends = Vec::new();
        for out in &mut producer.lanes[lane].queue {
            if out.until <= now {
                next_id += 1;
                out.ids.push(next_id);
                out.until = now + ANSWER_MS;
                sends.push(Message::Produce { id: next_id, key, batch: out.bytes.clone() });
            }
        }
        of.next_id = next_id;
        for message in sends {
            self.client_sends(client, leader, message);
        }
    }

    pub(super) fn produced(
        &mut self,
        client: usize,
        id: u64,
        result: Result<i64, ErrorCode>,
    ) -> Result<(), String> {
        let retry = self.now() + self.random.u64(5..60);
        let Kind::Producer(producer) = &mut self.clients[client].kind else { return Ok(()) };
        let pid = producer.id;
        let found = producer.lanes.iter_mut().enumerate().find_map(|(index, lane)| {
            let at = lane.queue.iter().position(|out| out.ids.contains(&id))?;
            Some((index, lane, at))
        });
        let Some((index, lane, at)) = found else { return Ok(()) };
        let Some(topic_id) = lane.topic_id else { return Ok(()) };
        let key = (topic_id, self.plan.lane(index as i32).1);
        // An old batch was accepted twice (see below), and a later leader with both copies returned
        // the first.
        let next = pid.and_then(|pid| self.checker.next_sequence(&key, (pid, 0)));
        let went_back = next.is_some_and(|next| next < lane.acknowledged);
        match result {
            Ok(base) => {
                let Some(out) = lane.queue.remove(at) else { return Ok(()) };
                let sequence = out.sequence;
                // The leader lost the producer's state with its deleted records. It accepted an old
                // batch again and now rejects new ones.
                let again = sequence < lane.acknowledged && base > lane.acknowledged_at;
                if sequence >= lane.acknowledged {
                    (lane.acknowledged, lane.acknowledged_at) = (sequence + 1, base);
                }
                if again {
                    producer.start_over();
                }
                self.say(|| {
                    format!(
                        "{base} of {index} is acknowledged to client {client}, sequence {sequence}"
                    )
                });
                self.checker.acknowledge(key, base, out.crc)
            }
            // A leader that lost a producer's state with its deleted records accepts any sequence,
            // then rejects earlier ones (KIP-360). Kafka's clients bump the epoch in that case.
            // Otherwise this is a leader bug, unless the batch overtook its predecessor, so retry
            // until it is accepted.
            Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)
                if lane.acknowledged > lane.queue[at].sequence
                    || went_back
                    || self.checker.has_lost(&key) =>
            {
                producer.start_over();
                self.say(|| format!("client {client} continues as another producer"));
                Ok(())
            }
            Err(error) => {
                let out = &mut lane.queue[at];
                let sequence = out.sequence;
                if out.ids.last() == Some(&id) {
                    out.until = retry;
                }
                self.say(|| {
                    format!("client {client}'s batch {sequence} to {index}: {}", error.name())
                });
                self.ask_metadata(client);
                Ok(())
            }
        }
    }

    pub(super) fn producer_is_told(
        &mut self,
        client: usize,
        id: u64,
        reply: Reply,
    ) -> Result<(), String> {
        let Kind::Producer(producer) = &mut self.clients[client].kind else { return Ok(()) };
        if producer.id.is_some() || producer.asked.is_none_or(|(asked, _)| asked != id) {
            return Ok(());
        }
        if let Reply::ProducerIds(first) = reply {
            producer.id = Some(first);
            return self.checker.producer_id_given(first);
        }
        Ok(())
    }
}
