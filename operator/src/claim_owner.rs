//! Ownership of volume claims, whose names can collide across kinds. Broker 0 of Cluster
//! `x-connect` and worker 0 of Connect `x` both use `data-x-connect-0`. The creator owns the claim.

use crds::Reason;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt as _;

use crate::verdict::Verdict;
use crate::{cluster, connect};

/// Kinds whose claim names can collide, with their owner label keys.
const KINDS: [(&str, &str); 2] = [(cluster::OWNER_KEY, "Cluster"), (connect::OWNER_KEY, "Connect")];

/// Returns whether a claim is owned by a kind other than that of `own_key`.
pub(crate) fn is_of_another_kind(claim: &PersistentVolumeClaim, own_key: &str) -> bool {
    owner(claim, own_key).is_some()
}

/// Returns a conflict verdict if another kind owns the claim.
pub(crate) fn refusal(claim: &PersistentVolumeClaim, own_key: &str) -> Option<Verdict> {
    let (kind, owner) = owner(claim, own_key)?;
    let claim = claim.name_any();
    let text = format!(
        "PersistentVolumeClaim {claim} belongs to {kind} {owner}: create this object under another name, or, if {kind} {owner} is gone \
         and its data may be lost, delete the claim"
    );
    Some(Verdict::stalled(Reason::Conflict, text))
}

fn owner<'a>(
    claim: &'a PersistentVolumeClaim,
    own_key: &str,
) -> Option<(&'static str, &'a String)> {
    let labels = claim.labels();
    // Older releases could apply both labels. Keep accepting such claims.
    if labels.contains_key(own_key) {
        return None;
    }
    KINDS.iter().find_map(|(key, kind)| Some((*kind, labels.get(*key)?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_labeler_owns_claim() {
        for (keys, is_another) in [
            (&[][..], false),
            (&[cluster::OWNER_KEY], false),
            (&[connect::OWNER_KEY], true),
            (&[cluster::OWNER_KEY, connect::OWNER_KEY], false),
            (&["app.kubernetes.io/name"], false),
        ] {
            let labels = keys.iter().map(|key| ((*key).to_owned(), "x".to_owned())).collect();
            let mut claim = PersistentVolumeClaim::default();
            claim.metadata.labels = Some(labels);
            assert_eq!(is_of_another_kind(&claim, cluster::OWNER_KEY), is_another, "{keys:?}");
        }
    }
}
