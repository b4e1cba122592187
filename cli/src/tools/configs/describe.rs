//! `kafka-configs --describe` for topics, brokers, loggers, groups and client metrics.

use std::collections::BTreeSet;

use anyhow::ensure;
use client::{Admin, ApiError, ClientError, ConfigResourceType, config_source_name};
use protocol::messages::ListConfigResourcesRequest;

use super::entity::EntityType;
use crate::tools::cluster::{Cluster, is_unavailable};
use crate::tools::config_resource::owner;
use crate::tools::print::{join, outln};

pub(super) async fn print(
    cluster: &Cluster,
    entity: &EntityType,
    resource: ConfigResourceType,
    name: Option<&str>,
    all: bool,
) -> anyhow::Result<()> {
    let singular = entity.singular();
    let names = if let Some(name) = name {
        owner(resource, name)?;
        if !all
            && !list_existing(cluster, resource).await?.iter().any(|candidate| candidate == name)
        {
            return outln!(
                "The {singular} '{name}' doesn't exist and doesn't have dynamic config."
            );
        }
        vec![name.to_owned()]
    } else {
        ensure!(
            resource != ConfigResourceType::BrokerLogger,
            "broker-loggers requires --entity-name"
        );
        list_existing(cluster, resource).await?
    };
    for name in names {
        if name.is_empty() {
            outln!("Default configs for {} in the cluster are:", entity.plural)?;
        } else {
            outln!("{} configs for {singular} {name} are:", if all { "All" } else { "Dynamic" })?;
        }
        for config in cluster.describe_configs(resource, &name).await? {
            // The cluster-wide defaults are described only with the configs that they set.
            if !(all || name.is_empty() || source_resource(config.config_source) == Some(resource))
            {
                continue;
            }
            let synonyms = config.synonyms.iter().map(|synonym| {
                format!(
                    "{}:{}={}",
                    config_source_name(synonym.source),
                    synonym.name,
                    synonym.value.as_deref().unwrap_or("null")
                )
            });
            outln!(
                "  {}={} sensitive={} synonyms={{{}}}",
                config.name,
                config.value.as_deref().unwrap_or("null"),
                config.is_sensitive,
                join(synonyms, ", ")
            )?;
        }
    }
    Ok(())
}

/// Returns the type of named resource that a config source belongs to.
fn source_resource(source: i8) -> Option<ConfigResourceType> {
    match source {
        1 => Some(ConfigResourceType::Topic),
        2 => Some(ConfigResourceType::Broker),
        6 => Some(ConfigResourceType::BrokerLogger),
        7 => Some(ConfigResourceType::ClientMetrics),
        8 => Some(ConfigResourceType::Group),
        _ => None,
    }
}

async fn list_existing(
    cluster: &Cluster,
    resource: ConfigResourceType,
) -> anyhow::Result<Vec<String>> {
    let admin = &cluster.admin;
    Ok(match resource {
        ConfigResourceType::Topic => {
            admin.list_topics().await?.into_iter().map(|topic| topic.name).collect()
        }
        ConfigResourceType::Broker | ConfigResourceType::BrokerLogger => {
            cluster.node_ids().await?.iter().map(i32::to_string).chain([String::new()]).collect()
        }
        ConfigResourceType::Group => {
            let mut names = match list_configured(admin, resource).await {
                Err(error) if is_unavailable(&error) => BTreeSet::new(),
                result => result?,
            };
            names.extend(admin.list_groups().await?.into_iter().map(|group| group.group_id));
            Vec::from_iter(names)
        }
        _ => Vec::from_iter(list_configured(admin, resource).await?),
    })
}

async fn list_configured(
    admin: &Admin,
    resource: ConfigResourceType,
) -> Result<BTreeSet<String>, ClientError> {
    let request = ListConfigResourcesRequest { resource_types: vec![resource as i8] };
    let response = admin.request(None, &request).await?;
    ApiError::check(response.error_code)?;
    Ok(response.config_resources.iter().map(|found| found.resource_name.to_string()).collect())
}
