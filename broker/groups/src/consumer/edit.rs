use std::collections::BTreeSet;

use protocol::messages::ConsumerGroupHeartbeatResponse;
use protocol::{ErrorCode, Str};

use super::change::Change;
use super::group::ConsumerGroup;
use super::member::MemberState;
use super::memory::Memory;
use super::settings::ConsumerConfigs;
use super::topics::{self, Topics};
use crate::assignors::Assignor;
use crate::machine::Now;

/// A decision about a group while it is made: what changes in memory is written down, or undone as a whole.
pub(crate) struct Edit<'a> {
    pub(super) id: &'a Str,
    pub(super) group: &'a mut ConsumerGroup,
    pub(super) memory: &'a mut Memory,
    pub(super) world: World<'a>,
    /// In the order of the records.
    pub(crate) changes: Vec<Change>,
    /// Regular expressions of which it must be found out what they match.
    pub(crate) question: Option<Vec<Str>>,
}

/// What decisions depend on besides the group.
#[derive(Clone, Copy)]
pub(crate) struct World<'a> {
    pub(crate) topics: &'a dyn Topics,
    /// Another number whenever other topics were given.
    pub(crate) topics_version: u64,
    pub(crate) configs: &'a ConsumerConfigs,
    pub(crate) now: Now,
}

/// Why a request is refused; nothing has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Refusal(pub(crate) ErrorCode, pub(crate) &'static str);

impl Refusal {
    pub(crate) fn response(self) -> ConsumerGroupHeartbeatResponse {
        ConsumerGroupHeartbeatResponse {
            error_code: self.0.0,
            error_message: Some(self.1.into()),
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }
}

impl<'a> Edit<'a> {
    pub(crate) fn new(
        id: &'a Str,
        group: &'a mut ConsumerGroup,
        memory: &'a mut Memory,
        world: World<'a>,
    ) -> Self {
        Self { id, group, memory, world, changes: Vec::new(), question: None }
    }

    pub(super) fn make(&mut self, change: Change) {
        self.group.change(&change);
        self.changes.push(change);
    }

    /// The assignor that makes the group's target assignments.
    pub(super) fn assignor(&self) -> Assignor {
        let assignors = &self.world.configs.all.assignors;
        let wanted = self.group.wanted_assignor().and_then(|name| Assignor::named(name));
        let wanted = wanted.filter(|wanted| assignors.contains(wanted));
        wanted.or(assignors.first().copied()).unwrap_or(Assignor::Uniform)
    }

    /// The target assignment is out of date. A decision begins one epoch, however much it changes.
    pub(super) fn begin_epoch(&mut self) {
        self.forget_unused();
        let hash = topics::hash(self.group.topics().into_iter(), self.world.topics);
        self.memory.topics_version = Some(self.world.topics_version);
        let has_begun = self.changes.iter().any(|of| matches!(of, Change::Group(Some(_))));
        let epoch = self.group.epoch.saturating_add(i32::from(!has_begun));
        self.make(Change::Group(Some((epoch, hash))));
        if self.group.has_old_metadata {
            self.make(Change::OldMetadata(false));
        }
    }

    /// Whether topics that the group subscribes to were created, deleted or have got partitions since its epoch began.
    pub(super) fn has_new_topics(&mut self) -> bool {
        if self.memory.topics_version == Some(self.world.topics_version) {
            return false;
        }
        let hash = topics::hash(self.group.topics().into_iter(), self.world.topics);
        if hash != self.group.metadata_hash {
            // Until a new epoch begins, whoever asks is to know.
            return true;
        }
        self.memory.topics_version = Some(self.world.topics_version);
        false
    }

    /// What a member waits for.
    pub(crate) fn state_of(&self, id: &str) -> Option<MemberState> {
        self.group.members.get(id).map(|member| member.progress.state)
    }

    /// Takes those of these members out that there are.
    pub(crate) fn remove_present(&mut self, ids: BTreeSet<Str>) {
        let is_present = |id: &Str| self.group.members.contains_key(id);
        let present: Vec<Str> = ids.into_iter().filter(is_present).collect();
        if !present.is_empty() {
            self.remove(&present);
        }
    }

    /// Takes members out.
    pub(crate) fn remove(&mut self, ids: &[Str]) {
        for id in ids {
            self.remove_records(id);
            self.memory.timers.forget(id);
        }
        self.begin_epoch();
        if self.group.members.is_empty() {
            // Nobody waits for an assignment. Offsets age from now on.
            let now_ms = self.world.now.wall_ms;
            self.make(Change::Assignment(Some((self.group.epoch, now_ms))));
        }
    }

    pub(super) fn remove_records(&mut self, id: &Str) {
        self.make(Change::Progress(id.clone(), None));
        self.make(Change::Target(id.clone(), None));
        self.make(Change::Profile(id.clone(), None));
    }

    /// Forgets what expressions match that no member uses any more.
    pub(super) fn forget_unused(&mut self) {
        let used = &self.group.counts.regexes;
        let unused = self.group.matches.keys().filter(|regex| !used.contains_key(*regex));
        for regex in unused.cloned().collect::<Vec<_>>() {
            self.make(Change::Matches(regex, None));
        }
    }
}
