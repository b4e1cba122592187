//! Records that are appended, and who waits until they are committed.

use bytes::Bytes;
use groups::EndedTransaction;
use protocol::ErrorCode;
use replica::Changed;

use super::event::Task;
use super::hosted::{Appended, Check};
use super::message::{Key, Message};
use super::waits::{CommitWait, Waited};
use super::world::World;
use super::{CHURN_TOPIC, COMMIT_MS, Mistake, PRODUCE_MS};

impl World {
    pub(super) fn produce(
        &mut self,
        machine: usize,
        from: usize,
        id: u64,
        key: Key,
        batch: &Bytes,
    ) {
        match self.append(machine, key, batch) {
            Ok(appended) => {
                let what = Waited::Produced { was_fenced: None };
                self.wait(machine, key, (from, id), what, appended);
            }
            Err(error) => self.send(machine, from, Message::Produced { id, result: Err(error) }),
        }
    }

    pub(super) fn append(
        &mut self,
        machine: usize,
        key: Key,
        batch: &Bytes,
    ) -> Result<Appended, ErrorCode> {
        self.append_checked(machine, key, batch, Check::Client(None))
    }

    /// Appends a batch that is one of its producer as far as `check` says.
    pub(super) fn append_checked(
        &mut self,
        machine: usize,
        key: Key,
        batch: &Bytes,
        check: Check,
    ) -> Result<Appended, ErrorCode> {
        let (_, wall) = self.clocks(machine);
        let forgetful = self.has(Mistake::ProducersForgotten);
        let process = self.process(machine).ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        if !process.serving {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let hosted =
            process.partitions.get_mut(&key).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        let result = hosted.append((batch, check), &mut process.gate.lock(), wall, forgetful);
        if let (Ok(Appended::New { .. }), CHURN_TOPIC) = (&result, &*hosted.topic) {
            let known = process.applied.topic_by_id(&key.0).is_some();
            self.checker.topics.written(machine, key, batch, known);
        }
        self.look_at_gate(machine);
        result
    }

    /// Answers when what was appended is committed.
    pub(super) fn wait(
        &mut self,
        machine: usize,
        key: Key,
        (from, id): (usize, u64),
        what: Waited,
        appended: Appended,
    ) {
        let (base, end, changed) = match appended {
            Appended::New { base, end, changed } => (base, end, changed),
            Appended::Duplicate { base, end } => (base, end, Changed::default()),
        };
        let early = match what {
            Waited::Produced { .. } => self.has(Mistake::AnswersBeforeCommit),
            Waited::Group { commit: Some(_), .. } => self.has(Mistake::GroupAnswersEarly),
            Waited::Group { commit: None, .. } => {
                self.has(Mistake::GroupAnswersEarly) || self.has(Mistake::AssignmentsToldEarly)
            }
            Waited::Marker { .. } => self.has(Mistake::MarkersAnsweredEarly),
            Waited::Transaction { .. } => false,
        };
        let produced = matches!(what, Waited::Produced { .. });
        let patience = if produced { PRODUCE_MS } else { COMMIT_MS };
        let deadline = self.now() + patience;
        let wait = CommitWait { from, id, base, end, deadline, what };
        if early {
            self.answer_wait(machine, key, wait, Ok(()));
        } else if let Some(process) = self.process(machine)
            && let Some(hosted) = process.partitions.get_mut(&key)
        {
            hosted.waits.push(wait);
            self.task(machine, patience, Task::ProduceTimeout(key));
        }
        if self.plan.flush_before_ack {
            self.request_flush(machine, key);
        }
        // A duplicate may be committed already.
        self.react_to(machine, key, Changed { committed: true, ..changed });
    }

    /// Somebody has waited long enough.
    fn answer_wait(
        &mut self,
        machine: usize,
        key: Key,
        wait: CommitWait,
        result: Result<(), ErrorCode>,
    ) {
        let CommitWait { from, id, base, .. } = wait;
        match wait.what {
            Waited::Produced { was_fenced } => {
                if let (Some(producer), Ok(())) = (was_fenced, result) {
                    self.checker.transactions.wrote_fenced(key, base, producer);
                }
                let result = result.map(|()| base);
                self.send(machine, from, Message::Produced { id, result });
            }
            Waited::Group { epoch, write, commit } => {
                self.group_written(machine, key, (epoch, write), commit, result);
            }
            Waited::Transaction { epoch, write } => {
                self.transaction_written(machine, key, (epoch, write), result);
            }
            Waited::Marker { producer_id, is_commit } => {
                let ended = EndedTransaction { marker_offset: base, producer_id, is_commit };
                self.marker_written(machine, key, (from, id), &ended, result);
            }
        }
    }

    /// Nobody here will learn what becomes of these records.
    pub(super) fn fail_waits(
        &mut self,
        machine: usize,
        key: Key,
        waits: Vec<CommitWait>,
        error: ErrorCode,
    ) {
        for wait in waits {
            self.answer_wait(machine, key, wait, Err(error));
        }
    }

    pub(super) fn produce_timeout(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let now = self.now();
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let late: Vec<CommitWait> =
            hosted.waits.extract_if(.., |wait| wait.deadline <= now).collect();
        for wait in late {
            self.answer_wait(machine, key, wait, Err(ErrorCode::REQUEST_TIMED_OUT));
        }
        Ok(())
    }

    /// Something of a partition has changed: answers who waits for that, and begins what a new role asks for.
    pub(super) fn react_to(&mut self, machine: usize, key: Key, changed: Changed) {
        if changed.committed {
            self.holders_have_all(machine, key);
        }
        let acknowledges = self.has(Mistake::LostLeaderAcknowledges);
        let now = self.group_now(machine);
        let of = &mut self.machines[machine];
        let Some(process) = &mut of.process else { return };
        let Some(hosted) = process.partitions.get_mut(&key) else { return };
        of.disk.look(|| match changed.role && hosted.replica.is_leader() {
            // Alone it takes what it has for committed at once: its election is looked at before that.
            true => self.checker.leads(machine, key, hosted),
            false => self.checker.looked_at(machine, key, hosted),
        });
        let mut answered = Vec::new();
        if changed.lost {
            let waits = std::mem::take(&mut hosted.waits);
            if acknowledges {
                answered = waits;
            } else {
                self.fail_waits(machine, key, waits, ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
        } else if changed.committed {
            let mark = hosted.replica.high_watermark().offset;
            answered = hosted.waits.extract_if(.., |wait| wait.end <= mark).collect();
            if let Some(coordinator) = &mut hosted.coordinator {
                coordinator.committed(mark, now);
            }
        }
        for wait in answered {
            self.answer_wait(machine, key, wait, Ok(()));
        }
        if changed.committed {
            self.transactions_committed(machine, key);
        }
        if changed.role {
            self.role_taken(machine, key);
        }
        if changed != Changed::default() {
            let _ = self.look_at_polls(machine, Some(key));
        }
    }
}
