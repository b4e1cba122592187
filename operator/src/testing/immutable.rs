//! Immutable fields.

use serde_json::Value;

/// Whether an apply would change the storage class of a claim, the size of one that has no volume,
/// or the volume templates of a StatefulSet.
pub(super) fn is_changed(path: &str, existing: Option<&Value>, sent: &Value) -> bool {
    let (Some(existing), Some(spec)) = (existing, sent.get("spec")) else { return false };
    if path.contains("/statefulsets/") {
        let templates = existing["spec"].get("volumeClaimTemplates");
        // A merge patch has no kind and preserves omitted fields.
        let is_whole = sent.get("kind").is_some();
        return is_whole && templates.is_some() && templates != spec.get("volumeClaimTemplates");
    }
    let is_unbound = existing["status"]["phase"] == "Pending";
    path.contains("/persistentvolumeclaims/")
        && (existing["spec"]["storageClassName"] != spec["storageClassName"]
            || (is_unbound && existing["spec"]["resources"] != spec["resources"]))
}
