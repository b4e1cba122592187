//! Claims of volumes that are there and are not as they are wanted.
//!
//! Kubernetes lets nobody change the storage class of a claim, nor its size before it has a volume. A claim without a volume has nothing to
//! lose, and is made anew, so that a mistake can be corrected. A volume stays in its storage class.

mod correct;
mod workers;

use k8s_openapi::api::core::v1::PersistentVolumeClaim;

pub(crate) use correct::correct;
pub(crate) use workers::{Existing, apply};

/// Whether a claim has a volume, or had one, or is for one that a person names in it: by its name or labels, or by the snapshot from which it
/// is made.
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

/// How many of the claims have a volume, as a status has it: `None` if none has.
pub(crate) fn count(claims: &[PersistentVolumeClaim]) -> Option<i32> {
    let volumes = claims.iter().filter(|claim| has_volume(claim)).count();
    i32::try_from(volumes).ok().filter(|volumes| *volumes > 0)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_a_pending_claim_that_names_no_volume_has_none() {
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
