//! ListConfigResources (KIP-1142). Version 0 lists only client metrics subscriptions.

use protocol::Str;
use protocol::messages::list_config_resources_response::ConfigResource as Listed;
use protocol::messages::{ListConfigResourcesRequest, ListConfigResourcesResponse};
use quorum::record::ConfigResource;

use super::resource::{BROKER, CLIENT_METRICS, GROUP, LOGGERS, TOPIC};
use crate::image_cell::ImageCell;
use crate::session::RequestContext;

pub(crate) async fn handle(
    images: &ImageCell,
    _ctx: &RequestContext,
    request: ListConfigResourcesRequest,
    version: i16,
) -> ListConfigResourcesResponse {
    let types = if version == 0 { vec![CLIENT_METRICS] } else { request.resource_types };
    let is_requested = |kind: i8| types.is_empty() || types.contains(&kind);
    let image = images.load();
    let mut config_resources = Vec::new();
    let mut add = |resource_type: i8, resource_name: Str| {
        if is_requested(resource_type) {
            config_resources.push(Listed { resource_name, resource_type });
        }
    };
    for topic in image.topics().iter() {
        add(TOPIC, topic.name.clone());
    }
    for registered in image.brokers() {
        add(BROKER, Str::from(registered.id.to_string()));
        add(LOGGERS, Str::from(registered.id.to_string()));
    }
    for name in image.client_metrics().keys() {
        add(CLIENT_METRICS, name.into());
    }
    for configured in image.configured_resources() {
        if let ConfigResource::Group(name) = configured {
            add(GROUP, Str::from(name.clone()));
        }
    }
    ListConfigResourcesResponse { config_resources, ..Default::default() }
}
