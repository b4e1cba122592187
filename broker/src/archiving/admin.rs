//! Requests that create and delete backups and restores. They change rows, on which the active
//! controller then acts.

use std::collections::HashSet;

use archive_api::admin::{BACKUP_PREFIX, RESTORE_PREFIX, RESUME_KEY, ROLE_CHANGE_KEY};
use archive_api::{Phase, RECOVERY, RestoreRequest, Role, Source, Status};
use protocol::ErrorCode;
use quorum::MetadataImage;
use quorum::controller::{ArchiveRowEdit, ConfigOp, EditArchiveRows, ReadBarrier};

use super::backups;
use super::rows::{self, BackupRow, RestoreRow};
use super::standby::rows::{self as role_rows, RoleError};
use crate::cluster::{Cluster, SubmitError};
use crate::config::{BrokerKey, Configs, keys};

const MAX_BACKUPS: usize = 1_000;
const MAX_RESTORES: usize = 100;
const MAX_NAME_BYTES: usize = 253;

#[derive(Debug, thiserror::Error)]
pub(crate) enum AdminError {
    #[error("the brokers have no {0}")]
    NoArchive(&'static str),
    #[error(
        "expected a key that starts with {BACKUP_PREFIX} or {RESTORE_PREFIX}, to set or delete"
    )]
    UnknownOperation,
    #[error("a name must have 1 to {MAX_NAME_BYTES} letters, digits, dots, dashes and underscores")]
    InvalidName,
    #[error("the request cannot be read: {0}")]
    Malformed(#[from] serde_json::Error),
    #[error("a restore needs at least one topic")]
    NoTopics,
    #[error("two topics would both be restored as {0}")]
    SameName(String),
    #[error("the restore {0} exists with other settings")]
    Exists(String),
    #[error("the restore {0} is running; to cancel it, delete its topics")]
    Running(String),
    #[error("there are already {limit} {kind}; delete some first")]
    TooMany { kind: &'static str, limit: usize },
    #[error("the archive has another history than this cluster; see `vltava backup resume`")]
    Superseded,
    #[error("another request has changed the archive; try again")]
    Conflict,
    #[error(transparent)]
    Role(#[from] RoleError),
    #[error(transparent)]
    Submit(#[from] SubmitError),
}

impl AdminError {
    pub(crate) fn code(&self) -> ErrorCode {
        match self {
            Self::TooMany { .. } => ErrorCode::POLICY_VIOLATION,
            Self::Conflict => ErrorCode::REQUEST_TIMED_OUT,
            _ => ErrorCode::INVALID_REQUEST,
        }
    }
}

/// Applies the changes of one request on the active controller.
///
/// # Errors
/// [`AdminError`]. Nothing is changed.
pub(crate) async fn alter(
    cluster: &Cluster,
    status: &Status,
    changes: &[(String, ConfigOp)],
    validate_only: bool,
) -> Result<(), AdminError> {
    // A request that changes nothing would otherwise succeed on an outdated image.
    cluster.controller.submit(ReadBarrier).await?;
    let image = cluster.image();
    let now_ms = cluster.clock.now_ms();
    let mut edits = Vec::new();
    for (key, op) in changes {
        match (key.strip_prefix(BACKUP_PREFIX), op) {
            (None, ConfigOp::Set(json)) if key == ROLE_CHANGE_KEY => {
                let change = Some(serde_json::from_str(json)?);
                edits.extend(role_rows::request(&cluster.configs, &image, change)?);
            }
            (None, ConfigOp::Delete) if key == ROLE_CHANGE_KEY => {
                edits.extend(role_rows::request(&cluster.configs, &image, None)?);
            }
            // A fenced cluster may need to resume its archive for its final point.
            _ if !is_primary(&cluster.configs, &image) && key != RESUME_KEY => {
                return Err(SubmitError::NotPrimary.into());
            }
            (Some(name), ConfigOp::Delete) => edits.extend(backups::delete(&image, name)),
            (Some(_), _) if status.superseded_by.is_some() => return Err(AdminError::Superseded),
            (None, ConfigOp::Set(sequence)) if key == RESUME_KEY => {
                edits.push(rows::set(&image, key, &serde_json::from_str::<u64>(sequence)?));
            }
            _ => edits.extend(edit(&cluster.configs, &image, status, key, op, now_ms)?),
        }
    }
    if validate_only || cluster.controller.submit(EditArchiveRows(edits)).await? {
        return Ok(());
    }
    Err(AdminError::Conflict)
}

/// Returns whether a recovery has yet to create its topics, so that no other may be created.
pub(super) fn awaits_recovery(configs: &Configs, image: &MetadataImage) -> bool {
    match rows::get::<RestoreRow>(image, &rows::restore_key(RECOVERY)) {
        Some(row) => row.has_more_steps,
        None => {
            image.topics().is_empty()
                && !image.is_standby()
                && !configs.static_value(keys::ARCHIVE_RECOVERY_URL).is_empty()
        }
    }
}

pub(super) fn is_primary(configs: &Configs, image: &MetadataImage) -> bool {
    role_rows::role(configs, image) == Role::Primary
}

/// Returns the Unix time at which the cluster was last recovered from an archive or promoted.
pub(crate) fn recovered_ms(image: &MetadataImage) -> Option<i64> {
    let recovery = rows::get::<RestoreRow>(image, &rows::restore_key(RECOVERY));
    let promotion = role_rows::promotion(image).filter(|row| row.followed.is_some());
    promotion.map(|row| row.promotion.time_ms).or(recovery.and_then(|row| row.started_ms))
}

fn edit(
    configs: &Configs,
    image: &MetadataImage,
    status: &Status,
    key: &str,
    op: &ConfigOp,
    now_ms: i64,
) -> Result<Option<ArchiveRowEdit>, AdminError> {
    let name = key.strip_prefix(BACKUP_PREFIX).or_else(|| key.strip_prefix(RESTORE_PREFIX));
    let name = name.ok_or(AdminError::UnknownOperation)?;
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    if !(1..=MAX_NAME_BYTES).contains(&name.len()) || !name.chars().all(is_allowed) {
        return Err(AdminError::InvalidName);
    }
    let require = |url: BrokerKey<String>| match configs.static_value(url).is_empty() {
        true => Err(AdminError::NoArchive(url.name())),
        false => Ok(()),
    };
    let restore =
        if key.starts_with(RESTORE_PREFIX) { rows::get::<RestoreRow>(image, key) } else { None };
    match op {
        ConfigOp::Delete
            if restore.as_ref().is_some_and(|it| it.status.phase == Phase::Running) =>
        {
            Err(AdminError::Running(name.to_owned()))
        }
        ConfigOp::Delete => Ok(Some(rows::remove(image, key)).filter(|edit| edit.old.is_some())),
        ConfigOp::Set(_) if key.starts_with(BACKUP_PREFIX) => {
            require(keys::ARCHIVE_URL)?;
            let listed = rows::backups(image).filter(|(name, row)| !row.is_hidden(name, status));
            let listed: Vec<_> = listed.map(|(name, _)| name).collect();
            if listed.contains(&name) {
                return Ok(None);
            }
            check_count("backups", listed.len(), MAX_BACKUPS)?;
            Ok(Some(rows::set(image, key, &BackupRow { requested_ms: now_ms, is_taken: false })))
        }
        ConfigOp::Set(json) => {
            let request: RestoreRequest = serde_json::from_str(json)?;
            require(if request.source == Source::Own {
                keys::ARCHIVE_URL
            } else {
                keys::ARCHIVE_RECOVERY_URL
            })?;
            match restore {
                Some(existing) if existing.request == request => Ok(None),
                Some(_) => Err(AdminError::Exists(name.to_owned())),
                None if request.topics.is_empty() => Err(AdminError::NoTopics),
                None => {
                    check_new_names(&request)?;
                    check_count("restores", rows::restores(image).count(), MAX_RESTORES)?;
                    Ok(Some(rows::set(image, key, &RestoreRow { request, ..Default::default() })))
                }
            }
        }
        _ => Err(AdminError::UnknownOperation),
    }
}

fn check_new_names(request: &RestoreRequest) -> Result<(), AdminError> {
    let mut seen = HashSet::new();
    let mut names = request.topics.iter().map(|it| it.new_name.as_ref().unwrap_or(&it.name));
    names
        .find(|name| !seen.insert(*name))
        .map_or(Ok(()), |it| Err(AdminError::SameName(it.clone())))
}

fn check_count(kind: &'static str, count: usize, limit: usize) -> Result<(), AdminError> {
    if count < limit { Ok(()) } else { Err(AdminError::TooMany { kind, limit }) }
}
