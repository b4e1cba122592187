//! What a coordinator wants to be done: records, answers and deadlines, as `broker::group` does it around [`groups::Coordinator`].

use std::borrow::Cow;
use std::collections::VecDeque;

use groups::coordinator::{Answer, Output, Write, WriteId};
use groups::refusal;
use protocol::messages::{
    ConsumerGroupTargetAssignmentMemberKey, StreamsGroupTargetAssignmentMemberKey,
};
use protocol::{ErrorCode, Uuid};

use super::event::Task;
use super::hosted::Appended;
use super::message::{GroupAnswer, Key};
use super::reads::record_batch;
use super::waits::{Taken, Waited};
use super::world::World;
use super::{DATA_TOPIC, Mistake, subscriber_streams};

/// How often deadlines are looked at.
const TICK_MS: u64 = 40;

/// What a coordinator wants to be done.
pub(super) type Outputs = Vec<Output<(usize, u64)>>;

impl World {
    /// Carries out what a coordinator wants, and what follows from that. `commit`: it is an offset that a member commits.
    pub(super) fn carry_out(
        &mut self,
        machine: usize,
        key: Key,
        outputs: Outputs,
        commit: Option<Taken>,
    ) {
        let (mut outputs, mut waits) = (VecDeque::from(outputs), Vec::new());
        while let Some(output) = outputs.pop_front() {
            let Some(coordinator) = self.coordinator(machine, &key) else { return };
            match output {
                Output::Append(write) => {
                    let epoch = coordinator.epoch;
                    let (appended, more) = self.append_write(machine, key, &write);
                    outputs.extend(more);
                    waits.extend(appended.map(|appended| {
                        let (Appended::New { base, .. } | Appended::Duplicate { base, .. }) =
                            &appended;
                        let commit = commit.map(|taken| Taken { log_offset: *base, ..taken });
                        (Waited::Group { epoch, write: write.id, commit }, appended)
                    }));
                }
                Output::Answer(who, answer) => {
                    let told = match answer {
                        Answer::Joined(answer) => GroupAnswer::Joined(answer),
                        Answer::Synced(answer) => GroupAnswer::Synced(answer),
                        Answer::Written(result) => {
                            GroupAnswer::Code(result.err().unwrap_or(ErrorCode::NONE))
                        }
                        Answer::Left(codes) => {
                            let first = codes.map(|of| of.first().copied().unwrap_or_default());
                            GroupAnswer::Code(first.unwrap_or_else(|error| error))
                        }
                        Answer::Heartbeat(answer) => {
                            self.partitions_are_given(machine, key, who, &answer);
                            GroupAnswer::Beat(Box::new(answer))
                        }
                        Answer::Streams(answer) => {
                            let data =
                                self.checker.metadata.newest().and_then(|of| of.topic(DATA_TOPIC));
                            let topic_id = data.map_or(Uuid::ZERO, |topic| topic.id);
                            let answer = subscriber_streams::answer(answer.response, topic_id);
                            self.partitions_are_given(machine, key, who, &answer);
                            GroupAnswer::Beat(Box::new(answer))
                        }
                    };
                    self.answer_member(machine, who, told);
                }
                Output::WakeAt(group, at_ms) => {
                    coordinator.wakes.insert((at_ms, group));
                }
                // No member subscribes by an expression.
                Output::Match(..) => {}
            }
        }
        // What is committed at once is the next thing that the coordinator hears of.
        for (what, appended) in waits {
            self.wait(machine, key, (machine, 0), what, appended);
        }
    }

    fn append_write(
        &mut self,
        machine: usize,
        key: Key,
        write: &Write,
    ) -> (Option<Appended>, Outputs) {
        let (now, (_, wall)) = (self.group_now(machine), self.clocks(machine));
        let mut records = Cow::Borrowed(&write.records);
        if self.has(Mistake::TargetsUnwritten) {
            let kinds = [
                ConsumerGroupTargetAssignmentMemberKey::RECORD_TYPE,
                StreamsGroupTargetAssignmentMemberKey::RECORD_TYPE,
            ];
            let is_target =
                |key: &[u8]| kinds.iter().any(|kind| key.starts_with(&kind.to_be_bytes()));
            let targets = records.to_mut().iter_mut().filter(|(key, _)| is_target(key));
            targets.for_each(|(_, value)| *value = None);
        }
        let appended = match record_batch(wall, &records) {
            Some(batch) => self.append(machine, key, &batch).map_err(refusal),
            None => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
        };
        let base_offset = match &appended {
            Ok(Appended::New { base, .. } | Appended::Duplicate { base, .. }) => Ok(*base),
            Err(error) => Err(*error),
        };
        let coordinator = self.coordinator(machine, &key);
        let more = coordinator.map(|of| of.groups.appended(write, base_offset, now));
        (appended.ok(), more.unwrap_or_default())
    }

    /// Records of groups are committed, or will not be in time.
    pub(super) fn group_written(
        &mut self,
        machine: usize,
        key: Key,
        (epoch, write): (i32, WriteId),
        commit: Option<Taken>,
        result: Result<(), ErrorCode>,
    ) {
        if let (Some(of), Ok(())) = (commit, result) {
            self.checker.offset_taken(epoch, &of);
        }
        let now = self.group_now(machine);
        let coordinator = self.coordinator(machine, &key).filter(|of| of.epoch == epoch);
        let Some(coordinator) = coordinator else { return };
        let outputs = coordinator.groups.written(write, result.map_err(refusal), now);
        self.carry_out(machine, key, outputs, None);
    }

    /// Deadlines of members and rebalances, for as long as this leadership lasts.
    pub(super) fn tick_groups(
        &mut self,
        machine: usize,
        key: Key,
        epoch: i32,
    ) -> Result<(), String> {
        self.sweep_offsets(machine, key);
        let now = self.group_now(machine);
        let is_its = |of: &&mut super::coordinator::Coordinator| of.epoch == epoch;
        let Some(coordinator) = self.coordinator(machine, &key).filter(is_its) else {
            return Ok(());
        };
        let due: Vec<_> =
            coordinator.wakes.extract_if(.., |(at_ms, _)| *at_ms <= now.monotonic_ms).collect();
        for (at_ms, group) in due {
            let Some(coordinator) = self.coordinator(machine, &key).filter(is_its) else {
                return Ok(());
            };
            let outputs = coordinator.groups.wake(&group, at_ms, now);
            self.carry_out(machine, key, outputs, None);
        }
        self.task(machine, TICK_MS, Task::Groups(key, epoch));
        Ok(())
    }
}
