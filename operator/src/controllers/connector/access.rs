//! Delays connector changes on a secured cluster until the workers have the required ACLs.

use crds::Reason;
use crds::connector::resource::Connector;
use kube::ResourceExt as _;

use super::permissions::RequiredAccess;
use super::plan::LiveConnector;
use crate::controllers::user::worker::{self, Kind, WorkerAuth};
use crate::kubernetes::Health;

/// Suffixes of the names of Kafka's authorization errors and of their Java exceptions.
const AUTHORIZATION_ERRORS: [&str; 2] = ["_AUTHORIZATION_FAILED", "AuthorizationException"];

/// Returns a health status if the configuration cannot be sent yet.
pub(super) fn check_acls(object: &Connector, auth: &WorkerAuth) -> Option<Health> {
    let user = auth.user.as_ref().filter(|user| Kind::of_user(user).is_some())?;
    let required = RequiredAccess::of(object);
    if let Some(problem) = required.problem(object) {
        return Some(Health::invalid_spec(problem));
    }
    let text = format!("waiting for User {} to get the connector's ACLs", user.name_any());
    (!worker::has_permissions(user, &required.permissions))
        .then(|| Health::reconciling(Reason::Applying, text))
}

/// Returns whether the connector or a task failed with an authorization error, which may be
/// resolved by now.
pub(super) fn has_authorization_error(live: &LiveConnector) -> bool {
    live.info.as_ref().is_some_and(|info| {
        let traces = info.tasks.iter().map(|task| &task.trace).chain([&info.connector.trace]);
        traces.flatten().any(|trace| AUTHORIZATION_ERRORS.iter().any(|name| trace.contains(name)))
    })
}
