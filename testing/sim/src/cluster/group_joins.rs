//! The requests of members that join a group, and want to be given their part.

use bytes::Bytes;
use groups::{Join, Sync};
use protocol::messages::ConsumerProtocolSubscription;
use protocol::{Encoder, Message as _, Str};

use super::CHURN_TOPIC;

/// `session.timeout.ms` of members.
const SESSION_MS: i32 = 1_200;

/// `max.poll.interval.ms` of members.
const REBALANCE_MS: i32 = 1_500;

/// The only assignor.
const ASSIGNOR: &str = "range";

const PROTOCOL_TYPE: &str = "consumer";

/// What a member asks that joins.
pub(super) fn join(member_id: Str, fresh_member_id: Str) -> Join {
    Join {
        // The coordinator gives it.
        request: 0,
        member_id,
        instance_id: None,
        fresh_member_id,
        require_known_member_id: true,
        can_skip_assignment: false,
        client_id: Str::EMPTY,
        client_host: Str::EMPTY,
        rebalance_timeout_ms: REBALANCE_MS,
        session_timeout_ms: SESSION_MS,
        protocol_type: PROTOCOL_TYPE.into(),
        protocols: vec![(ASSIGNOR.into(), subscription())],
    }
}

/// What a member asks that has joined; the leader brings the assignments.
pub(super) fn sync(member_id: Str, generation: i32, assignments: Vec<(Str, Vec<i32>)>) -> Sync {
    let assignments = assignments.into_iter();
    Sync {
        request: 0,
        generation,
        member_id,
        instance_id: None,
        protocol_type: None,
        protocol_name: None,
        assignments: assignments
            .map(|(member, parts)| (member, parts.iter().map(|p| *p as u8).collect()))
            .collect(),
    }
}

/// Members say that they read one topic, so that what they commit for the other one expires.
fn subscription() -> Bytes {
    let topics = vec![Str::from_static(CHURN_TOPIC)];
    let subscription = ConsumerProtocolSubscription { topics, ..Default::default() };
    let mut encoder = Encoder::new();
    encoder.i16(0);
    let encoded = subscription.encode(&mut encoder, 0).and_then(|()| encoder.finish_bytes());
    encoded.unwrap_or_default()
}
