//! Requests to the coordinator, and how the broker answers them.

use groups::coordinator::unserved_heartbeat;
use groups::{Join, JoinAnswer, Leaving, Sync, SyncAnswer};
use protocol::{ErrorCode, Str};

use super::coordinator::GROUP;
use super::world::{BROKER, Event, WorkerEvent, World};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Caller {
    pub(super) machine: usize,
    pub(super) process: u64,
    pub(super) request: u64,
}

#[derive(Debug)]
pub(super) enum Request {
    Join(Box<Join>),
    Sync(Box<Sync>),
    Heartbeat { member_id: Str, instance_id: Option<Str>, generation: i32 },
    Leave(Leaving),
}

#[derive(Debug)]
pub(super) enum Response {
    Joined(Box<JoinAnswer>),
    Synced(Box<SyncAnswer>),
    Heartbeat(ErrorCode),
    /// The connection broke, or the request timed out.
    Failed,
}

impl World {
    pub(super) fn serve(&mut self, caller: Caller, request: Request) {
        // What a process has sent arrives before its successor has started, or never.
        if self.machines[caller.machine].process.as_ref().is_some_and(|p| p.id != caller.process) {
            return;
        }
        let now = self.broker_now();
        let Some(coordinator) = &mut self.broker.coordinator else {
            let response = match request {
                Request::Heartbeat { .. } if self.broker.is_loading => {
                    Response::Heartbeat(unserved_heartbeat(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS))
                }
                _ => Response::Failed,
            };
            self.respond(caller, response);
            return;
        };
        let outputs = match request {
            Request::Join(join) => coordinator.join(&GROUP, *join, caller, now),
            Request::Sync(sync) => coordinator.sync(&GROUP, *sync, caller, now),
            Request::Leave(leaving) => coordinator.leave(&GROUP, &[leaving], caller, now),
            Request::Heartbeat { member_id, instance_id, generation } => {
                let member = (&*member_id, instance_id.as_ref());
                let code = coordinator.heartbeat(&GROUP, member, generation, now);
                self.respond(caller, Response::Heartbeat(code));
                return;
            }
        };
        self.broker.waiting.insert(caller);
        self.carry_out(outputs);
    }

    pub(super) fn respond(&mut self, caller: Caller, response: Response) {
        let Caller { machine, process, request } = caller;
        let event = WorkerEvent::Response(request, response);
        if !self.transmit(BROKER, machine, Event::Worker { machine, process, event }) {
            self.maybe_break_connection(caller);
        }
    }

    /// A message was lost: its worker notices that soon, or only by its timeout.
    pub(super) fn maybe_break_connection(&mut self, Caller { machine, process, request }: Caller) {
        if self.random.u8(..4) > 0 {
            let after = self.random.u64(10..2_000);
            let event = WorkerEvent::Response(request, Response::Failed);
            self.after(after, Event::Worker { machine, process, event });
        }
    }
}
