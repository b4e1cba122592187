//! The cluster: one broker in this process, with the object's configuration.

use std::collections::BTreeMap;

use crds::cluster::resource::ClusterSpec;
use crds::cluster::security::SecurityMode;

use crate::up::actual::ActualArchive;
use crate::up::archive;
use crate::up::object::Declared;
use crate::up::status::Status;

const NOTICE: &str = ", without TLS or logins: spec.security and spec.listeners are for Kubernetes";
const CANARY_NOTICE: &str = "; spec.canary is for Kubernetes, run `vltava canary` here";

/// Returns the Cluster's status when the broker runs with `running`.
pub(crate) fn status(
    cluster: &Declared<ClusterSpec>,
    running: &BTreeMap<String, String>,
    address: &str,
    archive: Option<&ActualArchive>,
) -> Status {
    if &cluster.spec.config == running {
        let notice = if is_secured(&cluster.spec) { NOTICE } else { "" };
        let canary = if cluster.spec.canary.is_some() { CANARY_NOTICE } else { "" };
        let status = archive.map(|archive| &archive.status);
        let note =
            status.and_then(|it| it.error.as_ref()).map(|it| format!("; the archive fails: {it}"));
        let point = status.and_then(|status| status.newest_point);
        let point = point.map(|point| format!("; restore point {}", archive::time_of(point)));
        let archive = note.clone().or(point).unwrap_or_default();
        Status { note, ..Status::ready(format!("Kafka at {address}{notice}{canary}{archive}")) }
    } else {
        Status::reconciling("restarting with new settings")
    }
}

/// Returns whether the spec explicitly enables security.
fn is_secured(spec: &ClusterSpec) -> bool {
    let security = spec.security.as_ref();
    !spec.listeners.is_empty() || security.is_some_and(|s| s.mode != Some(SecurityMode::Disabled))
}
