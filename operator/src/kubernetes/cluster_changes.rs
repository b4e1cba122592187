//! Drops the Cluster events that only report a new restore point.
//!
//! They arrive every minute, and would each reconcile all Topics, Users and workers of the Cluster.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use crds::cluster::archive::ArchiveStatus;
use crds::cluster::resource::Cluster;
use crds::cluster::standby::StandbyStatus;
use kube::ResourceExt as _;

use crate::kubernetes::Guarded;

/// Number of remembered Clusters at which all are forgotten, since deletions are not visible here.
const MAX_CLUSTERS: usize = 256;

/// Wraps a function that maps a change of a Cluster to its dependents.
pub(crate) fn ignoring_restore_points<T>(
    dependents: impl Fn(Guarded<Cluster>) -> Vec<T> + Send + Sync + 'static,
) -> impl Fn(Guarded<Cluster>) -> Vec<T> + Send + Sync + 'static {
    let seen = Mutex::new(HashMap::new());
    move |changed| {
        if let Ok(cluster) = &changed.0
            && cluster.spec.archive.is_some()
        {
            let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
            if seen.len() >= MAX_CLUSTERS {
                seen.clear();
            }
            let (points, rest) = split(cluster.clone());
            let before = seen.insert(cluster.uid(), (points.clone(), rest.clone()));
            // A deletion repeats the last version unchanged, and must not be dropped.
            if before.is_some_and(|before| before.0 != points && before.1 == rest) {
                return Vec::new();
            }
        }
        dependents(changed)
    }
}

/// Separates the restore points from the rest, without the metadata that every write changes.
fn split(mut cluster: Cluster) -> ((Option<ArchiveStatus>, Option<StandbyStatus>), Cluster) {
    cluster.metadata.resource_version = None;
    cluster.metadata.managed_fields = None;
    let Some(status) = &mut cluster.status else { return ((None, None), cluster) };
    let points = (status.archive.take(), status.standby.clone());
    if let Some(standby) = &mut status.standby {
        standby.restore_point = None;
        standby.newest_restore_point = None;
        standby.lagging_topics.clear();
    }
    (points, cluster)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn passes_every_event_except_a_new_restore_point() {
        let dependents = ignoring_restore_points(|_| vec![()]);
        let is_passed = |version: u8, minute: u8, ready: i32| {
            let archive = json!({"newestRestorePoint": format!("2027-01-01T00:0{minute}:00Z")});
            let standby = json!({"restorePoint": archive["newestRestorePoint"]});
            let cluster = json!({
                "apiVersion": crds::API_VERSION, "kind": "Cluster",
                "metadata": {"name": "demo", "uid": "u", "resourceVersion": version.to_string()},
                "spec": {"archive": {"url": "s3://b/p"}},
                "status": {"readyReplicas": ready, "archive": archive, "standby": standby}});
            !dependents(serde_json::from_value(cluster).unwrap()).is_empty()
        };
        assert!(is_passed(1, 0, 3));
        assert!(!is_passed(2, 1, 3));
        assert!(is_passed(3, 2, 2));
        assert!(is_passed(4, 2, 2), "a deletion");
    }
}
