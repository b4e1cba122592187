//! Plans Backups, ScheduledBackups and Restores. Removing one of them changes nothing on the brokers.

use std::collections::{BTreeMap, BTreeSet};

use archive_api::{
    FormerBackup, Phase, PointId, RECOVERY, RestoreRequest, RestoreStatus, Source, Target,
    TopicSelection,
};
use crds::restore::{RestoreSource, RestoredTopic};
use crds::scheduled_backup::{Schedule, ScheduleError};
use crds::{BackupSpec, RestoreSpec, ScheduledBackupSpec};
use serde::{Deserialize, Serialize};

use super::history::RestoreHistory;
use super::requests::Change;
use super::{progress, restored, time_of};
use crate::up::action::{Action, Step};
use crate::up::actual::{Actual, ActualArchive};
use crate::up::desired::Desired;
use crate::up::inventory::Inventory;
use crate::up::object::{Declared, Kind, ObjectKey};
use crate::up::status::Status;

/// The steps of all three kinds.
pub(crate) struct ArchivePlan<'a> {
    pub(crate) steps: Vec<(ObjectKey, Step)>,
    /// Topics that a Restore has yet to create. A Topic must not create them first, and has
    /// the state of that Restore instead.
    pub(crate) reserved_topics: BTreeMap<&'a str, Status>,
    pub(crate) scheduled_backups: BTreeSet<String>,
    pub(crate) skipped_restores: Option<SkippedRestores>,
    pub(crate) restore_history: RestoreHistory,
}

/// The Restores that were declared at a recovery, and whose topics it has restored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SkippedRestores {
    /// The point of that recovery.
    recovery: Option<PointId>,
    /// The names include the fingerprint, so an edited Restore is not skipped.
    names: BTreeSet<String>,
}

/// Determines the skipped Restores in the first pass after a recovery, and keeps them while they
/// are declared.
fn skipped_restores(
    desired: &Desired,
    actual: &Actual,
    recorded: Option<&SkippedRestores>,
) -> Option<SkippedRestores> {
    let recovery = actual.archive.as_ref().and_then(|it| it.status.restores.get(RECOVERY));
    let Some(recovery) = recovery else { return recorded.cloned() };
    let restores = desired.archive.restores.values();
    if let Some(recorded) = recorded.filter(|recorded| recorded.recovery == recovery.point) {
        if !desired.rejected.is_empty()
            || !desired.unidentified.is_empty()
            || !desired.unreadable.is_empty()
        {
            return Some(recorded.clone());
        }
        // A Restore that is removed and declared again is a new request.
        let names = restores.map(restore_name).filter(|name| recorded.names.contains(name));
        return Some(SkippedRestores { recovery: recovery.point, names: names.collect() });
    }
    let exists = |topic: &RestoredTopic| actual.topics.contains_key(topic.target_name());
    let restored = restores.filter(|object| object.spec.topics.iter().all(exists));
    Some(SkippedRestores { recovery: recovery.point, names: restored.map(restore_name).collect() })
}

pub(crate) fn plan<'a>(
    desired: &'a Desired,
    actual: &Actual,
    inventory: &Inventory,
) -> ArchivePlan<'a> {
    let mut scheduled_backups = inventory.scheduled_backups.clone();
    // A declared Backup is not a schedule's, whatever its name.
    scheduled_backups.retain(|name| !desired.archive.backups.contains_key(name));
    let mut plan = ArchivePlan {
        steps: Vec::new(),
        reserved_topics: BTreeMap::new(),
        scheduled_backups,
        skipped_restores: skipped_restores(desired, actual, inventory.skipped_restores.as_ref()),
        restore_history: inventory.restore_history.clone(),
    };
    let declared = desired.archive.restores.values().map(restore_name).collect();
    plan.restore_history.mark_removed(&declared, desired);
    if let Some(archive) = &actual.archive {
        plan.restore_history.prune(&archive.status);
    }
    for (name, object) in &desired.archive.restores {
        let skipped = plan.skipped_restores.as_ref();
        let step = restore(object, desired, actual, skipped, &mut plan.restore_history)
            .unwrap_or_else(Step::idle);
        if !step.status.is_ready() {
            let status =
                Status { detail: format!("waiting for Restore/{name}"), ..step.status.clone() };
            let topics = object.spec.topics.iter();
            plan.reserved_topics.extend(topics.map(|topic| (topic.target_name(), status.clone())));
        }
        plan.steps.push((ObjectKey::new(Kind::Restore, name), step));
    }
    for (name, object) in &desired.archive.backups {
        let step = backup(object, desired, actual).unwrap_or_else(Step::idle);
        plan.steps.push((ObjectKey::new(Kind::Backup, name), step));
    }
    for (name, object) in &desired.archive.schedules {
        let step = schedule(object, desired, actual, &mut plan.scheduled_backups)
            .unwrap_or_else(Step::idle);
        plan.steps.push((ObjectKey::new(Kind::ScheduledBackup, name), step));
    }
    plan
}

