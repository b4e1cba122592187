//! AllocateProducerIds (KIP-730): allocates a block of producer ids to a broker.

use protocol::ErrorCode;
use protocol::messages::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};
use quorum::controller::AllocateProducerIds;

use super::submit_error_response;
use crate::cluster::ControllerHandle;
use crate::image_cell::ImageCell;
use crate::session::RequestContext;

pub(crate) async fn handle(
    controller: &ControllerHandle,
    images: &ImageCell,
    _ctx: &RequestContext,
    request: AllocateProducerIdsRequest,
    _version: i16,
) -> AllocateProducerIdsResponse {
    let failed = |error_code: i16| AllocateProducerIdsResponse { error_code, ..Default::default() };
    let epoch = images.load().broker(request.broker_id).map(|registered| registered.epoch);
    // This node's image may lag behind the broker's current epoch, but never be ahead.
    if epoch.is_some_and(|epoch| epoch > request.broker_epoch) {
        return failed(ErrorCode::STALE_BROKER_EPOCH.0);
    }
    match controller.submit_without_apply(AllocateProducerIds).await {
        Ok(Ok(block)) => AllocateProducerIdsResponse {
            producer_id_start: block.first,
            producer_id_len: block.len,
            ..Default::default()
        },
        Ok(Err(error)) => {
            tracing::error!("{error}");
            failed(ErrorCode::UNKNOWN_SERVER_ERROR.0)
        }
        Err(error) => failed(submit_error_response(&error).0),
    }
}
