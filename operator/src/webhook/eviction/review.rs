//! Parses eviction admission requests and builds responses.

use serde_json::Value;

use super::plan::Decision;
use crate::webhook::Request;

/// Eviction clients retry this status, as for a PodDisruptionBudget.
const TOO_MANY_REQUESTS: (u16, &str) = (429, "TooManyRequests");

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Eviction {
    pub(crate) namespace: String,
    pub(crate) pod: String,
    /// Whether side effects are forbidden.
    pub(crate) dry_run: bool,
}

/// Parses an eviction. Returns `None` for other requests.
pub(crate) fn eviction(request: &Request) -> Option<Eviction> {
    if !request.targets("", "pods", "eviction") || request.name.is_empty() {
        return None;
    }
    // A dry run can be set in either place. `kubectl drain --dry-run=server` sets it in the
    // Eviction.
    let options = request.object.pointer("/deleteOptions/dryRun").and_then(Value::as_array);
    let dry_run = request.dry_run || options.is_some_and(|all| !all.is_empty());
    Some(Eviction { namespace: request.namespace.clone(), pod: request.name.clone(), dry_run })
}

pub(crate) fn response(request: &Request, decision: &Decision) -> Value {
    match decision {
        Decision::Allow => request.allow(&[]),
        Decision::Deny(message) => {
            let (code, reason) = TOO_MANY_REQUESTS;
            request.deny(code, reason, message)
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::webhook::Review;

    fn review(changes: &[(&str, Value)]) -> Request {
        let mut json = json!({"request": {
            "uid": "u", "name": "demo-0-0", "namespace": "shop", "dryRun": false,
            "resource": {"group": "", "version": "v1", "resource": "pods"}, "subResource": "eviction",
            "operation": "CREATE", "userInfo": {"username": "admin"},
            "object": {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "demo-0-0"}, "deleteOptions": {}}}});
        for (pointer, value) in changes {
            *json.pointer_mut(pointer).unwrap() = value.clone();
        }
        serde_json::from_value::<Review>(json).unwrap().request
    }

    #[test]
    fn parses_eviction_and_dry_run_in_either_place() {
        let plain = eviction(&review(&[])).unwrap();
        assert_eq!(
            (plain.pod.as_str(), plain.namespace.as_str(), plain.dry_run),
            ("demo-0-0", "shop", false)
        );
        assert!(eviction(&review(&[("/request/dryRun", json!(true))])).unwrap().dry_run);
        let options = review(&[("/request/object/deleteOptions", json!({"dryRun": ["All"]}))]);
        assert!(eviction(&options).unwrap().dry_run);
    }

    #[test]
    fn ignores_other_requests() {
        for (pointer, value) in [
            ("/request/subResource", json!("exec")),
            ("/request/resource/resource", json!("nodes")),
            ("/request/resource/group", json!("apps")),
            ("/request/name", json!("")),
        ] {
            assert_eq!(eviction(&review(&[(pointer, value)])), None, "{pointer}");
        }
    }

    #[test]
    fn denial_is_retriable_by_drain() {
        let rejected = response(&review(&[]), &Decision::Deny("not yet".into()));
        assert_eq!(rejected["response"]["uid"], "u");
        assert_eq!(rejected["response"]["status"]["code"], 429);
        assert_eq!(rejected["response"]["status"]["reason"], "TooManyRequests");
        assert_eq!(response(&review(&[]), &Decision::Allow)["response"]["allowed"], true);
    }
}
