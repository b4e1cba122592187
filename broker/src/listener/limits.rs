//! How many connections there may be, and how fast new ones may come (Kafka's `max.connections…`). The decisions are here; the listener
//! asks before each connection that it accepts.

use std::collections::HashMap;
use std::net::IpAddr;

use quorum::MetadataImage;
use transport::Properties;

use crate::config::Configs;

/// Connections that are served at once, whatever is configured.
const MAX_CONNECTIONS: usize = 100_000;
/// Connections beyond `max.connections` that the cluster's other nodes may have: without them there is no controller and no replica.
const FOR_NODES: usize = 1_000;
/// So many connections of a node's address concern no limit. Clients at the same address may have the others.
const PER_NODE: usize = 100;
/// So much of the rate may come at once after a quiet time.
const BURST_US: u64 = 1_000_000;
/// Who would have to wait for longer is refused: it would have given up by then.
const LONGEST_WAIT_US: u64 = 10_000_000;
/// The broker's log says so often that connections are refused.
const REPORT_EVERY_US: u64 = 60_000_000;

/// The configs, as they hold now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ConnectionLimits {
    /// `max.connections`.
    pub(crate) all: usize,
    /// `max.connections.per.ip`.
    pub(crate) per_ip: usize,
    /// `max.connections.per.ip.overrides`.
    pub(crate) overrides: String,
    /// `max.connection.creation.rate`, a second.
    pub(crate) per_second: u64,
}

impl Default for ConnectionLimits {
    fn default() -> Self {
        let (all, per_ip) = (MAX_CONNECTIONS, usize::MAX);
        Self { all, per_ip, overrides: String::new(), per_second: u64::MAX }
    }
}

impl ConnectionLimits {
    /// Of one listener, by its own keys.
    pub(super) fn of_listener(properties: &Properties) -> Self {
        let positive = |key: &str| {
            properties.get(key)?.trim().parse::<usize>().ok().filter(|number| *number > 0)
        };
        let rate = positive("max.connection.creation.rate");
        Self {
            all: positive("max.connections").unwrap_or(MAX_CONNECTIONS).min(MAX_CONNECTIONS),
            per_second: rate.map_or(u64::MAX, |rate| rate as u64),
            ..Self::default()
        }
    }

    /// Of all listeners together.
    pub(crate) fn of(configs: &Configs, image: &MetadataImage) -> Self {
        // An earlier release took 0 for each of them, where it had no effect.
        let positive = |key: &str| {
            u64::try_from(configs.broker_long(image, key)).ok().filter(|number| *number > 0)
        };
        let count = |key: &str| positive(key).and_then(|number| usize::try_from(number).ok());
        let overrides = configs.broker(image, "max.connections.per.ip.overrides");
        let overrides = overrides.unwrap_or_default();
        let others = if overrides.trim().is_empty() { usize::MAX } else { 0 };
        Self {
            all: count("max.connections").unwrap_or(MAX_CONNECTIONS).min(MAX_CONNECTIONS),
            per_ip: count("max.connections.per.ip").unwrap_or(others),
            overrides,
            per_second: positive("max.connection.creation.rate").unwrap_or(u64::MAX),
        }
    }
}

/// The connections that are open.
#[derive(Debug, Default)]
pub(super) struct Connections {
    open: usize,
    by_ip: HashMap<IpAddr, usize>,
    /// When the connections so far would have come one after the other at the rate that is allowed.
    due_us: u64,
    /// When the broker's log said last that a connection was refused.
    reported_us: Option<u64>,
}

/// Who connects.
#[derive(Debug, Clone, Copy)]
pub(super) struct Caller {
    pub(super) ip: IpAddr,
    /// How many connections its address may have.
    pub(super) most: usize,
    /// Another node of the cluster has the address.
    pub(super) is_node: bool,
    /// It has come by a listener for which only the limit of its address holds.
    pub(super) is_protected: bool,
}

/// What is to become of a connection.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Admission {
    /// It is served after a wait.
    Served { wait_us: u64 },
    /// It is closed.
    Refused { is_to_be_reported: bool },
}

impl Connections {
    /// Whether a further connection may be looked at; otherwise it waits in the system's queue.
    pub(super) fn has_room(&self, limits: &ConnectionLimits) -> bool {
        self.open < limits.all.saturating_add(FOR_NODES)
    }

    /// Counts one that was accepted, unless there are too many, or too many of its address.
    pub(super) fn admit(
        &mut self,
        caller: Caller,
        limits: &ConnectionLimits,
        now_us: u64,
    ) -> Admission {
        let of_address = self.by_ip.get(&caller.ip).copied().unwrap_or(0);
        let is_free = caller.is_protected && of_address < caller.most;
        if is_free || (caller.is_node && of_address < PER_NODE) {
            self.count(caller.ip);
            return Admission::Served { wait_us: 0 };
        }
        let due_us = self.due_us.max(now_us).saturating_add(cost_us(limits));
        let wait_us = due_us.saturating_sub(now_us.saturating_add(BURST_US));
        let is_full = of_address >= caller.most || self.open >= limits.all;
        if is_full || wait_us > LONGEST_WAIT_US {
            let since = self.reported_us.map(|at| now_us.saturating_sub(at));
            let is_to_be_reported = since.is_none_or(|since| since >= REPORT_EVERY_US);
            self.reported_us = if is_to_be_reported { Some(now_us) } else { self.reported_us };
            return Admission::Refused { is_to_be_reported };
        }
        self.due_us = due_us;
        self.count(caller.ip);
        Admission::Served { wait_us }
    }

