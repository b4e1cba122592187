//! Copies the configs of share groups, which hold what a consumer would configure in its client.
//! Their start offsets are copied like other positions.

use std::collections::{BTreeMap, BTreeSet};

use client::{
    Admin, ClientError, ConfigOp, ConfigResourceType, DescribeConfigsOptions, TopicPartition,
    config_source_name, same_config_value,
};

use super::groups::{Groups, Positions};
use super::logs::Logs;
use super::{Migration, concurrently};

impl Migration {
    /// Copies the configs of the share groups that may read an imported partition, and returns
    /// descriptions of anything that was not copied.
    pub(super) async fn sync_share_groups(&self, source: &Groups, logs: &Logs) -> Vec<String> {
        let mut requests = Vec::new();
        for id in &source.share_groups {
            if let Some(group) = source.by_id.get(id) {
                requests.push(self.sync_share_group(id, &group.positions, logs));
            }
        }
        concurrently(requests).await.concat()
    }

    async fn sync_share_group(&self, id: &str, positions: &Positions, logs: &Logs) -> Vec<String> {
        let mut omissions = Vec::new();
        let mut partitions: BTreeSet<TopicPartition> = positions.keys().cloned().collect();
        // A partition has no position if the group has not stored one, or if Kafka cannot read it.
        match self.source.admin().share_group_offsets(id).await {
            Ok(offsets) => partitions.extend(offsets.into_keys()),
            Err(error) => omissions.push(format!(
                "any missing start offsets of share group {id}: cannot list them: {error}"
            )),
        }
        let mut is_selected = false;
        for (partition, log) in logs {
            let is_read = partitions.contains(partition);
            is_selected |= log.is_importing && (is_read || partitions.is_empty());
            if log.is_importing && is_read && !positions.contains_key(partition) {
                omissions.push(format!(
                    "start offset of share group {id} in {partition}: the source reports none, so \
                     its members may skip a backlog; run kafka-share-groups.sh --reset-offsets on \
                     the target before they start"
                ));
            }
        }
        if is_selected {
            omissions.push(state_omission(id));
            match self.copy_group_configs(id).await {
                Ok(omitted) => omissions.extend(omitted),
                Err(error) => omissions.push(format!("configs of share group {id}: {error}")),
            }
        }
        omissions
    }

    /// Never overwrites a config, because the group may already use other topics on the target.
    async fn copy_group_configs(&self, id: &str) -> Result<Vec<String>, ClientError> {
        let target = self.target.admin();
        let existing = overrides(&target, id).await?;
        let mut omissions = Vec::new();
        for (key, value) in overrides(&self.source.admin(), id).await? {
            let subject = format!("config {key}={value} of share group {id}");
            match existing.get(&key) {
                Some(current) if same_config_value(current, &value) => {}
                Some(current) => omissions.push(format!("{subject}: the target has {current}")),
                None => {
                    let result =
                        target.alter_group_configs(id, vec![(key, ConfigOp::Set(value))]).await;
                    omissions.extend(result.err().map(|error| format!("{subject}: {error}")));
                }
            }
        }
        Ok(omissions)
    }
}

/// Describes the delivery state that no client API can copy.
pub(super) fn state_omission(id: &str) -> String {
    format!(
        "delivery state of share group {id}: all records from its oldest unfinished one are delivered again"
    )
}

async fn overrides(admin: &Admin, id: &str) -> Result<BTreeMap<String, String>, ClientError> {
    let options = DescribeConfigsOptions::default();
    let mut results = admin.describe_configs(ConfigResourceType::Group, &[id], &options).await?;
    let (_, configs) = results.pop().ok_or(ClientError::Incomplete("the group"))?;
    Ok(configs?
        .into_iter()
        .filter(|config| config_source_name(config.config_source) == "DYNAMIC_GROUP_CONFIG")
        .filter_map(|config| Some((config.name.to_string(), config.value?.to_string())))
        .collect())
}
