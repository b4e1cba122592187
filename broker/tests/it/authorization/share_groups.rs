//! Permissions on a share group do not extend to its topics.

use protocol::ErrorCode;
use security::acl::{Operation, ResourceType};

use super::{allow, restrict, start};
use crate::groups::find;
use crate::share_groups::{GROUP, delete_offsets, describe, heartbeat, join_queue, offsets, reset};

#[tokio::test]
async fn topics_of_a_share_group_need_their_own_permissions() {
    let mut broker = start().await;
    let conn = &mut find(&broker, GROUP).await;
    join_queue(conn, "hidden").await;
    let resources = [(ResourceType::Group, GROUP), (ResourceType::Topic, "mine")];
    restrict(&mut broker, &resources.map(|(kind, name)| allow(Operation::All, kind, name))).await;

    let conn = &mut find(&broker, GROUP).await;
    let denied = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    assert_eq!(describe(conn).await, Err(denied));
    assert_eq!(heartbeat(conn, "hidden", 0).await.error_code, denied.0);
    assert_eq!(heartbeat(conn, "mine", -1).await.error_code, 0);
    assert_eq!(reset(conn, "hidden", 0).await, Err(denied));
    assert_eq!(delete_offsets(conn, "hidden").await, Err(denied));
    assert_eq!(offsets(conn, Some("hidden")).await, Err(denied));
    assert_eq!(reset(conn, "mine", 0).await, Ok(()));
    assert_eq!(offsets(conn, None).await, Ok(vec![(0, 0)]));
}
