//! `AdmissionReview` of `admission.k8s.io/v1`. See
//! <https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/>.

use serde::Deserialize;
use serde_json::{Value, json};

/// Request body from the API server.
#[derive(Debug, Deserialize)]
pub(crate) struct Review {
    pub(crate) request: Request,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Request {
    uid: String,
    pub(crate) name: String,
    pub(crate) namespace: String,
    pub(crate) operation: String,
    resource: Resource,
    sub_resource: String,
    pub(crate) dry_run: bool,
    /// The proposed object, or the Eviction.
    pub(crate) object: Value,
    /// The current object.
    pub(crate) old_object: Value,
}

#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
struct Resource {
    group: String,
    resource: String,
}

impl Request {
    pub(crate) fn targets(&self, group: &str, resource: &str, sub_resource: &str) -> bool {
        self.resource.group == group
            && self.resource.resource == resource
            && self.sub_resource == sub_resource
    }

    /// Allows the request, with warnings for the user.
    pub(crate) fn allow(&self, warnings: &[String]) -> Value {
        let mut response = json!({"uid": self.uid, "allowed": true});
        if !warnings.is_empty() {
            response["warnings"] = json!(warnings);
        }
        review_with(&response)
    }

    /// Denies the request with a `metav1.Status` code and reason.
    pub(crate) fn deny(&self, code: u16, reason: &str, message: &str) -> Value {
        review_with(&json!({
            "uid": self.uid,
            "allowed": false,
            "status": {"status": "Failure", "code": code, "reason": reason, "message": message},
        }))
    }
}

fn review_with(response: &Value) -> Value {
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response})
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request() -> Request {
        let json = json!({"request": {
            "uid": "u", "name": "demo", "namespace": "shop", "operation": "UPDATE",
            "resource": {"group": "vltava.dev", "version": "v1alpha1", "resource": "clusters"},
            "userInfo": {"username": "admin"}, "object": {"spec": {}}, "oldObject": null}});
        serde_json::from_value::<Review>(json).unwrap().request
    }

    #[test]
    fn request_identifies_its_resource() {
        let request = request();
        assert!(request.targets("vltava.dev", "clusters", ""));
        assert!(!request.targets("vltava.dev", "clusters", "status"));
        assert!(!request.targets("", "clusters", ""));
        assert_eq!((request.operation.as_str(), request.dry_run), ("UPDATE", false));
    }

    #[test]
    fn response_echoes_request_uid() {
        let request = request();
        let silent = request.allow(&[]);
        assert_eq!(silent["response"], json!({"uid": "u", "allowed": true}));
        let telling = request.allow(&["brokers restart".to_owned()]);
        assert_eq!(telling["response"]["warnings"], json!(["brokers restart"]));
        let rejected = request.deny(429, "TooManyRequests", "not yet");
        assert_eq!(rejected["kind"], "AdmissionReview");
        assert_eq!(rejected["response"]["status"]["code"], 429);
        assert_eq!(rejected["response"]["uid"], "u");
    }
}
