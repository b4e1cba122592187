//! Handles existing volume claims that differ from the desired state.
//!
//! A claim's storage class is immutable, as is its size until it is bound. An unbound claim holds
//! no data, so it is recreated to correct a mistake. A bound claim keeps its storage class.

mod correct;
mod report;
mod workers;

use k8s_openapi::api::core::v1::PersistentVolumeClaim;

pub(crate) use correct::correct;
pub(crate) use report::report;
pub(crate) use workers::{Existing, apply};

/// Returns whether a claim is or was bound, or selects a volume by name, labels or snapshot.
pub(crate) fn has_volume(claim: &PersistentVolumeClaim) -> bool {
    let phase = claim.status.as_ref().and_then(|status| status.phase.as_deref());
    let is_named = claim.spec.as_ref().is_some_and(|spec| {
        spec.volume_name.as_ref().is_some_and(|name| !name.is_empty())
            || spec.selector.is_some()
            || spec.data_source.is_some()
            || spec.data_source_ref.is_some()
    });
    phase != Some("Pending") || is_named
}

/// Counts the claims with a volume for the status. Returns `None` for zero.
pub(crate) fn count(claims: &[PersistentVolumeClaim]) -> Option<i32> {
    let volumes = claims.iter().filter(|claim| has_volume(claim)).count();
    i32::try_from(volumes).ok().filter(|volumes| *volumes > 0)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_pending_claim_without_source_has_no_volume() {
        let has = |spec: Value, status: Value| {
            let claim =
                json!({"metadata": {"name": "data-demo-0"}, "spec": spec, "status": status});
            has_volume(&serde_json::from_value(claim).unwrap())
        };
        assert!(!has(json!({}), json!({"phase": "Pending"})));
        assert!(has(json!({"volumeName": "restored"}), json!({"phase": "Pending"})));
        let snapshot = json!({"kind": "VolumeSnapshot", "name": "monday"});
        assert!(has(json!({"dataSource": snapshot}), json!({"phase": "Pending"})));
        assert!(has(json!({"dataSourceRef": snapshot}), json!({"phase": "Pending"})));
        assert!(has(json!({"selector": {}}), json!({"phase": "Pending"})));
        assert!(has(json!({"volumeName": "v"}), json!({"phase": "Bound"})));
        assert!(has(json!({}), json!({"phase": "Lost"})));
        assert!(has(json!({}), json!({})), "it has not been processed yet");
    }
}
