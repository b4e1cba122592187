//! IncrementalAlterConfigs (KIP-339), and what it shares with the older AlterConfigs.

use std::sync::Arc;

use protocol::messages::incremental_alter_configs_request::AlterConfigsResource;
use protocol::messages::incremental_alter_configs_response::AlterConfigsResourceResponse;
use protocol::messages::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse};
use protocol::{ErrorCode, Str};
use quorum::controller::{AlterClientMetrics, AlterConfigs, ConfigError, ConfigOp, ResourceChange};
use quorum::record::ConfigResource;

use super::resource::{self, Resource};
use super::submit_error_response;
use crate::archiving::Archiver;
use crate::archiving::admin::{self, AdminError};
use crate::cluster::{Cluster, ControllerHandle};
use crate::config::client_metrics;
use crate::loggers;
use crate::session::RequestContext;

pub(crate) async fn handle(
    cluster: &Cluster,
    archiver: &Option<Arc<Archiver>>,
    _ctx: &RequestContext,
    request: IncrementalAlterConfigsRequest,
    _version: i16,
) -> IncrementalAlterConfigsResponse {
    let changes =
        request.resources.iter().map(|requested| parse(requested, cluster.node_id)).collect();
    let results = alter(cluster, archiver.as_deref(), changes, request.validate_only).await;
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
    IncrementalAlterConfigsResponse { responses, ..Default::default() }
}

/// Returns whether the request changes log levels, which must not be forwarded to the controller.
pub(crate) fn is_local(request: &IncrementalAlterConfigsRequest) -> bool {
    request.resources.iter().any(|requested| requested.resource_type == resource::LOGGERS)
}

/// The requested changes to one resource.
pub(super) struct Edit {
    pub(super) resource: Resource,
    pub(super) changes: Vec<(String, ConfigOp)>,
    pub(super) replace_all: bool,
}

impl Edit {
    /// Applies the rules that depend on other dynamic configs.
    fn validate(self, cluster: &Cluster) -> Result<Self, ConfigError> {
        if let Resource::Configs(ConfigResource::Group(_)) = self.resource {
            cluster.configs.check_dead_letter_topic(&cluster.image(), &self.changes)?;
        }
        Ok(self)
    }
}

/// An error code and its message.
type Outcome = (i16, Option<Str>);

/// Applies the valid edits and returns all outcomes in order. Topics, brokers and groups share one
/// controller command.
pub(super) async fn alter(
    cluster: &Cluster,
    archiver: Option<&Archiver>,
    edits: Vec<Result<Edit, ConfigError>>,
    validate_only: bool,
) -> Vec<Outcome> {
    let controller = &cluster.controller;
    let mut outcomes = Vec::new();
    let mut resources = Vec::new();
    for edit in edits {
        outcomes.push(match edit.and_then(|edit| edit.validate(cluster)) {
            Err(error) => Some(outcome(Err(error))),
            Ok(Edit { resource: Resource::Loggers, changes, .. }) => {
                Some(outcome(loggers::alter(&changes, validate_only)))
            }
            Ok(Edit { resource: Resource::ClientMetrics(name), changes, replace_all }) => Some(
                alter_subscription(controller, name, changes, replace_all, validate_only).await,
            ),
            Ok(Edit { resource: Resource::Archive, changes, .. }) => {
                let status = archiver.map_or_default(Archiver::status);
                Some(match admin::alter(cluster, &status, &changes, validate_only).await {
                    Ok(()) => outcome(Ok(())),
                    Err(AdminError::Submit(error)) => submit_error_response(&error),
                    Err(error) => (error.code().0, Some(error.to_string().into())),
                })
            }
            Ok(Edit { resource: Resource::Configs(resource), changes, replace_all }) => {
                resources.push(ResourceChange { resource, changes, replace_all });
                None
            }
        });
    }
    if !resources.is_empty() {
        let pending = outcomes.iter_mut().filter(|outcome| outcome.is_none());
        match controller.submit(AlterConfigs { resources, validate_only }).await {
            Ok(results) => {
                pending.zip(results).for_each(|(slot, result)| *slot = Some(outcome(result)));
            }
            Err(error) => {
                let failed = submit_error_response(&error);
                pending.for_each(|slot| *slot = Some(failed.clone()));
            }
        }
    }
    outcomes.into_iter().flatten().collect()
}

async fn alter_subscription(
    controller: &ControllerHandle,
    name: String,
    changes: Vec<(String, ConfigOp)>,
    replace_all: bool,
    validate_only: bool,
) -> Outcome {
    if let Err(error) = changes.iter().try_for_each(|(key, op)| client_metrics::check(key, op)) {
        return outcome(Err(error));
    }
    let cleared = if replace_all { client_metrics::CONFIGS } else { &[] };
    let changes =
        cleared.iter().map(|def| (def.name.to_owned(), ConfigOp::Delete)).chain(changes).collect();
    let command = AlterClientMetrics::new(name, changes, validate_only);
    controller.submit(command).await.map_or_else(|error| submit_error_response(&error), outcome)
}

fn outcome(result: Result<(), ConfigError>) -> Outcome {
    match result {
        Ok(()) => (ErrorCode::NONE.0, None),
        Err(error) => (error.code().0, Some(error.to_string().into())),
    }
}

pub(super) fn required(key: &str, value: Option<&str>) -> Result<String, ConfigError> {
    let null = || ConfigError::Request(format!("the value of {key} must not be null"));
    value.map(str::to_owned).ok_or_else(null)
}

fn parse(requested: &AlterConfigsResource, node_id: i32) -> Result<Edit, ConfigError> {
    let resource = resource::parse(requested.resource_type, &requested.resource_name, node_id)?;
    let changes = requested.configs.iter().map(|config| {
        let value = || required(&config.name, config.value.as_deref());
        let op = match config.config_operation {
            0 => ConfigOp::Set(value()?),
            1 => ConfigOp::Delete,
            2 => ConfigOp::Append(value()?),
            3 => ConfigOp::Subtract(value()?),
            other => {
                let message = format!("invalid config operation {other}; expected 0 to 3");
                return Err(ConfigError::Request(message));
            }
        };
        Ok((config.name.to_string(), op))
    });
    Ok(Edit { resource, changes: changes.collect::<Result<_, _>>()?, replace_all: false })
}
