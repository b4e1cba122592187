//! Detects transaction markers that arrive on a connection that their coordinator has abandoned. No I/O.
//!
//! A coordinator that gets no response closes its connection, and repeats the markers on a new one or to a
//! new leader. The first request can still arrive, after the producer has begun its next transaction. Before
//! transaction version 2, both transactions have the same epoch, so the old marker would end the new one.
//!
//! A coordinator sends one request at a time to each leader. A second request on a connection therefore
//! shows that the connection was in use after the first. Another connection or leader epoch voids this
//! evidence.

use std::net::SocketAddr;

use protocol::Str;

/// The request in which another broker has sent a marker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MarkerRequest {
    /// Identifies the broker.
    pub(crate) client_id: Str,
    /// Identifies the connection.
    pub(crate) peer: SocketAddr,
    pub(crate) correlation_id: i32,
}

/// The connections on which a partition has last received markers.
#[derive(Debug, Default)]
pub(super) struct MarkerSenders {
    leader_epoch: Option<i32>,
    /// For each broker, the first request of its last connection.
    first_requests: Vec<MarkerRequest>,
}

impl MarkerSenders {
    /// Records `request`. Returns whether it follows an earlier request of its connection, so that its
    /// markers cannot have been repeated elsewhere.
    pub(super) fn record(&mut self, request: &MarkerRequest, leader_epoch: Option<i32>) -> bool {
        if self.leader_epoch != leader_epoch {
            *self = Self { leader_epoch, ..Self::default() };
        }
        match self.first_requests.iter_mut().find(|first| first.client_id == request.client_id) {
            Some(first) if first.peer == request.peer => {
                return first.correlation_id != request.correlation_id;
            }
            Some(first) => first.clone_from(request),
            None => self.first_requests.push(request.clone()),
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(broker: &'static str, port: u16, correlation_id: i32) -> MarkerRequest {
        let peer = SocketAddr::from(([127, 0, 0, 1], port));
        MarkerRequest { client_id: broker.into(), peer, correlation_id }
    }

    #[test]
    fn trusts_later_requests_until_connection_or_leader_changes() {
        let mut senders = MarkerSenders::default();
        for (request, leader_epoch, is_trusted) in [
            (request("a", 1, 0), 0, false),
            // Another marker of the same request.
            (request("a", 1, 0), 0, false),
            (request("a", 1, 1), 0, true),
            (request("b", 2, 0), 0, false),
            (request("a", 1, 2), 0, true),
            (request("a", 3, 4), 0, false),
            (request("a", 1, 3), 0, false),
            (request("a", 3, 5), 0, false),
            (request("a", 3, 6), 0, true),
            (request("a", 3, 7), 2, false),
            (request("a", 3, 8), 2, true),
        ] {
            assert_eq!(senders.record(&request, Some(leader_epoch)), is_trusted, "{request:?}");
        }
    }
}
