//! Administrative requests to any broker.
//!
//! The archive is a resource of Kafka's config APIs, so that clients need no other port or
//! credentials. Reading it requires DescribeConfigs on the cluster, and changing it Alter.
//! Each backup and restore is one key. Setting a key again to the same value changes nothing, so
//! every request can be retried.

use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use protocol::messages::{
    DescribeConfigsRequest, DescribeConfigsResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};
use protocol::{ErrorCode, Str};
use serde::Serialize;

use crate::{RestoreRequest, RoleChange, Status};

/// The resource type of the archive. Kafka's own types are positive.
pub const RESOURCE_TYPE: i8 = -2;
pub const BACKUP_PREFIX: &str = "backup/";
pub const RESTORE_PREFIX: &str = "restore/";
const FORMER_BACKUP_PREFIX: &str = "former-backup/";
pub const RESUME_KEY: &str = "resume";
pub const ROLE_CHANGE_KEY: &str = "role-change";
const RESOURCE_NAME: &str = "archive";
const STATUS_KEY: &str = "status";
const SET: i8 = 0;
const DELETE: i8 = 1;

#[derive(Debug, thiserror::Error)]
pub enum AdminError {
    #[error("{message}")]
    Rejected { code: ErrorCode, message: String },
    #[error("the response does not mention the archive")]
    Incomplete,
    #[error("the archive's status cannot be read: {0}")]
    Malformed(#[from] serde_json::Error),
}

/// Returns the request that retains the next complete restore point under `name`.
pub fn create_backup(name: &str) -> IncrementalAlterConfigsRequest {
    change(format!("{BACKUP_PREFIX}{name}"), Some(String::new()))
}

/// Returns the request that lets a backup's restore point expire.
pub fn delete_backup(name: &str) -> IncrementalAlterConfigsRequest {
    change(format!("{BACKUP_PREFIX}{name}"), None)
}

/// Returns the request that starts a restore.
pub fn create_restore(name: &str, request: &RestoreRequest) -> IncrementalAlterConfigsRequest {
    change(format!("{RESTORE_PREFIX}{name}"), Some(json(request)))
}

/// Returns the request that forgets a restore that is not running. Its topics stay.
pub fn delete_restore(name: &str) -> IncrementalAlterConfigsRequest {
    change(format!("{RESTORE_PREFIX}{name}"), None)
}

/// Returns the request that lets the cluster continue the archive after [`Status::superseded_by`]. It
/// has no effect once the archive has a point after `sequence`.
pub fn resume(sequence: u64) -> IncrementalAlterConfigsRequest {
    change(RESUME_KEY.to_owned(), Some(sequence.to_string()))
}

/// Returns the request for a change of role. It replaces an earlier one, and has no effect if the
/// cluster already has that role.
pub fn change_role(role_change: RoleChange) -> IncrementalAlterConfigsRequest {
    change(ROLE_CHANGE_KEY.to_owned(), Some(json(&role_change)))
}

/// Returns the request that withdraws a change of role that has not begun.
pub fn cancel_role_change() -> IncrementalAlterConfigsRequest {
    change(ROLE_CHANGE_KEY.to_owned(), None)
}

/// Checks the response to one of the requests above.
///
/// # Errors
/// If the cluster has rejected the change.
pub fn check(response: &IncrementalAlterConfigsResponse) -> Result<(), AdminError> {
    let result = response.responses.first().ok_or(AdminError::Incomplete)?;
    check_code(result.error_code, result.error_message.as_ref())
}

/// Returns the request for the status.
pub fn describe() -> DescribeConfigsRequest {
    let resource = DescribeConfigsResource {
        resource_type: RESOURCE_TYPE,
        resource_name: Str::from(RESOURCE_NAME),
        configuration_keys: None,
    };
    DescribeConfigsRequest { resources: vec![resource], ..Default::default() }
}

/// Reads the response to [`describe`].
///
/// # Errors
/// If the broker has rejected the request, for example because it has no archive.
pub fn status(response: &DescribeConfigsResponse) -> Result<Status, AdminError> {
    let result = response.results.first().ok_or(AdminError::Incomplete)?;
    check_code(result.error_code, result.error_message.as_ref())?;
    let entries = result.configs.iter();
    let mut entries = entries.map(|entry| (&*entry.name, entry.value.as_deref().unwrap_or("")));
    let (_, summary) = entries.next().ok_or(AdminError::Incomplete)?;
    let mut status: Status = serde_json::from_str(summary)?;
    for (key, value) in entries {
        if let Some(name) = key.strip_prefix(BACKUP_PREFIX) {
            status.backups.insert(name.to_owned(), serde_json::from_str(value)?);
        } else if let Some(name) = key.strip_prefix(FORMER_BACKUP_PREFIX) {
            status.former_backups.insert(name.to_owned(), serde_json::from_str(value)?);
        } else if let Some(name) = key.strip_prefix(RESTORE_PREFIX) {
            status.restores.insert(name.to_owned(), serde_json::from_str(value)?);
        }
    }
    Ok(status)
}

/// Returns the keys and values that [`status`] reads. One value would exceed the size of a string.
pub fn status_entries(mut status: Status) -> Vec<(String, String)> {
    let backups = std::mem::take(&mut status.backups).into_iter();
    let former = std::mem::take(&mut status.former_backups).into_iter();
    let restores = std::mem::take(&mut status.restores).into_iter();
    std::iter::once((STATUS_KEY.to_owned(), json(&status)))
        .chain(backups.map(|(name, point)| (format!("{BACKUP_PREFIX}{name}"), json(&point))))
        .chain(former.map(|(name, it)| (format!("{FORMER_BACKUP_PREFIX}{name}"), json(&it))))
        .chain(restores.map(|(name, state)| (format!("{RESTORE_PREFIX}{name}"), json(&state))))
        .collect()
}

fn change(key: String, value: Option<String>) -> IncrementalAlterConfigsRequest {
    let config = AlterableConfig {
        name: key.into(),
        config_operation: if value.is_some() { SET } else { DELETE },
        value: value.map(Str::from),
    };
    let resource = AlterConfigsResource {
        resource_type: RESOURCE_TYPE,
        resource_name: Str::from(RESOURCE_NAME),
        configs: vec![config],
    };
    IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false }
}

fn check_code(code: i16, message: Option<&Str>) -> Result<(), AdminError> {
    ErrorCode(code).ok().map_err(|code| AdminError::Rejected {
        code,
        message: message.map_or(code.message(), Str::as_str).to_owned(),
    })
}

fn json(value: &impl Serialize) -> String {
    // Serializing plain structs with string keys cannot fail.
    serde_json::to_string(value).unwrap_or_default()
}
