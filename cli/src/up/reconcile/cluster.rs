//! The cluster: one broker in this process, with the object's configuration.

use std::collections::BTreeMap;

use crds::cluster::resource::ClusterSpec;

use crate::up::object::Declared;
use crate::up::status::Status;

/// The object's status once the broker runs with `running`.
pub(crate) fn status(
    cluster: &Declared<ClusterSpec>,
    running: &BTreeMap<String, String>,
    address: &str,
) -> Status {
    if &cluster.spec.config == running {
        Status::ready(format!("Kafka at {address}"))
    } else {
        Status::reconciling("restarting with new settings")
    }
}
