//! Client quotas. Tiny quotas and long windows keep the tests independent of timing.

mod administration;
mod cluster;
mod mutations;
mod nodes;
mod traffic;

use std::time::Duration;

use protocol::messages::AlterClientQuotasRequest;
use protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use protocol::{Request, Str};

use crate::support::{Conn, TestBroker};

/// Allows a burst of one hour's quota, or two hours' for mutations.
const WINDOWS: [(&str, &str); 4] = [
    ("quota.window.num", "2"),
    ("quota.window.size.seconds", "3600"),
    ("controller.quota.window.num", "2"),
    ("controller.quota.window.size.seconds", "3600"),
];
const ANONYMOUS: (&str, Option<&str>) = ("user", Some("ANONYMOUS"));
const TIMEOUT: Duration = Duration::from_secs(60);

/// Sends a request on a new connection, because a throttled connection is muted.
async fn call<R: Request>(broker: &TestBroker, request: &R, version: i16) -> R::Response {
    call_on(&mut broker.connect().await, request, version).await
}

async fn call_on<R: Request>(conn: &mut Conn, request: &R, version: i16) -> R::Response {
    tokio::time::timeout(TIMEOUT, conn.call(request, version)).await.unwrap()
}

fn entry(parts: &[(&str, Option<&str>)], key: &str, value: Option<f64>) -> EntryData {
    let entity = parts.iter().map(|(entity_type, name)| EntityData {
        entity_type: Str::copy(entity_type),
        entity_name: name.map(Str::copy),
    });
    let op = OpData { key: Str::copy(key), value: value.unwrap_or(0.0), remove: value.is_none() };
    EntryData { entity: entity.collect(), ops: vec![op] }
}

async fn set(broker: &TestBroker, part: (&str, Option<&str>), key: &str, value: Option<f64>) {
    let request = AlterClientQuotasRequest {
        entries: vec![entry(&[part], key, value)],
        validate_only: false,
    };
    assert_eq!(call(broker, &request, 1).await.entries[0].error_code, 0);
}
