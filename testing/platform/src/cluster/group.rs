//! The group coordinator. A partition is assigned only after its owner releases it or expires.

use std::collections::BTreeMap;

use protocol::{Str, TopicPartition};

use crate::{Process, trace};

const SESSION_TIMEOUT_MS: u64 = 1_000;

/// Topics whose partitions are assigned together.
#[derive(Debug, Clone)]
pub(crate) struct Subtopology {
    pub id: Str,
    /// Each topic and its partition count.
    pub topics: Vec<(Str, i32)>,
    pub has_standby: bool,
}

impl Subtopology {
    fn task_count(&self) -> i32 {
        self.topics.iter().map(|(_, count)| *count).max().unwrap_or(0)
    }
}

#[derive(Debug)]
pub(crate) struct Member {
    name: String,
    /// `None` once the consumer is closed.
    process: Option<Process>,
    silent_since_ms: Option<u64>,
    pub owned: Vec<TopicPartition>,
}

#[derive(Debug, Default)]
pub(crate) struct Assignment {
    pub active: Vec<TopicPartition>,
    pub standbys: Vec<(Str, i32)>,
}

#[derive(Debug, Default)]
pub(crate) struct Group {
    pub generation: usize,
    /// Keyed by the generation in which the member joined.
    pub members: BTreeMap<usize, Member>,
}

impl Group {
    /// Adds a member, replacing any of the same name, and returns its id.
    pub(crate) fn join(&mut self, name: String, process: Process) -> usize {
        self.members.retain(|_, member| member.name != name);
        self.generation += 1;
        let member =
            Member { name, process: Some(process), silent_since_ms: None, owned: Vec::new() };
        self.members.insert(self.generation, member);
        self.generation
    }

    pub(crate) fn remove(&mut self, name: &str) {
        self.retain(|member| member.name != name);
    }

    /// Keeps a closed consumer's membership until its session expires.
    pub(crate) fn detach(&mut self, id: usize, now_ms: u64) {
        if let Some(member) = self.members.get_mut(&id) {
            member.process = None;
            member.silent_since_ms = Some(now_ms);
        }
    }

    /// Stops or resumes the heartbeats of a process.
    pub(crate) fn set_silent(&mut self, process: Process, since_ms: Option<u64>) {
        for member in self.members.values_mut().filter(|member| member.process == Some(process)) {
            member.silent_since_ms = since_ms.map(|ms| member.silent_since_ms.unwrap_or(ms));
        }
    }

    pub(super) fn expire(&mut self, now_ms: u64) {
        self.retain(|member| {
            member.silent_since_ms.is_none_or(|ms| now_ms <= ms + SESSION_TIMEOUT_MS)
        });
    }

    fn retain(&mut self, stays: impl Fn(&Member) -> bool) {
        for (_, member) in self.members.extract_if(.., |_, member| !stays(member)) {
            trace(format_args!("the group removes {}", member.name));
            self.generation += 1;
        }
    }

    /// Distributes tasks in turn, and gives each standby to the next member.
    pub(crate) fn target(&self, id: usize, subtopologies: &[Subtopology]) -> Assignment {
        let rank = self.members.range(..id).count();
        let count = self.members.len();
        let tasks =
            subtopologies.iter().flat_map(|part| (0..part.task_count()).map(move |p| (part, p)));
        let mut target = Assignment::default();
        for (turn, (part, partition)) in tasks.enumerate() {
            if turn % count == rank {
                let topics = part.topics.iter().filter(|(_, count)| partition < *count);
                let topics = topics.map(|(topic, _)| topic.clone());
                target.active.extend(topics.map(|topic| TopicPartition::new(topic, partition)));
            } else if part.has_standby && (turn + 1) % count == rank {
                target.standbys.push((part.id.clone(), partition));
            }
        }
        target
    }

    /// Gives a member exactly these partitions, unless another still owns one of them.
    pub(crate) fn acquire(&mut self, id: usize, partitions: &[TopicPartition]) -> bool {
        let others = self.members.iter().filter(|(other, _)| **other != id);
        let is_free = others.flat_map(|(_, other)| &other.owned).all(|of| !partitions.contains(of));
        if let Some(member) = self.members.get_mut(&id).filter(|_| is_free) {
            member.owned = partitions.to_vec();
        }
        is_free
    }
}
