//! What a worker's group client does with the coordinator's answers.

use std::collections::HashMap;

use connect_group::{Assignment, Heartbeat, Protocol, Rebalance, Synced};
use groups::{JoinAnswer, SyncAnswer};
use protocol::{ErrorCode, Str};

use super::client::{Call, Stage};
use super::requests::Response;
use super::worker::Process;
use super::world::{Checked, WorkerEvent, World};

impl World {
    pub(super) fn receive(
        &mut self,
        process: &mut Process,
        id: u64,
        response: Response,
    ) -> Checked {
        if let Some(call) = process.client.heartbeat.take_if(|call| call.id == id) {
            let code = match response {
                Response::Heartbeat(code) => code,
                _ => ErrorCode::NOT_COORDINATOR,
            };
            self.heartbeat_answered(process, call, code);
        } else if let Some(call) = process.client.joining.take_if(|call| call.id == id) {
            match response {
                Response::Joined(answer) => self.joined(process, *answer)?,
                Response::Synced(answer) => self.synced(process, call, &answer)?,
                _ => self.join_failed(process, ErrorCode::NOT_COORDINATOR),
            }
        }
        Ok(())
    }

    fn heartbeat_answered(&mut self, process: &mut Process, call: Call, code: ErrorCode) {
        let answer = match code {
            ErrorCode::NONE => Heartbeat::Accepted,
            ErrorCode::REBALANCE_IN_PROGRESS => Heartbeat::Rebalancing,
            // While it joins, the answer to the join says what an error means.
            _ if process.client.stage == Stage::Joining => return,
            _ => {
                if is_expulsion(code) || self.has_session_ended(process) {
                    process.client.member_id = Str::EMPTY;
                    self.lose(process, code);
                    self.send_join(process);
                }
                return;
            }
        };
        process.client.session_from = process.client.session_from.max(call.sent_at);
        process.member.heartbeat_answered(answer, call.sent_at, process.now);
        if answer == Heartbeat::Rebalancing {
            Self::begin_rebalance(process);
        }
    }

    fn joined(&mut self, process: &mut Process, answer: JoinAnswer) -> Checked {
        if answer.error == ErrorCode::NONE || answer.error == ErrorCode::MEMBER_ID_REQUIRED {
            process.client.member_id = answer.member_id.clone();
        }
        if answer.error != ErrorCode::NONE {
            self.join_failed(process, answer.error);
            return Ok(());
        }
        let is_leader = answer.leader == answer.member_id;
        process.client.joined = (answer.generation, is_leader);
        process.client.generation = process.client.generation.map(|_| answer.generation);
        let mut assignments = HashMap::new();
        if is_leader && !answer.skip_assignment {
            self.report.rebalances += 1;
            let protocol = protocol(answer.protocol_name.as_ref())?;
            let members = answer.members.iter().map(|m| (&*m.member_id, &*m.metadata));
            let rebalance =
                Rebalance { protocol, leader: &answer.member_id, has_session_key: true };
            let assigned = process.member.assign(rebalance, members, process.now);
            let assigned = assigned.map_err(|error| error.to_string())?.into_iter();
            assignments.extend(assigned.map(|(id, bytes)| (Str::copy(id), bytes.into())));
        }
        self.send_sync(process, assignments);
        Ok(())
    }

    fn synced(&mut self, process: &mut Process, call: Call, answer: &SyncAnswer) -> Checked {
        if answer.error != ErrorCode::NONE {
            self.join_failed(process, answer.error);
            return Ok(());
        }
        let client = &mut process.client;
        let (generation, is_leader) = client.joined;
        (client.stage, client.generation) = (Stage::Stable, Some(generation));
        (client.heartbeat, client.session_from) = (None, client.session_from.max(call.sent_at));
        let (protocol, assignment) = (protocol(answer.protocol_name.as_ref())?, &answer.assignment);
        let synced = Synced { generation, protocol, is_leader, assignment, sent_at: call.sent_at };
        let was_suspended = process.member.is_suspended() && !process.jobs.is_empty();
        process.member.assigned(synced, process.now).map_err(|error| error.to_string())?;
        self.report.resumptions += u64::from(was_suspended && !process.member.must_drop_jobs());
        let assignment = Assignment::decode(assignment).map_err(|error| error.to_string())?;
        process.assigned_by = assignment.config_offset as usize;
        let (more, fewer) = (assignment.assigned.len(), assignment.revoked.len());
        self.trace(format_args!(
            "worker {} in generation {generation}: +{more} -{fewer}, leads {is_leader}, failed {}, delay {}",
            process.machine, assignment.failed, assignment.delay_ms
        ));
        Ok(())
    }

    fn join_failed(&mut self, process: &mut Process, code: ErrorCode) {
        if is_expulsion(code) {
            process.client.member_id = Str::EMPTY;
        }
        if process.client.generation.is_some()
            && (is_expulsion(code) || self.has_session_ended(process))
        {
            self.lose(process, code);
        }
        let backoff = self.random.u64(1..500);
        self.at_worker(process, backoff, WorkerEvent::SendJoin);
    }

    fn has_session_ended(&self, process: &Process) -> bool {
        process.now > process.client.session_from + self.plan.session_ms()
    }

    fn lose(&mut self, process: &mut Process, code: ErrorCode) {
        self.trace(format_args!("worker {} is out of the group: {code:?}", process.machine));
        self.report.expulsions += 1;
        (process.client.generation, process.client.heartbeat) = (None, None);
        match code {
            ErrorCode::FENCED_INSTANCE_ID => process.member.lost(),
            _ => process.member.expelled(),
        }
    }
}

fn is_expulsion(code: ErrorCode) -> bool {
    [ErrorCode::UNKNOWN_MEMBER_ID, ErrorCode::ILLEGAL_GENERATION, ErrorCode::FENCED_INSTANCE_ID]
        .contains(&code)
}

fn protocol(name: Option<&Str>) -> Checked<Protocol> {
    name.and_then(|name| Protocol::from_name(name)).ok_or_else(|| format!("protocol {name:?}"))
}
