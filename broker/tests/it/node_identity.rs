//! Requests that name a node: ApiVersions (KIP-1242) and UnregisterController (KIP-1312).

use protocol::latest::messages::{
    ApiVersionsRequest, MetadataRequest, UnregisterControllerRequest,
};
use protocol::{ErrorCode, Str};

use crate::support::{Conn, TestBroker};

async fn node_id(conn: &mut Conn) -> i32 {
    conn.call(&MetadataRequest::default(), 12).await.brokers[0].node_id
}

#[tokio::test]
async fn misrouted_client_is_told_to_rebootstrap() {
    let broker = TestBroker::start(&[]).await;
    let mut conn = broker.connect().await;
    let cluster = Some(broker.cluster_id());
    let node = node_id(&mut conn).await;
    for (cluster_id, node_id, expected) in [
        (None, -1, ErrorCode::NONE),
        (cluster, node, ErrorCode::NONE),
        (cluster, node + 1, ErrorCode::REBOOTSTRAP_REQUIRED),
        (Some("other"), node, ErrorCode::REBOOTSTRAP_REQUIRED),
        (cluster, -1, ErrorCode::INVALID_REQUEST),
        (None, node, ErrorCode::INVALID_REQUEST),
    ] {
        let request = ApiVersionsRequest {
            client_software_name: "test".into(),
            client_software_version: "1.0".into(),
            cluster_id: cluster_id.map(Str::copy),
            node_id,
        };
        let response = conn.call_latest(&request, 5).await;
        assert_eq!(ErrorCode(response.error_code), expected, "{request:?}");
        assert_eq!(response.api_keys.is_empty(), expected != ErrorCode::NONE);
    }
}

#[tokio::test]
async fn only_nodes_outside_the_voter_set_can_be_unregistered() {
    let broker = TestBroker::start(&[]).await;
    let mut conn = broker.connect().await;
    let voter = node_id(&mut conn).await;
    for (controller_id, expected) in [(voter, ErrorCode::INVALID_REQUEST), (99, ErrorCode::NONE)] {
        let response = conn.call_latest(&UnregisterControllerRequest { controller_id }, 0).await;
        assert_eq!(ErrorCode(response.error_code), expected);
    }
}