/// Returns the brokers' status, if the Cluster has the archive that `object` needs.
fn archive<'a, S>(
    object: &Declared<S>,
    source: RestoreSource,
    desired: &Desired,
    actual: &'a Actual,
) -> Result<&'a ActualArchive, Status> {
    let spec = desired.cluster.as_ref().map(|cluster| &cluster.spec);
    let (field, is_set) = match source {
        RestoreSource::Archive => ("archive", spec.is_some_and(|it| it.archive.is_some())),
        RestoreSource::Recovery => {
            ("bootstrap.recovery", spec.is_some_and(|it| it.recovery().is_some()))
        }
    };
    if !is_set {
        let message = format!("this needs a valid Cluster with spec.{field}; add it");
        return Err(Status::stalled(object.reject(&["clusterRef"], message)));
    }
    let Some(archive) = &actual.archive else {
        let message = "the brokers run without the archive; correct the Cluster";
        return Err(Status::stalled(object.reject(&["clusterRef"], message)));
    };
    if !archive.status.is_known {
        return Err(Status::reconciling("waiting for the archive's status"));
    }
    Ok(archive)
}

fn backup(
    object: &Declared<BackupSpec>,
    desired: &Desired,
    actual: &Actual,
) -> Result<Step, Status> {
    let archive = archive(object, RestoreSource::Archive, desired, actual)?;
    if let Some(cause) = archive.status.damaged_backups.get(&object.name) {
        let message = format!("the backup cannot be restored completely: {cause}");
        return Err(Status::stalled(object.reject(&[], message)));
    }
    Ok(match archive.status.backups.get(&object.name) {
        None => match archive.status.former_backups.get(&object.name) {
            Some(FormerBackup { url, point }) => Step::idle(Status::ready(format!(
                "not taken again: {url} keeps {}, from before the recovery",
                time_of(*point)
            ))),
            None if !archive.status.knows_former_backups() => {
                Step::idle(waiting_for_point(object, archive))
            }
            None => Step::with_action(Action::Archive(Change::CreateBackup(object.name.clone()))),
        },
        Some(None) => Step::idle(waiting_for_point(object, archive)),
        Some(Some(point)) => Step::idle(Status::ready(format!("keeps {}", time_of(*point)))),
    })
}

fn schedule(
    object: &Declared<ScheduledBackupSpec>,
    desired: &Desired,
    actual: &Actual,
    scheduled: &mut BTreeSet<String>,
) -> Result<Step, Status> {
    let schedule = Schedule::new(&object.name, &object.spec).map_err(|error| {
        let field =
            if matches!(error, ScheduleError::TimeZone(_)) { "timeZone" } else { "schedule" };
        Status::stalled(object.reject(&[field], error.to_string()))
    })?;
    let archive = archive(object, RestoreSource::Archive, desired, actual)?;
    let all = &archive.status.backups;
    // The status can lag behind a request, so a name is forgotten only once a later one is listed.
    let newest = all.keys().rfind(|name| schedule.could_create(name) && scheduled.contains(*name));
    scheduled.retain(|name| {
        !schedule.could_create(name) || all.contains_key(name) || Some(name) > newest
    });

    let plan_with = |is_counted: &dyn Fn(&String) -> bool| {
        let backups = all.iter().filter(|(name, _)| is_counted(name));
        let backups = backups.map(|(name, point)| (name.clone(), point.map(time_of))).collect();
        schedule.plan(&backups, archive.started, None, archive.now)
    };
    // Backups of earlier releases are not recorded, but still show when the next one is due.
    let is_undeclared = |name: &String| !desired.archive.backups.contains_key(name);
    let plan = plan_with(&is_undeclared);
    let expired = plan_with(&|name| scheduled.contains(name)).delete;
    if let Some(name) = plan.create.filter(is_undeclared) {
        scheduled.insert(name.clone());
        return Ok(Step::with_action(Action::Archive(Change::CreateBackup(name))));
    }
    if let Some(oldest) = expired.last() {
        return Ok(Step::with_action(Action::Archive(Change::DeleteBackup(oldest.clone()))));
    }
    let foreign = all.keys().find(|name| schedule.could_create(name) && !scheduled.contains(*name));
    let note =
        foreign.map(|name| format!("; it keeps backups that it did not take, such as {name}"));
    let note = note.unwrap_or_default();
    Ok(Step::idle(match (plan.next, plan.pending) {
        (None, _) => Status::ready("suspended"),
        (_, Some(_)) => waiting_for_point(object, archive),
        (Some(next), None) => Status::ready(format!("the next backup is at {next}{note}")),
    }))
}

