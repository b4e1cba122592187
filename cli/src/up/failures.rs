//! Retry backoff and status of failed actions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use backoff::Backoff;

use super::action::Action;
use super::apply::ApplyError;
use super::desired::Desired;
use super::object::{Kind, Location, ObjectKey, ValidationError};
use super::status::Status;

/// Initial retry backoff. Doubles on each failure.
const BACKOFF: Backoff = Backoff::from_millis(500, 30_000);
/// Attempts after which a transient failure is reported as stalled.
const MAX_TRANSIENT_ATTEMPTS: u32 = 6;

/// A change that failed and when to try again.
#[derive(Debug)]
struct Failure {
    action: String,
    is_restart: bool,
    error: ApplyError,
    attempts: u32,
    retry_at: Option<Instant>,
}

/// An action and the object that requires it.
type Change = (ObjectKey, Action);

/// Last failure of each object. Cleared on success or when the files change.
#[derive(Debug, Default)]
pub(crate) struct Failures(BTreeMap<ObjectKey, Failure>);

impl Failures {
    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    pub(crate) fn remove(&mut self, key: &ObjectKey) {
        self.0.remove(key);
    }

    /// Splits `changes` into those due `now` and the rest. A restart runs alone: it takes seconds,
    /// during which the files may change, for example to restore a topic due for deletion.
    pub(crate) fn due(&self, changes: Vec<Change>, now: Instant) -> (Vec<Change>, Vec<Change>) {
        let is_due = |(key, action): &Change| self.is_due(key, action, now);
        let (mut due, mut deferred): (Vec<_>, Vec<_>) = changes.into_iter().partition(is_due);
        if let Some(at) = due.iter().position(|(_, action)| action.is_restart()) {
            let restart = due.swap_remove(at);
            deferred.append(&mut due);
            due.push(restart);
        }
        (due, deferred)
    }

    fn is_due(&self, key: &ObjectKey, action: &Action, now: Instant) -> bool {
        match self.0.get(key) {
            Some(failure) if failure.action == action.to_string() => {
                failure.retry_at.is_some_and(|retry_at| retry_at <= now)
            }
            _ => true,
        }
    }

    pub(crate) fn add(&mut self, key: ObjectKey, action: &Action, error: ApplyError, now: Instant) {
        let description = action.to_string();
        let previous = self.0.get(&key).filter(|failure| failure.action == description);
        let attempts = previous.map_or(0, |failure| failure.attempts).saturating_add(1);
        let backoff = BACKOFF.delay(attempts);
        // Restarts are disruptive, so retry only when the files change.
        let is_restart = action.is_restart();
        let retry_at = (!is_restart).then(|| now + backoff);
        self.0.insert(key, Failure { action: description, is_restart, error, attempts, retry_at });
    }

    /// Adds failures of `planned` actions to `statuses`. Returns whether a retry is due soon.
    pub(crate) fn add_to_statuses(
        &self,
        planned: &BTreeSet<ObjectKey>,
        desired: &Desired,
        statuses: &mut BTreeMap<ObjectKey, Status>,
    ) -> bool {
        let mut will_retry = false;
        // A restart is planned for one object and may fail for another.
        let is_relevant =
            |(key, failure): &(&ObjectKey, &Failure)| failure.is_restart || planned.contains(*key);
        for (key, failure) in self.0.iter().filter(is_relevant) {
            let is_permanent =
                !failure.error.is_transient || failure.attempts >= MAX_TRANSIENT_ATTEMPTS;
            will_retry |= !is_permanent;
            let status = match desired.location(key, failure.error.key.as_deref()) {
                Some(location) if is_permanent => {
                    Status::stalled(ValidationError::new(location, failure.error.message.clone()))
                }
                _ => Status::reconciling(format!(
                    "{}: {}; trying again",
                    failure.action, failure.error
                )),
            };
            statuses.insert(key.clone(), status);
        }
        will_retry
    }
}

impl Desired {
    /// Returns the source location of an object or one of its config keys.
    pub(super) fn location(&self, key: &ObjectKey, config_key: Option<&str>) -> Option<Location> {
        let origin = match key.kind {
            Kind::Cluster => self.cluster.as_ref().map(|object| &object.origin),
            Kind::Connect => self.connect.as_ref().map(|object| &object.origin),
            Kind::SchemaRegistry => self.registry.as_ref().map(|object| &object.origin),
            Kind::Topic => self.topics.get(&key.name).map(|object| &object.origin),
            Kind::Connector => self.connectors.get(&key.name).map(|object| &object.origin),
            Kind::StreamsApp => self.app_object(&key.name).map(|app| &app.origin),
            Kind::Backup => self.archive.backups.get(&key.name).map(|it| &it.origin),
            Kind::ScheduledBackup => self.archive.schedules.get(&key.name).map(|it| &it.origin),
            Kind::Restore => self.archive.restores.get(&key.name).map(|it| &it.origin),
            Kind::User => None,
        };
        origin.map(|origin| match config_key {
            Some("connector.class") => origin.at(&["spec", "class"]),
            Some("tasks.max") => origin.at(&["spec", "tasksMax"]),
            Some(key) => origin.at(&["spec", "config", key]),
            None => origin.at(&["spec", "config"]),
        })
    }
}
