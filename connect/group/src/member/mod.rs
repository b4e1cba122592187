//! One worker's membership as a state machine.
//!
//! The worker reports events, calls [`Member::poll`] after each and at [`Member::next_deadline`], and carries out the
//! [`Action`]s. JoinGroup, SyncGroup and heartbeats are the group client's, which calls in this order:
//!
//! | the group client | calls |
//! |---|---|
//! | is about to join again | [`Member::prepare_join`], then waits for [`Member::may_join`] while heartbeats go on |
//! | is about to send JoinGroup | [`Member::group_described`], if [`Member::is_suspended`] |
//! | sends JoinGroup | [`Member::protocols`]; heartbeats go on if [`Member::keeps_while_joining`] |
//! | leads the generation | [`Member::assign`] |
//! | has the answer to SyncGroup | [`Member::assigned`] |
//! | is about to send a heartbeat | [`Member::is_alive`], and leaves the group for as long as that is false |
//! | has the answer to a heartbeat | [`Member::heartbeat_answered`] |
//! | is out of the group | [`Member::expelled`] or [`Member::lost`] |
//!
//! Every job asks [`Member::may_run_until`] before it polls, writes or commits, also while it stops.
//!
//! From one generation to the next: what the member says, and what it is assigned.
//!
//! What the member sends to all workers when it leads a generation.
//!
//! What the worker has to do next.

mod lease;

use std::sync::Arc;

use lease::{Lease, Suspension};

use crate::assignor::{Assignor, Change, Worker};
use crate::{Assignment, Job, Protocol, WireError, Work, WorkerState, wire};

pub use lease::Heartbeat;

/// What a worker's config says about its membership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The advertised REST address, such as `http://10.0.0.1:8083/`.
    pub url: String,
    /// `connect.protocol`
    pub protocol: Protocol,
    /// `session.timeout.ms`, as sent in JoinGroup.
    pub session_timeout_ms: u32,
    /// `rebalance.timeout.ms`, as sent in JoinGroup. Jobs stop when a rebalance takes nearly so long, and one that waits for
    /// a dead worker takes a session timeout: this should be well above that.
    pub rebalance_timeout_ms: u32,
    /// `scheduled.rebalance.max.delay.ms`
    pub max_delay_ms: u32,
    /// A worker that has not read the configs of its assignment after so long leaves the group until it has.
    pub catch_up_timeout_ms: u32,
    /// Whether the worker joins with a `group.instance.id`. The coordinator then lets a new process replace the old one
    /// at once, so the id must be one that two living processes cannot have.
    pub is_static: bool,
}

/// Where the member is between two generations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// It is about to join, or its JoinGroup or SyncGroup is under way.
    Joining,
    /// It has the assignment of its generation.
    Stable,
    /// It is out of the group until it has read the config topic again.
    Behind { has_read: bool },
}

/// The last generation whose assignment the member got.
#[derive(Debug)]
struct Generation {
    id: i32,
    protocol: Protocol,
    is_leader: bool,
    /// Without its jobs.
    assignment: Assignment,
    assigned_at: u64,
    /// The assignment itself calls for another round.
    needs_rejoin: bool,
    /// The coordinator may have repeated the assignment of an earlier membership.
    may_be_old: bool,
    asked_for_configs: bool,
    lease: Lease,
}

/// The config topic, as far as the worker has read it.
#[derive(Debug)]
struct Configs {
    offset: i64,
    work: Work,
    /// The offset at which the worker first saw this `work`.
    changed_at: i64,
}

/// See the [module](self).
#[derive(Debug)]
pub struct Member {
    settings: Settings,
    configs: Configs,
    phase: Phase,
    generation: Option<Generation>,
    /// What the group has given to this worker.
    owned: Work,
    /// Started, and not asked to stop.
    running: Work,
    stopping: Work,
    /// Started jobs that other workers may have by now.
    leftovers: Work,
    /// No other worker was in the last generation that this one has assigned.
    is_alone: bool,
    jobs_of_others: Option<Arc<Work>>,
    suspension: Option<Suspension>,
    pub(crate) assignor: Assignor,
    #[cfg(feature = "planted")]
    pub(crate) planted: Option<crate::Planted>,
}

/// The answer to SyncGroup.
#[derive(Clone, Copy, Debug)]
pub struct Synced<'a> {
    pub generation: i32,
    pub protocol: Protocol,
    /// Whether JoinGroup named this member as the leader.
    pub is_leader: bool,
    pub assignment: &'a [u8],
    /// Read from the clock before SyncGroup was sent. An earlier time, such as that of JoinGroup, is safe too.
    pub sent_at: u64,
}

/// A rebalance that this member leads.
#[derive(Clone, Copy, Debug)]
pub struct Rebalance<'a> {
    pub protocol: Protocol,
    /// This member's id.
    pub leader: &'a str,
    /// Whether the config topic has a session key.
    pub has_session_key: bool,
}

