//! Rejects heartbeats that arrive on a connection that their member has abandoned.
//!
//! A member whose heartbeat times out closes its connection, and retries on a new one. The first
//! heartbeat can still arrive later. It omits the partitions that were assigned in between, so it
//! would confirm their revocation while the member still processes them.
//!
//! The coordinator therefore rejects a heartbeat from a connection that is older than that of the
//! member's previous heartbeat. The error is retriable, and a second heartbeat shows that the
//! connection is in use. A proxy that reorders connections thus causes only one retry.
//!
//! Connections are not persisted. A new coordinator therefore treats every connection of the members
//! that it has loaded as possibly abandoned, until it has accepted one of their heartbeats.

use std::collections::HashMap;

use protocol::{ErrorCode, Str};

use super::{Coordinator, Output};

/// A member that retries on this many different connections is behind a proxy that never reuses one.
const MAX_REJECTIONS: usize = 4;

/// The origin of a consumer or streams group heartbeat.
#[derive(Debug, Clone, Copy)]
pub struct HeartbeatSender<'a> {
    /// The group id in the request.
    pub group_id: &'a str,
    /// The member id in the request.
    pub member_id: &'a str,
    /// The member epoch in the request.
    pub member_epoch: i32,
    /// A number that is higher for connections that were accepted later.
    pub connection: u64,
}

/// The connections of a group's members.
#[derive(Debug, Default)]
pub(crate) struct MemberConnections {
    members: HashMap<Str, MemberConnection>,
    /// Whether `members` includes those that an earlier coordinator admitted.
    is_loaded: bool,
    /// The size above which former members are removed.
    prune_above: usize,
}

#[derive(Debug, Default)]
struct MemberConnection {
    /// The connection of the last accepted heartbeat.
    current: Option<u64>,
    /// The connection on which the member last joined.
    joined: u64,
    /// The connections of the heartbeats that were rejected since one was accepted.
    rejected: Vec<u64>,
}

impl MemberConnections {
    fn load<'a>(&mut self, member_ids: impl Iterator<Item = &'a Str>) {
        if !std::mem::replace(&mut self.is_loaded, true) {
            self.members.extend(member_ids.map(|id| (id.clone(), MemberConnection::default())));
        }
    }

    fn accepts(&mut self, sender: HeartbeatSender<'_>) -> bool {
        let Some(member) = self.members.get_mut(sender.member_id) else { return true };
        // A leave is not retried, and another client may send it on the member's behalf.
        if sender.member_epoch < 0 {
            return sender.connection >= member.joined || member.current == Some(sender.connection);
        }
        let is_in_use = match member.current {
            Some(current) => sender.connection >= current,
            None => member.rejected.len() >= MAX_REJECTIONS,
        };
        if is_in_use || member.rejected.contains(&sender.connection) {
            return true;
        }
        member.rejected.truncate(MAX_REJECTIONS);
        member.rejected.push(sender.connection);
        false
    }

    fn record(&mut self, sender: HeartbeatSender<'_>, is_member: impl Fn(&str) -> bool) {
        // A group that this heartbeat has created has no earlier members.
        self.is_loaded = true;
        let current = Some(sender.connection);
        if !is_member(sender.member_id) {
            self.members.remove(sender.member_id);
        } else if sender.member_epoch < 0 {
            return;
        } else if let Some(member) = self.members.get_mut(sender.member_id) {
            member.current = current;
            member.rejected.clear();
            if sender.member_epoch == 0 {
                member.joined = sender.connection;
            }
        } else {
            let member =
                MemberConnection { current, joined: sender.connection, rejected: Vec::new() };
            self.members.insert(Str::copy(sender.member_id), member);
        }
        if self.members.len() > self.prune_above {
            self.members.retain(|id, _| is_member(id.as_str()));
            self.prune_above = 2 * self.members.len();
        }
    }
}

impl<W> Coordinator<W> {
    /// Calls `handle` for a consumer or streams group heartbeat, unless its member has since used a
    /// newer connection.
    ///
    /// # Errors
    /// A retriable error if the member may have abandoned the connection.
    pub fn in_connection_order(
        &mut self,
        sender: HeartbeatSender<'_>,
        handle: impl FnOnce(&mut Self) -> Vec<Output<W>>,
    ) -> Result<Vec<Output<W>>, ErrorCode> {
        if let Some(cell) = self.shard.cells.get_mut(sender.group_id) {
            let consumers = cell.consumer.iter().flat_map(|consumer| &consumer.latest);
            let streams = cell.streams.iter().flat_map(|streams| &streams.latest);
            let member_ids = consumers.flat_map(|group| group.members.keys());
            cell.connections.load(member_ids.chain(streams.flat_map(|group| group.member_ids())));
            if !cell.connections.accepts(sender) {
                // Clients retry this error without giving up their partitions.
                return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
            }
        }
        let out = handle(self);
        if let Some(cell) = self.shard.cells.get_mut(sender.group_id) {
            let consumers = cell.consumer.as_ref().and_then(|consumer| consumer.latest.as_ref());
            let streams = cell.streams.as_ref().and_then(|streams| streams.latest.as_ref());
            let is_member = |id: &str| {
                consumers.is_some_and(|group| group.members.contains_key(id))
                    || streams.is_some_and(|group| group.has_member(id))
            };
            cell.connections.record(sender, is_member);
        }
        Ok(out)
    }
}

