//! StreamsGroupTopologyDescriptionUpdate (KIP-1331).
//!
//! Kafka stores descriptions only through a Java plugin. Like Kafka without one, this broker never
//! asks members for a description, and rejects those that they send.

use protocol::ErrorCode;
use protocol::latest::messages::{
    StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
};

use crate::session::RequestContext;

pub(crate) async fn handle(
    _ctx: &RequestContext,
    _request: StreamsGroupTopologyDescriptionUpdateRequest,
    _version: i16,
) -> StreamsGroupTopologyDescriptionUpdateResponse {
    StreamsGroupTopologyDescriptionUpdateResponse {
        error_code: ErrorCode::UNSUPPORTED_VERSION.0,
        error_message: Some("This broker does not store topology descriptions.".into()),
        ..Default::default()
    }
}