fn worker(state: WorkerState) -> Worker {
    let owned = state.assignment.map_or_else(Work::new, |assignment| assignment.assigned);
    Worker { url: state.url, owned }
}

/// What the worker has to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Start these, by the configs last reported with [`Member::config_read`].
    Start(Work),
    /// Stop these, and report each with [`Member::stopped`].
    Stop(Work),
    /// Read the config topic to its end: the assignment is by configs that the worker has not seen.
    ReadConfigs,
    /// Ask the group client to join again.
    Rejoin,
}

impl Member {
    /// A worker that has not joined yet.
    ///
    /// # Errors
    /// The URL is too long.
    pub fn new(settings: Settings) -> Result<Member, WireError> {
        if settings.url.len() > wire::MAX_STRING_BYTES {
            return Err(WireError::TooLarge("the worker's URL"));
        }
        Ok(Member {
            assignor: Assignor::new(settings.max_delay_ms),
            settings,
            configs: Configs { offset: -1, work: Work::new(), changed_at: -1 },
            phase: Phase::Joining,
            generation: None,
            owned: Work::new(),
            running: Work::new(),
            stopping: Work::new(),
            leftovers: Work::new(),
            is_alone: false,
            jobs_of_others: None,
            suspension: None,
            #[cfg(feature = "planted")]
            planted: None,
        })
    }

    /// The worker has read the config topic, and `work` is every connector and task in it. As in Kafka Connect, `offset`
    /// is one more than that of the last record read, and -1 before the first.
    ///
    /// A job whose config has changed stays where it is: the worker restarts it without the group.
    pub fn config_read(&mut self, offset: i64, mut work: Work) {
        work.retain(wire::is_encodable);
        if work != self.configs.work {
            self.configs.work = work;
            self.configs.changed_at = offset;
        }
        self.configs.offset = offset;
        if let Phase::Behind { has_read } = &mut self.phase {
            *has_read = true;
        }
    }

    /// A job of an [`Action::Stop`] has ended, or was cancelled so that it can do nothing more. A job that fails by
    /// itself stays this worker's, and is not reported.
    pub fn stopped(&mut self, job: &Job) {
        self.stopping.remove(job);
        self.leftovers.remove(job);
    }

    /// What the group has given to this worker, whether it runs already or not.
    pub fn owned(&self) -> &Work {
        &self.owned
    }

    /// The generation of the last assignment.
    pub fn generation(&self) -> Option<i32> {
        self.generation.as_ref().map(|generation| generation.id)
    }

    /// The protocol of the last assignment.
    pub fn protocol(&self) -> Option<Protocol> {
        self.generation.as_ref().map(|generation| generation.protocol)
    }

    /// Whether this worker leads, and no other can.
    pub fn is_leader(&self, now: u64) -> bool {
        self.generation.as_ref().is_some_and(|g| g.is_leader && now < g.lease.end(&self.settings))
    }

    /// Where requests for the leader go.
    pub fn leader_url(&self) -> Option<&str> {
        self.generation.as_ref().map(|generation| generation.assignment.leader_url.as_str())
    }

    /// Whether the worker has yet to read the configs that its assignment was made by.
    fn is_behind(&self) -> bool {
        self.generation.as_ref().is_some_and(|g| self.configs.offset < g.assignment.config_offset)
    }

    /// Whether the generation's assignment cannot be the last one.
    fn is_outdated(&self, generation: &Generation) -> bool {
        generation.needs_rejoin || self.configs.changed_at > generation.assignment.config_offset
    }

    /// A rebalance begins. Under the eager protocol the worker gives up all its jobs.
    pub fn prepare_join(&mut self) {
        if self.phase == Phase::Stable {
            self.phase = Phase::Joining;
        }
        if !self.keeps_while_joining() {
            self.owned.clear();
        }
    }

    /// Whether everything has stopped that the worker is about to give up.
    pub fn may_join(&self) -> bool {
        self.started_but_not_owned().next().is_none() || planted!(self, JoinBeforeStopped)
    }

    /// Whether jobs run on during a rebalance.
    pub fn keeps_while_joining(&self) -> bool {
        self.protocol().is_some_and(Protocol::is_cooperative)
    }

    fn started_but_not_owned(&self) -> impl Iterator<Item = &Job> {
        let started = self.stopping.iter().chain(&self.running);
        started.filter(|job| !self.owned.contains(job) && !self.is_suspended())
    }