#[cfg(test)]
mod tests {
    use protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

    use super::*;
    use crate::consumer::tests::world::{GROUP, World, assigned, has, heartbeat, join};
    use crate::consumer::{ConsumerHeartbeat, LEAVING};

    const RETRY: Option<ErrorCode> = Some(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);

    fn send(
        world: &mut World,
        connection: u64,
        request: ConsumerGroupHeartbeatRequest,
    ) -> Result<ConsumerGroupHeartbeatResponse, ErrorCode> {
        let heartbeat = ConsumerHeartbeat { request, version: 1, ..Default::default() };
        let sender = HeartbeatSender {
            group_id: GROUP,
            member_id: &heartbeat.request.member_id,
            member_epoch: heartbeat.request.member_epoch,
            connection,
        };
        world.last_request += 1;
        let waiter = world.last_request;
        let now = world.now();
        let out = world.coordinator.in_connection_order(sender, |coordinator| {
            coordinator.consumer_heartbeat(&heartbeat, waiter, now)
        })?;
        world.execute(out);
        world.commit_log();
        Ok(world.response(waiter).expect("the coordinator responds"))
    }

    #[test]
    fn late_heartbeat_does_not_confirm_revocation() {
        let mut world = World::new(&[("t", 4)]);
        send(&mut world, 5, join("a", &["t"])).unwrap();
        send(&mut world, 6, join("b", &["t"])).unwrap();
        let kept = assigned(&send(&mut world, 5, heartbeat("a", 1)).unwrap()).unwrap();

        assert_eq!(send(&mut world, 1, join("a", &["t"])).err(), RETRY);
        assert_eq!(send(&mut world, 2, has("a", 1, &kept)).err(), RETRY);
        assert_eq!(assigned(&send(&mut world, 6, heartbeat("b", 2)).unwrap()), None);

        send(&mut world, 5, has("a", 1, &kept)).unwrap();
        assert!(assigned(&send(&mut world, 6, heartbeat("b", 2)).unwrap()).is_some());
    }

    #[test]
    fn accepts_retry_and_leave_on_older_connection() {
        let mut world = World::new(&[("t", 4)]);
        send(&mut world, 2, join("a", &["t"])).unwrap();
        send(&mut world, 5, heartbeat("a", 1)).unwrap();
        assert_eq!(send(&mut world, 4, heartbeat("a", 1)).err(), RETRY);
        assert_eq!(send(&mut world, 4, heartbeat("a", 1)).unwrap().member_epoch, 1);
        assert_eq!(send(&mut world, 3, heartbeat("a", LEAVING)).unwrap().member_epoch, LEAVING);
    }

    #[test]
    fn rejects_older_connection_again_after_it_is_abandoned() {
        let mut world = World::new(&[("t", 4)]);
        send(&mut world, 5, join("a", &["t"])).unwrap();
        assert_eq!(send(&mut world, 4, heartbeat("a", 1)).err(), RETRY);
        send(&mut world, 4, heartbeat("a", 1)).unwrap();
        send(&mut world, 6, heartbeat("a", 1)).unwrap();
        assert_eq!(send(&mut world, 4, heartbeat("a", 1)).err(), RETRY);
    }

    #[test]
    fn rejects_leave_from_before_a_rejoin() {
        let mut world = World::new(&[("t", 4)]);
        send(&mut world, 5, join("a", &["t"])).unwrap();
        send(&mut world, 6, join("a", &["t"])).unwrap();
        assert_eq!(send(&mut world, 5, heartbeat("a", LEAVING)).err(), RETRY);
    }

    #[test]
    fn new_coordinator_accepts_only_a_retry() {
        for connections in [&[7, 7][..], &[1, 2, 3, 4, 5]] {
            let mut world = World::new(&[("t", 4)]);
            send(&mut world, 5, join("a", &["t"])).unwrap();
            let cell = world.coordinator.shard.cells.get_mut(GROUP).unwrap();
            cell.connections = MemberConnections::default();

            let (last, earlier) = connections.split_last().unwrap();
            for connection in earlier {
                assert_eq!(send(&mut world, *connection, heartbeat("a", 1)).err(), RETRY);
            }
            assert_eq!(send(&mut world, *last, heartbeat("a", 1)).unwrap().member_epoch, 1);
        }
    }

    #[test]
    fn forgets_former_members() {
        let mut connections = MemberConnections::default();
        for number in 0..100 {
            let member_id = format!("m{number}");
            let sender = HeartbeatSender {
                group_id: GROUP,
                member_id: &member_id,
                member_epoch: 0,
                connection: number,
            };
            connections.record(sender, |id| id == member_id.as_str());
        }
        assert!(connections.members.len() <= 2);
    }
}
