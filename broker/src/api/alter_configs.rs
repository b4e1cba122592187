//! AlterConfigs: replaces all configs of a resource. Old clients still send it.

use protocol::messages::alter_configs_request::AlterConfigsResource;
use protocol::messages::alter_configs_response::AlterConfigsResourceResponse;
use protocol::messages::{AlterConfigsRequest, AlterConfigsResponse};
use quorum::controller::{ConfigError, ConfigOp};

use super::incremental_alter_configs::{Edit, alter, required};
use super::resource::{self, Resource};
use crate::cluster::Cluster;
use crate::session::RequestContext;

pub(crate) async fn handle(
    cluster: &Cluster,
    _ctx: &RequestContext,
    request: AlterConfigsRequest,
    _version: i16,
) -> AlterConfigsResponse {
    let changes =
        request.resources.iter().map(|requested| parse(requested, cluster.node_id)).collect();
    let results = alter(cluster, None, changes, request.validate_only).await;
    let responses = request
        .resources
        .into_iter()
        .zip(results)
        .map(|(requested, (error_code, error_message))| AlterConfigsResourceResponse {
            error_code,
            error_message,
            resource_type: requested.resource_type,
            resource_name: requested.resource_name,
        })
        .collect();
    AlterConfigsResponse { responses, ..Default::default() }
}

fn parse(requested: &AlterConfigsResource, node_id: i32) -> Result<Edit, ConfigError> {
    let resource = resource::parse(requested.resource_type, &requested.resource_name, node_id)?;
    if resource == Resource::Loggers {
        return Err(ConfigError::Request("use IncrementalAlterConfigs for loggers".to_owned()));
    }
    let changes = requested.configs.iter().map(|config| {
        let value = required(&config.name, config.value.as_deref());
        value.map(|value| (config.name.to_string(), ConfigOp::Set(value)))
    });
    Ok(Edit { resource, changes: changes.collect::<Result<_, _>>()?, replace_all: true })
}
