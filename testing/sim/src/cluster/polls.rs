//! Followers' fetches, and those that wait until there is something to answer.

use bytes::Bytes;
use protocol::ErrorCode;
use replica::{FetchPosition, FollowerFetch};

use super::event::Task;
use super::message::{Key, Message, Part};
use super::world::World;

/// `replica.fetch.wait.max.ms`.
const MAX_WAIT_MS: u64 = 60;

/// A fetch that waits until there is something to answer.
#[derive(Debug)]
pub(super) struct Poll {
    from: usize,
    id: u64,
    deadline: u64,
    parts: Vec<(Key, FetchPosition)>,
}

impl World {
    pub(super) fn serve_fetch(
        &mut self,
        machine: usize,
        from: usize,
        id: u64,
        broker_epoch: i64,
        parts: Vec<(Key, FetchPosition)>,
    ) {
        let (now_ms, _) = self.clocks(machine);
        let deadline = self.now() + MAX_WAIT_MS;
        let Some(process) = self.process(machine) else { return };
        let registered = process.registration(from as i32);
        let mut urgent = false;
        let mut noticed = Vec::new();
        for (key, position) in &parts {
            let Some(hosted) = process.partitions.get_mut(key) else { continue };
            let fetch = FollowerFetch {
                id: from as i32,
                broker_epoch,
                leader_epoch: position.leader_epoch,
                offset: position.offset,
                last_fetched_epoch: position.last_fetched_epoch,
                log_start_offset: position.log_start_offset,
            };
            match hosted.replica.note_fetch(&fetch, registered, now_ms) {
                Ok(noted) => {
                    urgent |= noted.has_news;
                    hosted.isr_wanted |= noted.may_join;
                    noticed.push((*key, noted.changed, noted.may_join));
                }
                Err(_) => urgent = true,
            }
        }
        for (key, changed, may_join) in noticed {
            self.react_to(machine, key, changed);
            if may_join {
                self.want_isr(machine);
            }
        }
        let poll = Poll { from, id, deadline, parts };
        if urgent || self.has_answer_for(machine, &poll) {
            return self.answer_poll(machine, &poll);
        }
        let Some(process) = self.process(machine) else { return };
        process.polls.push(poll);
        self.task(machine, MAX_WAIT_MS, Task::PollTimeout);
    }

    fn part(&self, machine: usize, to: usize, key: &Key, position: &FetchPosition) -> Part {
        let Some(process) = &self.machines[machine].process else {
            return Part::Error(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        };
        let Some(hosted) = process.partitions.get(key) else {
            return Part::Error(ErrorCode::UNKNOWN_TOPIC_ID);
        };
        let replica = &hosted.replica;
        if let Err(error) = replica.serve(position.leader_epoch) {
            return Part::Error(error.code());
        }
        if let Some(diverging) = replica.divergence(position.last_fetched_epoch, position.offset) {
            return Part::Diverging(diverging);
        }
        let start = replica.log().start_offset();
        if !(start..=replica.log().end_offset()).contains(&position.offset) {
            return Part::OutOfRange { start };
        }
        let bytes = self.may_send(machine, hosted, to).min(self.plan.fetch_bytes);
        let read = match bytes {
            0 => Ok(Bytes::new()),
            bytes => hosted.serve_read(position.offset, bytes, false),
        };
        match read {
            Ok(records) => {
                let high_watermark = replica.high_watermark().offset;
                Part::Records { high_watermark, start, records }
            }
            Err(error) => Part::Error(error),
        }
    }

    /// Whether the answer would be more than that nothing has come.
    fn has_answer_for(&self, machine: usize, poll: &Poll) -> bool {
        poll.parts.iter().any(|(key, position)| {
            let part = self.part(machine, poll.from, key, position);
            !matches!(part, Part::Records { records, .. } if records.is_empty())
        })
    }

    fn answer_poll(&mut self, machine: usize, poll: &Poll) {
        let mut parts = Vec::with_capacity(poll.parts.len());
        for (key, position) in &poll.parts {
            let part = self.part(machine, poll.from, key, position);
            if let Part::Records { records, .. } = &part {
                let process = self.machines[machine].process.as_ref();
                let hosted = process.and_then(|process| process.partitions.get(key));
                let more = hosted.is_some_and(|of| of.replica.log().end_offset() > position.offset);
                let sent = (poll.from, records.len(), more && records.is_empty());
                self.sent(machine, key, sent);
            }
            if let Part::Records { high_watermark, .. } = &part
                && let Some(process) = self.process(machine)
                && let Some(hosted) = process.partitions.get_mut(key)
            {
                hosted.replica.told(poll.from as i32, *high_watermark);
            }
            parts.push((*key, part));
        }
        self.send(machine, poll.from, Message::Fetched { id: poll.id, parts });
    }

    /// Answers polls whose time is over, and those that wait for a partition that has changed.
    pub(super) fn look_at_polls(&mut self, machine: usize, key: Option<Key>) -> Result<(), String> {
        let now = self.now();
        let Some(process) = self.process(machine) else { return Ok(()) };
        let due = |poll: &mut Poll| {
            poll.deadline <= now
                || key.is_some_and(|key| poll.parts.iter().any(|(of, _)| *of == key))
        };
        let due: Vec<Poll> = process.polls.extract_if(.., due).collect();
        for poll in due {
            self.answer_poll(machine, &poll);
        }
        Ok(())
    }
}
