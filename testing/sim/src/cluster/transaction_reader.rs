//! A `read_committed` consumer that reads the data topic from the beginning.

use std::collections::{BTreeMap, BTreeSet};

use protocol::ErrorCode;
use protocol::records::{Batch, TransactionMarker, batches};

use super::client::{ANSWER_MS, Kind};
use super::message::{Key, Message};
use super::plan::Plan;
use super::transaction_message::{Stable, TransactionMessage};
use super::world::World;

pub(super) struct Reader {
    lanes: Vec<Lane>,
}

/// A visible record: transaction number, then partition and record number within it.
type Found = (i64, (i32, u32));

#[derive(Clone, Copy)]
struct Asked {
    id: u64,
    key: Key,
    /// The last known leader epoch.
    epoch: i32,
    /// Whether the request went to a replica that may be a follower.
    elsewhere: bool,
    until: u64,
}

#[derive(Default)]
struct Lane {
    position: i64,
    /// The in-flight request.
    asked: Option<Asked>,
    /// Forces the next read to go to the leader.
    leader_next: bool,
    /// The most recently reported last stable offset, by leader epoch.
    ends: BTreeMap<i32, i64>,
}

impl Reader {
    pub(super) fn new(plan: &Plan) -> Self {
        Self { lanes: (0..plan.data_partitions).map(|_| Lane::default()).collect() }
    }

    pub(super) fn position(&self, lane: i32) -> i64 {
        self.lanes[lane as usize].position
    }
}

impl World {
    pub(super) fn reader_acts(&mut self, client: usize) {
        let now = self.now();
        for index in 0..self.plan.data_partitions {
            let anybody = self.random.usize(..self.machines.len());
            let elsewhere = self.plan.follower_reads && self.random.bool();
            let elsewhere = elsewhere && self.machines[anybody].process.is_some();
            let of = &mut self.clients[client];
            let Some((key, leader, leader_epoch)) = of.lane_leader(&self.plan, index as usize)
            else {
                continue;
            };
            let id = of.id();
            let Kind::Reader(reader) = &mut of.kind else { return };
            let lane = &mut reader.lanes[index as usize];
            if lane.asked.is_some_and(|asked| now < asked.until) {
                continue;
            }
            let elsewhere = elsewhere && !std::mem::take(&mut lane.leader_next);
            let (epoch, until) = (leader_epoch, now + ANSWER_MS);
            lane.asked = Some(Asked { id, key, epoch, elsewhere, until });
            let offset = lane.position;
            let message = TransactionMessage::Read { id, key, leader_epoch, offset, elsewhere };
            let to = if elsewhere { anybody } else { leader };
            self.client_sends(client, to, Message::Transaction(Box::new(message)));
        }
    }

    pub(super) fn is_read(
        &mut self,
        client: usize,
        id: u64,
        result: Result<Stable, ErrorCode>,
    ) -> Result<(), String> {
        let Kind::Reader(reader) = &mut self.clients[client].kind else { return Ok(()) };
        let asked = |lane: &Lane| lane.asked.is_some_and(|asked| asked.id == id);
        let Some(index) = reader.lanes.iter().position(asked) else { return Ok(()) };
        let lane = &mut reader.lanes[index];
        let Some(Asked { key, epoch, elsewhere, .. }) = lane.asked.take() else { return Ok(()) };
        lane.leader_next = elsewhere;
        let stable = match result {
            Ok(stable) => stable,
            Err(ErrorCode::OFFSET_OUT_OF_RANGE) if !elsewhere => {
                return Err(format!("{} of {} was read, and is unknown now", lane.position, key.1));
            }
            Err(_) => {
                self.ask_metadata(client);
                return Ok(());
            }
        };
        if !elsewhere {
            let known = lane.ends.entry(epoch).or_default();
            if stable.end < *known {
                return Err(format!(
                    "{known} of {} was stable in epoch {epoch}, and now {} is",
                    key.1, stable.end
                ));
            }
            *known = stable.end;
        }
        let (position, found) = visible(lane.position, stable)?;
        lane.position = position;
        found
            .into_iter()
            .try_for_each(|(number, record)| self.checker.transactions.read(client, number, record))
    }
}

/// Returns the complete batches from `position` and whether each is visible. As in Kafka's
/// consumers, markers and aborted batches are hidden.
pub(super) fn pick(position: i64, stable: Stable) -> Vec<(Batch, bool)> {
    let Stable { bytes, mut aborted, .. } = stable;
    aborted.sort_by_key(|of| of.first_offset);
    let (mut aborted, mut now) = (aborted.into_iter().peekable(), BTreeSet::new());
    let mut picked = Vec::new();
    // The last batch may be truncated.
    for batch in batches(bytes).map_while(Result::ok) {
        let header = batch.header();
        if header.next_offset() <= position {
            continue;
        }
        while let Some(of) = aborted.next_if(|of| of.first_offset <= header.last_offset()) {
            now.insert(of.producer_id);
        }
        if TransactionMarker::of(&batch).is_some_and(|marker| !marker.is_commit) {
            now.remove(&header.producer_id);
        }
        let is_aborted = header.is_transactional() && now.contains(&header.producer_id);
        let is_shown = !header.is_control() && !is_aborted;
        picked.push((batch, is_shown));
    }
    picked
}

/// Returns the next fetch position and the visible transactional records.
fn visible(mut position: i64, stable: Stable) -> Result<(i64, Vec<Found>), String> {
    let (end, mut found) = (stable.end, Vec::new());
    for (batch, is_shown) in pick(position, stable) {
        let header = batch.header();
        if header.base_offset > position || header.next_offset() > end {
            let base = header.base_offset;
            return Err(format!("a reader at {position} was given {base}, and {end} is stable"));
        }
        position = header.next_offset();
        if is_shown && header.is_transactional() {
            found.extend(records(&batch)?);
        }
    }
    Ok((position, found))
}

fn records(batch: &Batch) -> Result<Vec<Found>, String> {
    let mut found = Vec::new();
    for record in batch.records().map_err(|error| error.to_string())? {
        let value = record.map_err(|error| error.to_string())?.value.unwrap_or_default();
        let text = String::from_utf8_lossy(&value);
        let mut parts = text.split('/');
        let read = (parts.next(), parts.next(), parts.next());
        let (Some(number), Some(lane), Some(record)) = read else {
            return Err(format!("'{text}' is no record of a transaction"));
        };
        let parsed = (number.parse(), lane.parse(), record.parse());
        let (Ok(number), Ok(lane), Ok(record)) = parsed else {
            return Err(format!("'{text}' is no record of a transaction"));
        };
        found.push((number, (lane, record)));
    }
    Ok(found)
}
