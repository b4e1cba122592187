//! A User in a namespace, and its Secret.

use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};

use crate::kubectl::Namespace;
use crate::wait;

const DEADLINE: Duration = Duration::from_secs(180);

/// A handle to a User.
#[derive(Debug, Clone, Copy)]
pub struct User<'a> {
    namespace: &'a Namespace,
    name: &'a str,
}

impl<'a> User<'a> {
    /// Creates a handle. The User need not exist yet.
    pub fn of(namespace: &'a Namespace, name: &'a str) -> Self {
        Self { namespace, name }
    }

    /// Applies the User with `clusterRef` and `fields`, and waits until it is Ready.
    pub fn apply(&self, cluster: &str, fields: &Value) -> Result<()> {
        let mut spec = fields.clone();
        spec["clusterRef"] = json!({"name": cluster});
        let metadata = json!({"name": self.name});
        let user = json!({"apiVersion": "vltava.dev/v1alpha1", "kind": "User", "metadata": metadata, "spec": spec});
        self.namespace.apply(&user.to_string())?;
        wait::until(&self.object_name(), DEADLINE, || self.namespace.is_ready(&self.object_name()))
    }

    /// Returns the kubectl resource name.
    pub fn object_name(&self) -> String {
        format!("users.vltava.dev/{}", self.name)
    }

    /// Returns a value from the User's Secret.
    pub fn secret(&self, key: &str) -> Result<String> {
        self.namespace.secret(self.name, key)
    }
}