    /// The protocols for a JoinGroup that is sent now, best first, each with the worker's state.
    pub fn protocols(&mut self) -> Vec<(Protocol, Vec<u8>)> {
        self.prepare_join();
        if !planted!(self, JoinBeforeStopped) {
            self.mark_leftovers();
        }
        if !self.is_behind() {
            // A leader of Kafka's that never saw a deleted job does not revoke it.
            let sets = [&self.configs.work, &self.running, &self.stopping];
            self.owned.retain(|job| sets.iter().any(|set| set.contains(job)));
        }
        let last = self.generation.as_ref().map(|generation| generation.assignment.clone());
        let state = WorkerState {
            url: self.settings.url.clone(),
            config_offset: self.configs.offset,
            assignment: last.map(|last| Assignment { assigned: self.owned.clone(), ..last }),
        };
        let offer = |protocol| Some((protocol, state.encode(protocol).ok()?));
        self.settings.protocol.offered().filter_map(offer).collect()
    }

    /// A generation has begun.
    ///
    /// # Errors
    /// The assignment cannot be read. The worker then has nothing, and should join again after a while.
    pub fn assigned(&mut self, synced: Synced<'_>, now: u64) -> Result<(), WireError> {
        let mut assignment = Assignment::decode(synced.assignment).inspect_err(|_| self.lost())?;
        self.check_lease(now);
        if planted!(self, SuspendedForEver) && self.is_suspended() {
            return Ok(());
        }
        let revoked = std::mem::take(&mut assignment.revoked);
        if !synced.protocol.is_cooperative() {
            self.owned.clear();
        }
        self.owned.append(&mut assignment.assigned);
        self.owned.retain(|job| !revoked.contains(job));
        self.resume_or_drop(&synced);
        if !synced.is_leader {
            self.is_alone = false;
            self.jobs_of_others = None;
            self.assignor.forget();
        }
        // A static member that comes back is sent its last assignment again, which holds only what was new then.
        let may_be_old = self.settings.is_static && self.generation.is_none();
        let needs_rejoin = may_be_old
            || (assignment.failed && synced.is_leader)
            || (!revoked.is_empty() && !planted!(self, NoRejoinAfterRevocation));
        let sent_at = if planted!(self, LeaseFromAnswer) { now } else { synced.sent_at };
        self.phase = Phase::Stable;
        self.generation = Some(Generation {
            id: synced.generation,
            protocol: synced.protocol,
            is_leader: synced.is_leader,
            assignment,
            assigned_at: now,
            needs_rejoin,
            may_be_old,
            asked_for_configs: false,
            lease: Lease::from_sync(sent_at),
        });
        Ok(())
    }

