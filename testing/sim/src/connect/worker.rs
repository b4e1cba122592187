//! A worker process, which passes events to the production [`Member`] and executes its actions.
//! Each connector or task reads a source from its committed position while the member permits it.

use std::collections::BTreeMap;

use connect_group::{Action, Job, Member, Settings, Work};
use fastrand::Rng;

use super::client::Client;
use super::configs::number;
use super::faults::TargetedFault;
use super::plan::pick;
use super::world::{Checked, Event, WorkerEvent, World};
use crate::clock::MachineClock;

pub(super) struct Machine {
    pub(super) url: String,
    pub(super) clock: MachineClock,
    pub(super) process: Option<Box<Process>>,
    pub(super) paused_until: u64,
    /// The config topic reader is stalled until this time.
    pub(super) stalled_until: u64,
    pub(super) targeted_fault: Option<TargetedFault>,
}

impl Machine {
    pub(super) fn new(index: usize, random: &mut Rng) -> Machine {
        Machine {
            url: format!("http://worker-{index}:8083/"),
            clock: MachineClock::new(random),
            process: None,
            paused_until: 0,
            stalled_until: 0,
            targeted_fault: None,
        }
    }
}

pub(super) struct Process {
    pub(super) id: u64,
    pub(super) machine: usize,
    /// The machine's local time.
    pub(super) now: u64,
    pub(super) member: Member,
    pub(super) client: Client,
    /// Keyed by job number.
    pub(super) jobs: BTreeMap<usize, Instance>,
    /// Read position in the config topic.
    pub(super) config_offset: usize,
    /// The config offset of its last assignment.
    pub(super) assigned_by: usize,
    /// The earliest deadline with a scheduled event.
    deadline: Option<u64>,
    /// Whether the process is stopping its jobs, bypassing the member, before leaving the group.
    is_closing: bool,
}

/// One run of a job on one worker.
#[derive(Debug)]
pub(super) struct Instance {
    pub(super) job: Job,
    /// Increases in start order.
    pub(super) id: u64,
    pub(super) machine: usize,
    /// Read position in the source.
    pub(super) position: u64,
    pub(super) is_stopping: bool,
}

impl World {
    pub(super) fn at_worker(&mut self, process: &Process, after_ms: u64, event: WorkerEvent) {
        self.after(
            after_ms,
            Event::Worker { machine: process.machine, process: process.id, event },
        );
    }

    pub(super) fn start_worker(&mut self, machine: usize) -> Checked {
        self.trace(format_args!("worker {machine} starts"));
        let url = self.machines[machine].url.clone();
        let instance_id = self.plan.settings.is_static.then(|| url.clone().into());
        let client = Client { instance_id, ..Client::default() };
        let settings = Settings { url, ..self.plan.settings.clone() };
        let mut member = Member::new(settings).map_err(|error| error.to_string())?;
        let config_offset = self.configs.end();
        member.config_read(config_offset as i64, self.configs.work(config_offset));
        let process = Process {
            id: self.next_id(),
            machine,
            now: 0,
            member,
            client,
            jobs: BTreeMap::new(),
            config_offset,
            assigned_by: 0,
            deadline: None,
            is_closing: false,
        };
        for event in [WorkerEvent::SendJoin, WorkerEvent::SendHeartbeat, WorkerEvent::Work] {
            self.at_worker(&process, 0, event);
        }
        self.machines[machine].process = Some(process.into());
        Ok(())
    }

    pub(super) fn deliver(&mut self, machine: usize, id: u64, event: WorkerEvent) -> Checked {
        let Machine { process, paused_until, clock, .. } = &mut self.machines[machine];
        if *paused_until > self.now {
            // Its threads wake in any order.
            let after = *paused_until - self.now + self.random.u64(..4);
            self.after(after, Event::Worker { machine, process: id, event });
            return Ok(());
        }
        let Some(mut process) = process.take_if(|process| process.id == id) else { return Ok(()) };
        process.now = clock.at(self.now);
        self.handle(&mut process, event)?;
        if process.is_closing && process.jobs.is_empty() {
            self.send_leave(&mut process);
            self.restart_later(machine);
        } else {
            self.machines[machine].process = Some(process);
        }
        Ok(())
    }

    fn handle(&mut self, process: &mut Process, event: WorkerEvent) -> Checked {
        match event {
            // Jobs run on separate threads, whether or not the member is polled.
            WorkerEvent::Work => return self.work(process),
            WorkerEvent::Deadline => process.deadline = None,
            WorkerEvent::ReadConfigs => self.read_configs(process),
            WorkerEvent::Stopped(job) => self.job_stopped(process, &job)?,
            WorkerEvent::ShutDown => self.shut_down(process),
            WorkerEvent::SendHeartbeat => self.send_heartbeat(process),
            WorkerEvent::SendJoin => self.send_join(process),
            WorkerEvent::Response(id, response) => self.receive(process, id, response)?,
        }
        self.poll(process)
    }

