//! The writes of a [`Coordinator`], from the decision to the answer.

use protocol::{ErrorCode, Str};

use super::{Answer, Coordinator, Held, Output};
use crate::Now;
use crate::record::{self, KeyValue};
use crate::transaction::{State, Transaction};

/// Names a write of one coordinator.
pub type WriteId = u64;

/// Records that belong into one batch.
#[derive(Debug)]
pub struct Write {
    pub id: WriteId,
    pub records: Vec<KeyValue>,
}

/// What becomes of a transactional id when its record is committed.
#[derive(Debug)]
pub(super) struct Change<W> {
    /// `None`: it is forgotten.
    pub(super) to: Option<Transaction>,
    /// Who is answered what then.
    pub(super) waiting: Option<(W, Answer)>,
}

impl<W> Coordinator<W> {
    /// Writes what a transactional id is next. Nothing else of it may be being written.
    pub(super) fn change(
        &mut self,
        id: &Str,
        to: Transaction,
        waiting: Option<(W, Answer)>,
        now: Now,
        out: &mut Vec<Output<W>>,
    ) {
        let record = record::encode(id, Some(&to));
        let known = self.ids.get_key_value(id).map(|(id, _)| id.clone());
        let id = known.unwrap_or_else(|| Str::copy(id));
        let held = self.ids.entry(id.clone()).or_insert_with(|| Held::new(None));
        held.change = Some(Change { to: Some(to), waiting });
        match record {
            Ok(record) => out.push(self.write(vec![record], vec![id])),
            Err(_) => self.not_appended(&id, ErrorCode::INVALID_REQUEST, now, out),
        }
    }

    pub(super) fn write(&mut self, records: Vec<KeyValue>, ids: Vec<Str>) -> Output<W> {
        let id = self.next_number();
        self.writes.insert(id, ids);
        Output::Append(Write { id, records })
    }

    /// The records of a write are in the log, the first of them at this offset, or the partition has refused them: then none is there.
    pub fn appended(
        &mut self,
        write: &Write,
        base_offset: Result<i64, ErrorCode>,
        now: Now,
    ) -> Vec<Output<W>> {
        let mut out = Vec::new();
        match base_offset {
            Ok(base_offset) => {
                let last = base_offset + write.records.len() as i64 - 1;
                self.uncommitted.push_back((last, write.id));
            }
            Err(error) => {
                for id in self.writes.remove(&write.id).unwrap_or_default() {
                    self.not_appended(&id, refusal(error), now, &mut out);
                }
                self.schedule(&mut out);
            }
        }
        out
    }

    fn not_appended(&mut self, id: &Str, error: ErrorCode, now: Now, out: &mut Vec<Output<W>>) {
        let Some(held) = self.ids.get_mut(id) else { return };
        let waiting = held.change.take().and_then(|change| change.waiting);
        out.extend(waiting.map(|(who, answer)| Output::Answer(who, answer.refused(error))));
        match &held.committed {
            None => drop(self.ids.remove(id)),
            Some(transaction) if transaction.state.is_ending() => self.go_on_later(id, now),
            Some(_) => {}
        }
    }

    /// Everything before this offset of the log is committed. Call it also when that comes late: transactions go on then.
    pub fn committed(&mut self, end_offset: i64, now: Now) -> Vec<Output<W>> {
        let mut out = Vec::new();
        while let Some((_, write)) = self.uncommitted.pop_front_if(|(last, _)| *last < end_offset) {
            for id in self.writes.remove(&write).unwrap_or_default() {
                self.changed(&id, now, &mut out);
            }
        }
        self.schedule(&mut out);
        out
    }

    fn changed(&mut self, id: &Str, now: Now, out: &mut Vec<Output<W>>) {
        let Some(held) = self.ids.get_mut(id) else { return };
        let Some(change) = held.change.take() else { return };
        out.extend(change.waiting.map(|(who, answer)| Output::Answer(who, answer)));
        let is_open = |of: &Option<Transaction>| {
            of.as_ref().is_some_and(|transaction| transaction.state == State::Ongoing)
        };
        let was_open = is_open(&held.committed);
        held.sending = None;
        held.committed = change.to;
        if held.committed.is_none() {
            self.ids.remove(id);
        } else if is_open(&held.committed) != was_open {
            self.set_deadline(id, now);
        }
        self.go_on(id, now, out);
    }

    /// The time of whoever waits for a write is up. It may be committed yet, so its transactional ids change only then.
    pub fn timed_out(&mut self, write: WriteId, error: ErrorCode) -> Vec<Output<W>> {
        let mut out = Vec::new();
        for id in self.writes.get(&write).into_iter().flatten() {
            let change = self.ids.get_mut(id).and_then(|held| held.change.as_mut());
            let waiting = change.and_then(|change| change.waiting.take());
            let answer = |(who, answer): (W, Answer)| (who, answer.refused(refusal(error)));
            out.extend(waiting.map(answer).map(|(who, answer)| Output::Answer(who, answer)));
        }
        out
    }
}

/// The answer to a producer when the partition refuses an append, or does not commit it in time.
fn refusal(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        | ErrorCode::NOT_ENOUGH_REPLICAS
        | ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND
        | ErrorCode::REQUEST_TIMED_OUT => ErrorCode::COORDINATOR_NOT_AVAILABLE,
        ErrorCode::NOT_LEADER_OR_FOLLOWER
        | ErrorCode::FENCED_LEADER_EPOCH
        | ErrorCode::UNKNOWN_LEADER_EPOCH
        | ErrorCode::KAFKA_STORAGE_ERROR => ErrorCode::NOT_COORDINATOR,
        ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE => {
            ErrorCode::UNKNOWN_SERVER_ERROR
        }
        other => other,
    }
}
