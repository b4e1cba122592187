//! Quota exemption for cluster nodes.

use protocol::frame;
use protocol::messages::create_acls_request::AclCreation;
use protocol::messages::{CreateAclsRequest, MetadataRequest};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::{ANONYMOUS, TIMEOUT, WINDOWS, call, set};
use crate::support::TestBroker;

/// Returns the throttle time of a request with a node's client id.
async fn throttle_time_as_node(broker: &TestBroker) -> i32 {
    let mut stream = TcpStream::connect(("127.0.0.1", broker.port())).await.unwrap();
    let request = frame::encode_request(1, Some("broker-7"), 12, &MetadataRequest::default());
    stream.write_all(&request.unwrap()).await.unwrap();
    let mut response = vec![0; stream.read_u32().await.unwrap() as usize];
    stream.read_exact(&mut response).await.unwrap();
    frame::decode_response::<MetadataRequest>(response.into(), 12).unwrap().1.throttle_time_ms
}

#[tokio::test]
async fn node_client_id_is_exempt_only_with_cluster_action() {
    let authorizer = [
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("allow.everyone.if.no.acl.found", "true"),
    ];
    let broker = TestBroker::start(&[&WINDOWS[..], &authorizer[..]].concat()).await;
    set(&broker, ANONYMOUS, "request_percentage", Some(1e-15)).await;
    assert_eq!(tokio::time::timeout(TIMEOUT, throttle_time_as_node(&broker)).await, Ok(0));

    // Add an ACL that grants everything to another principal.
    let acl = AclCreation {
        resource_type: 4,
        resource_name: "kafka-cluster".into(),
        resource_pattern_type: 3,
        principal: "User:node".into(),
        host: "*".into(),
        operation: 2,
        permission_type: 3,
    };
    let created = call(&broker, &CreateAclsRequest { creations: vec![acl] }, 3).await;
    assert_eq!(created.results[0].error_code, 0);
    assert_eq!(tokio::time::timeout(TIMEOUT, throttle_time_as_node(&broker)).await, Ok(3_600_000));
}
