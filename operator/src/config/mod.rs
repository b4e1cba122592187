//! Operator configuration.

pub(crate) mod app_library;
pub(crate) mod extensions;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;

use crate::workload::platform::Platform;

/// Port of `/livez`, `/readyz` and `/metrics`.
pub(crate) const DEFAULT_HEALTH_PORT: u16 = 8080;
/// Environment variable with the image of the workers.
pub(crate) const IMAGE_VARIABLE: &str = "VLTAVA_IMAGE";
/// Environment variable with the operator's own namespace, where its lease lives.
pub(crate) const NAMESPACE_VARIABLE: &str = "POD_NAMESPACE";
/// Environment variable with the operator's pod name, used as its leader election identity.
pub(crate) const POD_VARIABLE: &str = "POD_NAME";
/// Environment variable with the name of the webhook's Service, Secret and
/// ValidatingWebhookConfiguration.
pub(crate) const WEBHOOK_VARIABLE: &str = "WEBHOOK_NAME";
pub(crate) const DEFAULT_WEBHOOK_PORT: u16 = 9443;
pub(crate) const LEASE_NAME: &str = "vltava-operator";
/// Environment variable with the directory that records triggered fail points. They are disabled
/// without it.
pub(crate) const FAIL_POINTS_VARIABLE: &str = "VLTAVA_FAIL_POINTS";

/// A validation error in a Streams application's spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppProblem {
    /// Path in the spec, such as `pipelines[0].steps[1].filter.where`.
    pub path: String,
    /// An actionable description.
    pub message: String,
}

/// Validates a Streams application's JSON spec without starting it. The operator has no CEL engine.
pub type AppCheck = fn(&serde_json::Value) -> Vec<AppProblem>;

/// Configuration of the eviction webhook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebhookConfig {
    /// The webhook's listen address.
    pub listen: SocketAddr,
    /// Name of the Service and Secret in the operator's namespace, and of the
    /// ValidatingWebhookConfiguration. All three must exist.
    pub name: String,
}

/// Settings of [`crate::run`].
#[derive(Clone, Debug)]
pub struct OperatorConfig {
    /// Comma-separated namespaces to watch; `None` watches all.
    pub namespace: Option<String>,
    /// Address of the operator's own HTTP port.
    pub health_listen: SocketAddr,
    /// Default image of brokers and workers.
    pub image: String,
    /// Namespace of the lease.
    pub own_namespace: String,
    /// This operator's leader election identity.
    pub identity: String,
    /// Whether leader election is enabled. Without it, only one operator may run.
    pub leader_election: bool,
    /// The webhook for evictions; `None` leaves them to the PodDisruptionBudgets.
    pub webhook: Option<WebhookConfig>,
    /// Validates applications before their pods start or restart.
    pub check_app: AppCheck,
    /// For tests: the directory that records triggered fail points. `None` disables them.
    pub fail_points: Option<PathBuf>,
}

impl OperatorConfig {
    /// Reads the chart's environment variables (`VLTAVA_IMAGE`, `POD_NAMESPACE`, `POD_NAME`,
    /// `POD_IP`, `WEBHOOK_NAME`, `WEBHOOK_PORT`), with defaults for running manually.
    /// `VLTAVA_FAIL_POINTS` is for tests. Use [`Self::with_check`] to validate applications.
    #[must_use]
    pub fn from_env() -> Self {
        let variable = |name: &str| std::env::var(name).ok().filter(|v| !v.is_empty());
        let wildcard = Platform::from_env().wildcard();
        let port = variable("WEBHOOK_PORT").and_then(|port| port.parse().ok());
        Self {
            namespace: None,
            health_listen: SocketAddr::from((wildcard, DEFAULT_HEALTH_PORT)),
            image: variable(IMAGE_VARIABLE).unwrap_or_else(|| "vltava:latest".to_owned()),
            own_namespace: variable(NAMESPACE_VARIABLE).unwrap_or_else(|| "default".to_owned()),
            identity: variable(POD_VARIABLE)
                .unwrap_or_else(|| format!("vltava-operator-{:08x}", fastrand::u32(..))),
            leader_election: true,
            webhook: variable(WEBHOOK_VARIABLE).map(|name| WebhookConfig {
                listen: SocketAddr::from((wildcard, port.unwrap_or(DEFAULT_WEBHOOK_PORT))),
                name,
            }),
            check_app: |_| Vec::new(),
            fail_points: variable(FAIL_POINTS_VARIABLE).map(PathBuf::from),
        }
    }

    /// Returns the watched namespaces, or `None` for all.
    pub(crate) fn namespaces(&self) -> Option<BTreeSet<&str>> {
        let names = self.namespace.as_ref()?.split(',').map(str::trim);
        Some(names.filter(|name| !name.is_empty()).collect()).filter(|all| !BTreeSet::is_empty(all))
    }

    pub(crate) fn watches(&self, namespace: &str) -> bool {
        self.namespaces().is_none_or(|all| all.contains(namespace))
    }

    /// Sets the application validator.
    #[must_use]
    pub fn with_check(self, check_app: AppCheck) -> Self {
        Self { check_app, ..self }
    }
}