fn waiting_for_point<S>(object: &Declared<S>, archive: &ActualArchive) -> Status {
    match &archive.status.error {
        Some(error) => Status::stalled(object.reject(&[], format!("the archive fails: {error}"))),
        None => {
            let reason = archive.status.backup_delay_reason().map(|it| format!(": {it}"));
            let reason = reason.unwrap_or_default();
            Status::reconciling(format!("waiting for a complete restore point{reason}"))
        }
    }
}

fn restore(
    object: &Declared<RestoreSpec>,
    desired: &Desired,
    actual: &Actual,
    skipped: Option<&SkippedRestores>,
    history: &mut RestoreHistory,
) -> Result<Step, Status> {
    let restores = &archive(object, object.spec.source, desired, actual)?.status.restores;
    let name = restore_name(object);
    if history.was_removed(&name) && restores.get(&name).is_some_and(needs_repetition) {
        // The result belongs to an earlier Restore with the same name and spec.
        return Ok(Step::with_action(Action::Archive(Change::DeleteRestore(name))));
    }
    history.record(&name, &object.origin.file);
    if let Some(restore) = restores.get(&name) {
        return Ok(Step::idle(match restore.phase {
            _ if restore.is_stalled => {
                Status::stalled(object.reject(&["topics"], progress(restore)))
            }
            Phase::Pending | Phase::Running => Status::reconciling(progress(restore)),
            Phase::Completed => Status::ready(match restore.deleted_topics.first() {
                None => restored(restore),
                Some(topic) => format!(
                    "{}, but its topic {topic} has since been deleted or recreated; to restore \
                     again, rename this Restore, and set newName for each topic that exists",
                    restored(restore)
                ),
            }),
            Phase::Failed => {
                let cause = restore.message.as_deref().unwrap_or("no reason given");
                // Kafka's error messages end with a period.
                let cause = cause.trim_end_matches('.');
                let message =
                    format!("the restore has failed: {cause}; to retry, edit or rename it");
                Status::stalled(object.reject(&["topics"], message))
            }
        }));
    }
    if restores.contains_key(RECOVERY) && skipped.is_some_and(|it| it.names.contains(&name)) {
        return Ok(Step::idle(Status::ready("skipped: the recovery has restored its topics")));
    }
    let previous = restores.iter().find(|(other, restore)| {
        other.rsplit_once('.').is_some_and(|(owner, hash)| owner == object.name && is_hash(hash))
            && restore.phase != Phase::Running
    });
    Ok(Step::with_action(Action::Archive(match previous {
        Some((previous, _)) => Change::DeleteRestore(previous.clone()),
        None => Change::CreateRestore(name, request(&object.spec)),
    })))
}

/// Returns whether `restore` has ended, and does not satisfy a new request for the same topics.
fn needs_repetition(restore: &RestoreStatus) -> bool {
    match restore.phase {
        Phase::Pending | Phase::Running => false,
        Phase::Completed => !restore.deleted_topics.is_empty(),
        Phase::Failed => true,
    }
}

/// Returns the restore's name on the brokers. An edit starts another restore, which replaces the
/// previous one.
fn restore_name(object: &Declared<RestoreSpec>) -> String {
    format!("{}.{}", object.name, fingerprint(&request(&object.spec)))
}

fn request(spec: &RestoreSpec) -> RestoreRequest {
    let target = spec.recovery_target.clone().unwrap_or_default();
    let selection = |topic: &RestoredTopic| TopicSelection {
        name: topic.name.clone(),
        new_name: topic.new_name.clone(),
        configs: topic.config.clone(),
    };
    RestoreRequest {
        source: match spec.source {
            RestoreSource::Archive => Source::Own,
            RestoreSource::Recovery => Source::Recovery,
        },
        target: Target {
            backup: target.backup,
            time_ms: target.time.map(|time| time.0.as_millisecond()),
            allows_partial: target.allow_partial,
        },
        topics: spec.topics.iter().map(selection).collect(),
    }
}

/// Returns the request's FNV-1a hash. The brokers store it, so it must not change between releases.
fn fingerprint(request: &RestoreRequest) -> String {
    let RestoreRequest { source, target, topics } = request;
    let topics: Vec<_> = topics.iter().map(|it| (&it.name, &it.new_name, &it.configs)).collect();
    let fields = (source, &target.backup, target.time_ms, target.allows_partial, topics);
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    format!("{:08x}", serde_json::json!(fields).to_string().bytes().fold(0x811c_9dc5, step))
}

fn is_hash(text: &str) -> bool {
    text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}
