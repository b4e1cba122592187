//! What a worker's group client sends, and when.

use std::collections::HashMap;

use bytes::Bytes;
use connect_group::PROTOCOL_TYPE;
use groups::{Join, Leaving, Sync};
use protocol::Str;

use super::requests::{Caller, Request, Response};
use super::worker::Process;
use super::world::{BROKER, Event, WorkerEvent, World};

/// The coordinator answers a join this long after the rebalance timeout at the latest.
const JOIN_GRACE_MS: u64 = 5_000;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Stage {
    /// JoinGroup or SyncGroup is under way, or about to be sent.
    #[default]
    Joining,
    Stable,
    /// Waits for jobs to stop before it joins.
    Revoking,
    /// Has left, and waits until the worker has caught up.
    Away,
}

/// A request that waits for its answer.
#[derive(Debug, Clone, Copy)]
pub(super) struct Call {
    pub(super) id: u64,
    pub(super) sent_at: u64,
}

#[derive(Debug, Default)]
pub(super) struct Client {
    pub(super) stage: Stage,
    pub(super) member_id: Str,
    pub(super) instance_id: Option<Str>,
    /// What heartbeats name; none are sent without one.
    pub(super) generation: Option<i32>,
    /// The generation of the last JoinGroup, and whether the worker leads it.
    pub(super) joined: (i32, bool),
    /// JoinGroup or SyncGroup.
    pub(super) joining: Option<Call>,
    pub(super) heartbeat: Option<Call>,
    /// When the last request was sent that the coordinator accepted.
    pub(super) session_from: u64,
}

impl World {
    fn call(&mut self, process: &Process, request: Request, timeout_ms: u64) -> Call {
        let caller =
            Caller { machine: process.machine, process: process.id, request: self.next_id() };
        if !self.transmit(process.machine, BROKER, Event::Request(caller, request)) {
            self.maybe_break_connection(caller);
        }
        self.at_worker(
            process,
            timeout_ms,
            WorkerEvent::Response(caller.request, Response::Failed),
        );
        Call { id: caller.request, sent_at: process.now }
    }

    pub(super) fn send_join(&mut self, process: &mut Process) {
        if process.member.is_suspended() {
            process
                .member
                .group_described(self.is_connected(process.machine) && self.is_group_empty());
        }
        let protocols = process.member.protocols().into_iter();
        let client = &mut process.client;
        (client.stage, client.heartbeat) = (Stage::Joining, None);
        if !process.member.keeps_while_joining() {
            client.generation = None;
        }
        let join = Join {
            request: 0,
            member_id: client.member_id.clone(),
            instance_id: client.instance_id.clone(),
            fresh_member_id: format!("member-{}", self.next_id()).into(),
            require_known_member_id: true,
            can_skip_assignment: true,
            client_id: Str::EMPTY,
            client_host: Str::EMPTY,
            rebalance_timeout_ms: self.plan.rebalance_ms() as i32,
            session_timeout_ms: self.plan.session_ms() as i32,
            protocol_type: PROTOCOL_TYPE.into(),
            protocols: protocols.map(|(name, state)| (name.name().into(), state.into())).collect(),
        };
        let timeout = self.plan.rebalance_ms() + JOIN_GRACE_MS;
        process.client.joining = Some(self.call(process, Request::Join(join.into()), timeout));
    }

    pub(super) fn send_sync(&mut self, process: &mut Process, assignments: HashMap<Str, Bytes>) {
        let sync = Sync {
            request: 0,
            generation: process.client.joined.0,
            member_id: process.client.member_id.clone(),
            instance_id: process.client.instance_id.clone(),
            protocol_type: None,
            protocol_name: None,
            assignments,
        };
        let timeout = self.plan.rebalance_ms() + JOIN_GRACE_MS;
        process.client.joining = Some(self.call(process, Request::Sync(sync.into()), timeout));
    }

    pub(super) fn send_heartbeat(&mut self, process: &mut Process) {
        self.at_worker(process, self.plan.heartbeat_ms, WorkerEvent::SendHeartbeat);
        let client = &process.client;
        let (Some(generation), None) = (client.generation, client.heartbeat) else { return };
        if client.stage != Stage::Joining && !process.member.is_alive() {
            self.send_leave(process);
            process.member.lost();
            process.client.stage = Stage::Away;
            return;
        }
        let (member_id, instance_id) = (client.member_id.clone(), client.instance_id.clone());
        let request = Request::Heartbeat { member_id, instance_id, generation };
        process.client.heartbeat = Some(self.call(process, request, self.plan.session_ms()));
        self.after_heartbeat(process.machine);
    }

    pub(super) fn send_leave(&mut self, process: &mut Process) {
        let member_id = std::mem::take(&mut process.client.member_id);
        let leaving = Leaving { member_id, instance_id: process.client.instance_id.clone() };
        self.call(process, Request::Leave(leaving), 0);
        let client = &mut process.client;
        (client.generation, client.heartbeat, client.joining) = (None, None, None);
    }

    /// The member or the coordinator wants another generation.
    pub(super) fn begin_rebalance(process: &mut Process) {
        if process.client.stage == Stage::Stable {
            process.client.stage = Stage::Revoking;
            process.member.prepare_join();
        }
    }

    pub(super) fn join_if_ready(&mut self, process: &mut Process) {
        let is_ready = match process.client.stage {
            Stage::Revoking => process.member.may_join(),
            Stage::Away => process.member.is_alive(),
            Stage::Joining | Stage::Stable => false,
        };
        if is_ready {
            self.send_join(process);
        }
    }
}