    /// Assigns as the leader. Takes every member's id and state, and returns ids and assignments. A member whose state cannot be
    /// read is no Connect worker, and is left out.
    ///
    /// The assignments fail, so that all workers read the config topic and join again, if another worker has read further than the
    /// leader. If the others would have no key to sign their requests with, nothing changes and only the leader's own assignment fails:
    /// Kafka's workers wait for the config topic, or leave, only after an assignment that has not failed.
    ///
    /// # Errors
    /// An assignment is too large for the protocol.
    pub fn assign<'a>(
        &mut self,
        Rebalance { protocol, leader, has_session_key }: Rebalance<'_>,
        members: impl IntoIterator<Item = (&'a str, &'a [u8])>,
        now: u64,
    ) -> Result<Vec<(&'a str, Vec<u8>)>, WireError> {
        let decode = |(id, state)| Some((id, WorkerState::decode(state).ok()?));
        let mut members: Vec<(&str, WorkerState)> =
            members.into_iter().filter_map(decode).collect();
        self.is_alone = members.len() == 1;
        if let Some(suspension) = &mut self.suspension {
            suspension.has_assigned = true;
        }
        members.sort_by(|(a, a_state), (b, b_state)| (&a_state.url, a).cmp(&(&b_state.url, b)));
        let offsets = members.iter().map(|(_, state)| state.config_offset);
        let config_offset = offsets.fold(self.configs.offset, i64::max);
        let lacks_key = protocol == Protocol::Sessioned && !has_session_key && !self.is_alone;
        let is_behind = self.configs.offset < config_offset;
        let (ids, workers): (Vec<&str>, Vec<Worker>) =
            members.into_iter().map(|(id, state)| (id, worker(state))).unzip();
        let (changes, delay_ms) = if is_behind || lacks_key {
            (vec![Change::default(); ids.len()], 0)
        } else {
            let round = self.assignor.assign(protocol, &self.configs.work, &workers, now);
            (round.changes, round.delay_ms)
        };
        let others = ids.iter().zip(workers.iter().zip(&changes)).filter(|(id, _)| **id != leader);
        let jobs = others.flat_map(|(_, (worker, change))| worker.owned.union(&change.assigned));
        self.jobs_of_others = Some(Arc::new(jobs.cloned().collect()));
        let encode = |(id, Change { assigned, revoked })| {
            let failed = is_behind || (lacks_key && id == leader);
            let (leader, leader_url) = (leader.to_owned(), self.settings.url.clone());
            let assignment = Assignment {
                failed,
                leader,
                leader_url,
                config_offset,
                assigned,
                revoked,
                delay_ms,
            };
            Ok((id, assignment.encode(protocol)?))
        };
        ids.into_iter().zip(changes).map(encode).collect()
    }

    /// The jobs that other workers may be running: what they had when they last joined, and what they got then. A job is among
    /// them until its worker has stopped it and joined again. Only a leader that has assigned knows them.
    pub fn jobs_of_others(&self) -> Option<&Arc<Work>> {
        self.jobs_of_others.as_ref()
    }

    /// What follows from the events so far, and from the time. Returns each action once.
    pub fn poll(&mut self, now: u64) -> Vec<Action> {
        let mut actions = Vec::new();
        self.check_lease(now);
        let gives_up = self.catch_up_deadline().is_some_and(|deadline| deadline <= now);
        if !self.is_suspended() {
            self.stop_and_start(self.may_run(now) && !gives_up, &mut actions);
        }
        let must_catch_up = self.must_catch_up();
        if let Some(generation) = self.generation.as_mut().filter(|_| must_catch_up) {
            let is_first = !std::mem::replace(&mut generation.asked_for_configs, true);
            let leaves = gives_up && self.stopping.is_empty();
            if is_first || leaves {
                actions.push(Action::ReadConfigs);
            }
            if leaves {
                self.phase = Phase::Behind { has_read: false };
                self.lost();
            }
        } else if self.wants_to_rejoin(now) {
            self.phase = Phase::Joining;
            actions.push(Action::Rejoin);
        }
        actions
    }

    /// When [`Member::poll`] may have something to do although nothing has happened. Always after `now`.
    pub fn next_deadline(&self, now: u64) -> Option<u64> {
        let generation = self.generation.as_ref()?;
        let lease_end = generation.lease.end(&self.settings);
        let deadlines = [Some(lease_end), self.catch_up_deadline(), self.delay_end(generation)];
        deadlines.into_iter().flatten().filter(|deadline| *deadline > now).min()
    }

    /// False while the worker stays out of the group because it cannot read the config topic. All its jobs have stopped.
    pub fn is_alive(&self) -> bool {
        !matches!(self.phase, Phase::Behind { .. })
    }

    /// The offset of the config topic that the worker is waiting to read.
    pub fn awaited_offset(&self) -> Option<i64> {
        let generation = self.generation.as_ref().filter(|_| self.must_catch_up())?;
        Some(generation.assignment.config_offset)
    }

    /// An assignment that may be an old one may also be by a config topic that has been deleted since.
    fn must_catch_up(&self) -> bool {
        self.is_behind() && self.generation.as_ref().is_some_and(|g| !g.may_be_old)
    }

    fn stop_and_start(&mut self, may_run: bool, actions: &mut Vec<Action>) {
        let is_wanted = |job: &_| may_run && self.owned.contains(job);
        let stop: Work = (self.running)
            .extract_if(.., |job| !is_wanted(job) || !self.configs.work.contains(job))
            .collect();
        if !stop.is_empty() {
            self.stopping.extend(stop.iter().cloned());
            actions.push(Action::Stop(stop));
        }
        if !may_run || (self.is_behind() && !planted!(self, StartBeforeCaughtUp)) {
            return;
        }
        let start: Work = (self.owned.difference(&self.running))
            .filter(|job| self.configs.work.contains(job) && !self.stopping.contains(job))
            .cloned()
            .collect();
        if !start.is_empty() {
            self.running.extend(start.iter().cloned());
            actions.push(Action::Start(start));
        }
    }

    fn wants_to_rejoin(&self, now: u64) -> bool {
        match (self.phase, &self.generation) {
            (Phase::Behind { has_read }, _) => has_read,
            (Phase::Stable, Some(generation)) => {
                self.is_outdated(generation)
                    || (generation.lease.end(&self.settings) <= now
                        && !planted!(self, EndedLeaseRenewed))
                    || self.delay_end(generation).is_some_and(|end| end <= now)
            }
            _ => false,
        }
    }

    /// When the leader assigns what it holds back. Its JoinGroup makes the others join.
    fn delay_end(&self, generation: &Generation) -> Option<u64> {
        let delay_ms = generation.assignment.delay_ms;
        (generation.is_leader && delay_ms > 0 && !planted!(self, DelayNeverEnds))
            .then(|| generation.assigned_at.saturating_add(delay_ms.into()))
    }

    fn catch_up_deadline(&self) -> Option<u64> {
        let generation = self.generation.as_ref()?;
        (self.phase == Phase::Stable && self.must_catch_up()).then(|| {
            generation.assigned_at.saturating_add(self.settings.catch_up_timeout_ms.into())
        })
    }
}