    fn poll(&mut self, process: &mut Process) -> Checked {
        if process.is_closing {
            self.join_if_ready(process);
            return Ok(());
        }
        let mut actions = process.member.poll(process.now);
        while !actions.is_empty() {
            for action in actions {
                match action {
                    Action::Start(jobs) => self.start_jobs(process, jobs)?,
                    Action::Stop(jobs) => self.stop_jobs(process, jobs),
                    Action::ReadConfigs => self.at_worker(process, 20, WorkerEvent::ReadConfigs),
                    Action::Rejoin => Self::begin_rebalance(process),
                }
            }
            actions = process.member.poll(process.now);
        }
        self.join_if_ready(process);
        if let Some(deadline) = process.member.next_deadline(process.now)
            && process.deadline.is_none_or(|known| deadline < known)
        {
            process.deadline = Some(deadline);
            self.at_worker(process, deadline - process.now, WorkerEvent::Deadline);
        }
        Ok(())
    }

    fn shut_down(&mut self, process: &mut Process) {
        self.trace(format_args!("worker {} shuts down", process.machine));
        process.is_closing = true;
        let running = process.jobs.values().filter(|instance| !instance.is_stopping);
        let running = running.map(|instance| instance.job.clone()).collect();
        self.stop_jobs(process, running);
    }

    fn read_configs(&mut self, process: &mut Process) {
        let end = self.configs.end();
        if self.is_connected(process.machine)
            && self.machines[process.machine].stalled_until <= self.now
        {
            let offset = self.random.usize(end.min(process.config_offset + 1)..=end);
            process.config_offset = offset;
            process.member.config_read(offset as i64, self.configs.work(offset));
            if offset == end {
                return;
            }
        }
        let after = self.random.u64(100..3_000);
        self.at_worker(process, after, WorkerEvent::ReadConfigs);
    }

    pub(super) fn start_jobs(&mut self, process: &mut Process, jobs: Work) -> Checked {
        let machine = process.machine;
        self.trace(format_args!("worker {machine} starts {} jobs", jobs.len()));
        for job in jobs {
            self.report.starts += 1;
            let version = |offset| self.configs.version(offset, &job);
            if version(process.config_offset) < version(process.assigned_by) {
                return Err(format!("worker {machine} starts {job} with an outdated config"));
            }
            let number = number(&job);
            let position = self.checker.committed(number);
            let mut instance =
                Instance { job, id: self.next_id(), machine, position, is_stopping: false };
            self.checker.progress(number, &mut instance, false)?;
            if let Some(Instance { job, .. }) = process.jobs.insert(number, instance) {
                return Err(format!("worker {machine} starts {job}, which it runs already"));
            }
        }
        Ok(())
    }

    pub(super) fn stop_jobs(&mut self, process: &mut Process, jobs: Work) {
        self.trace(format_args!("worker {} stops {} jobs", process.machine, jobs.len()));
        let usual_ms = pick(&mut self.random, [300, 300, 5_000]);
        for job in jobs {
            if let Some(instance) = process.jobs.get_mut(&number(&job)) {
                instance.is_stopping = true;
            }
            let is_slow = self.random.u32(..1000) < self.plan.slow_stops;
            let after =
                self.random.u64(..if is_slow { 2 * self.plan.rebalance_ms() } else { usual_ms });
            self.at_worker(process, after, WorkerEvent::Stopped(job));
        }
    }

    /// Stops a job, after a final commit if permitted.
    pub(super) fn job_stopped(&mut self, process: &mut Process, job: &Job) -> Checked {
        if let Some(mut instance) = process.jobs.remove(&number(job))
            && process.member.may_run(process.now)
        {
            self.checker.progress(
                number(job),
                &mut instance,
                self.is_connected(process.machine),
            )?;
        }
        process.member.stopped(job);
        Ok(())
    }

    /// Jobs partitioned from the broker still read their sources, but cannot commit.
    pub(super) fn work(&mut self, process: &mut Process) -> Checked {
        let after = self.random.u64(100..700);
        self.at_worker(process, after, WorkerEvent::Work);
        self.check_one_leader(process)?;
        if !process.member.may_run(process.now) {
            return Ok(());
        }
        let commits = self.is_connected(process.machine) && self.random.u8(..4) == 0;
        for (number, instance) in &mut process.jobs {
            self.checker.progress(*number, instance, commits)?;
        }
        Ok(())
    }
}