    fn count(&mut self, ip: IpAddr) {
        *self.by_ip.entry(ip).or_default() += 1;
        self.open += 1;
    }

    /// One that was served has ended.
    pub(super) fn ended(&mut self, ip: IpAddr) {
        self.open = self.open.saturating_sub(1);
        if let Some(open) = self.by_ip.get_mut(&ip) {
            *open = open.saturating_sub(1);
            if *open == 0 {
                self.by_ip.remove(&ip);
            }
        }
    }
}

/// The time that one connection takes of the rate.
fn cost_us(limits: &ConnectionLimits) -> u64 {
    BURST_US / limits.per_second.max(1)
}

/// Admission policy for new connections.
pub(crate) trait Gate {
    /// How many connections there may be as of now.
    fn connection_limits(&self) -> ConnectionLimits;

    /// Counts a new connection. If its address is above its quota, gives the time after which it is closed unserved.
    fn connection_refusal(&self, ip: IpAddr) -> Option<std::time::Duration>;

    /// A connection was refused. It may be of a node whose address is not known yet.
    fn refused(&self);
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    const A: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));
    const B: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 2));
    const AT_ONCE: Admission = Admission::Served { wait_us: 0 };

    fn client(ip: IpAddr) -> Caller {
        Caller { ip, most: usize::MAX, is_node: false, is_protected: false }
    }

    fn is_refused(admission: &Admission) -> bool {
        matches!(admission, Admission::Refused { .. })
    }

    #[test]
    fn there_are_so_many_connections_at_once() {
        let limits = ConnectionLimits { all: 2, ..ConnectionLimits::default() };
        let mut connections = Connections::default();
        for ip in [A, B] {
            assert_eq!(connections.admit(client(ip), &limits, 0), AT_ONCE);
        }
        assert!(is_refused(&connections.admit(client(B), &limits, 0)));
        let raised = ConnectionLimits { all: 3, ..limits.clone() };
        assert_eq!(connections.admit(client(B), &raised, 0), AT_ONCE, "it may change");
        for ip in [A, B] {
            connections.ended(ip);
        }
        assert_eq!(connections.admit(client(B), &limits, 0), AT_ONCE);
        assert!(connections.has_room(&limits));
    }

    #[test]
    fn other_nodes_are_served_whatever_the_limits_say_but_not_all_at_their_address() {
        let limits = ConnectionLimits { all: 1, per_second: 1, ..ConnectionLimits::default() };
        let mut connections = Connections::default();
        let node = Caller { ip: A, most: 0, is_node: true, is_protected: false };
        for _ in 0..PER_NODE {
            assert_eq!(connections.admit(node, &limits, 0), AT_ONCE);
        }
        assert!(is_refused(&connections.admit(node, &limits, 0)));
    }

    #[test]
    fn a_protected_listener_has_only_the_limit_of_each_address() {
        let limits = ConnectionLimits { all: 1, per_second: 1, ..ConnectionLimits::default() };
        let mut connections = Connections::default();
        assert_eq!(connections.admit(client(B), &limits, 0), AT_ONCE);
        let protected = Caller { most: 1, is_protected: true, ..client(A) };
        assert_eq!(connections.admit(protected, &limits, 0), AT_ONCE);
        assert!(is_refused(&connections.admit(protected, &limits, 0)));
    }

    #[test]
    fn an_address_has_so_many_and_others_are_left_alone() {
        let limits = ConnectionLimits::default();
        let mut connections = Connections::default();
        let mut admit =
            |ip, most, now_us| connections.admit(Caller { most, ..client(ip) }, &limits, now_us);
        assert_eq!(admit(A, 1, 0), AT_ONCE);
        assert_eq!(admit(A, 1, 0), Admission::Refused { is_to_be_reported: true });
        assert_eq!(admit(B, 0, 9), Admission::Refused { is_to_be_reported: false });
        assert_eq!(admit(B, 1, 9), AT_ONCE);
        let later = Admission::Refused { is_to_be_reported: true };
        assert_eq!(admit(A, 1, REPORT_EVERY_US), later);
        for ip in [A, B] {
            connections.ended(ip);
        }
        assert!(connections.by_ip.is_empty(), "nothing is kept of those that have gone");
    }

    #[test]
    fn new_connections_come_at_a_rate() {
        let limits = ConnectionLimits { per_second: 2, ..ConnectionLimits::default() };
        let mut connections = Connections::default();
        let mut admit = || connections.admit(client(A), &limits, 10_000_000);
        for half_seconds in [0, 0, 1, 2, 3] {
            let wait_us = half_seconds * 500_000;
            assert_eq!(
                admit(),
                Admission::Served { wait_us },
                "a burst of two, then two per second"
            );
        }
        let more = std::iter::repeat_with(admit).take_while(|admission| !is_refused(admission));
        assert_eq!(more.count(), 17, "no connection waits for more than ten seconds");
    }
}
