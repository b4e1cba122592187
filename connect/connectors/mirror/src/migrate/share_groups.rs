//! Copies the configs of share groups, which hold what a consumer would configure in its client.
//! Their start offsets are copied like other positions.

use std::collections::BTreeMap;

use client::{
    Admin, ClientError, ConfigOp, ConfigResourceType, DescribeConfigsOptions, config_source_name,
    same_config_value,
};

use super::groups::Groups;
use super::logs::Logs;
use super::{Migration, concurrently};

impl Migration {
    /// Copies the configs of the share groups that may read an imported partition, and returns
    /// descriptions of anything that was not copied.
    pub(super) async fn sync_share_groups(&self, source: &Groups, logs: &Logs) -> Vec<String> {
        let mut ids = Vec::new();
        let mut requests = Vec::new();
        for id in &source.share_groups {
            let Some(group) = source.by_id.get(id) else { continue };
            let is_selected = logs.iter().any(|(partition, log)| {
                log.is_importing
                    && (group.positions.is_empty() || group.positions.contains_key(partition))
            });
            if is_selected {
                ids.push(id);
                requests.push(self.copy_group_configs(id));
            }
        }
        let results = concurrently(requests).await;
        let mut omissions = Vec::new();
        for (id, result) in ids.into_iter().zip(results) {
            omissions.push(state_omission(id));
            match result {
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
