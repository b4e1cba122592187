//! Rewrites SchemaRegistry Service URLs such as `http://demo-registry:8081` to the local registry,
//! so that the same manifests work locally and on Kubernetes.

use std::net::SocketAddr;

use crds::schema_registry::{PORT, service_name};

use super::desired::Desired;
use super::object::Kind;
use super::reconcile::schema_registry::{self, RegistryState};
use super::reconcile::streams_app;
use super::settings::Config;
use crate::app_sql::Schemas;

/// Suffix of the config keys that hold registry URLs.
const KEY: &str = "schema.registry.url";

impl Desired {
    /// Returns the SchemaRegistry's name, even if its spec is invalid.
    pub(crate) fn registry_name(&self) -> Option<&str> {
        let mut keys = self.files.keys().filter(|key| key.kind == Kind::SchemaRegistry);
        let declared = self.registry.as_ref().map(|registry| &registry.name);
        declared.or_else(|| keys.next().map(|key| &key.name)).map(String::as_str)
    }

    /// Records a running but undeclared registry. Its file may be partly saved, so connectors must
    /// keep its address.
    pub(crate) fn note_absent_registry(&mut self, state: &RegistryState) {
        self.absent_registry = schema_registry::removed(self, state).map(|key| key.name);
    }

    /// Replaces the SchemaRegistry's Service with `address` in worker, connector and app settings.
    pub(crate) fn use_registry_at(&mut self, address: SocketAddr) {
        let name = self.registry_name().or(self.absent_registry.as_deref());
        let Some(service) = name.map(service_name) else { return };
        let replace = |config: &mut Config| replace_urls(config, &service, address);
        let is_inherited = self.connect.as_mut().is_some_and(|c| replace(&mut c.spec.config));
        for (name, connector) in &mut self.connectors {
            if replace(&mut connector.spec.config) || is_inherited {
                self.registry_clients.insert(name.clone());
            }
        }
        for (name, app) in &mut self.apps {
            let mut declared = app.declared.clone();
            if let Some(registry) = &mut declared.spec.schema_registry
                && replace_url(&mut registry.url, &service, address)
                && let Ok(local) = streams_app::compile(declared, Schemas::default())
            {
                *app = local;
                self.registry_apps.insert(name.clone());
            }
        }
        for (name, app) in &mut self.pending_apps {
            if let Some(registry) = &mut app.declared.spec.schema_registry
                && replace_url(&mut registry.url, &service, address)
            {
                self.registry_apps.insert(name.clone());
            }
        }
    }
}

/// Returns whether any was replaced.
fn replace_urls(config: &mut Config, service: &str, address: SocketAddr) -> bool {
    let mut is_replaced = false;
    for (_, urls) in config.iter_mut().filter(|(key, _)| key.ends_with(KEY)) {
        is_replaced |= replace_url(urls, service, address);
    }
    is_replaced
}

fn replace_url(urls: &mut String, service: &str, address: SocketAddr) -> bool {
    let is_replaced = urls.split(',').any(|url| is_service_url(url, service));
    if is_replaced {
        *urls = format!("http://{address}");
    }
    is_replaced
}

/// Returns whether the host is `SERVICE` or `SERVICE.NAMESPACE.svc`, optionally with the cluster
/// domain. `SERVICE.NAMESPACE` could be an external host.
fn is_service_url(url: &str, service: &str) -> bool {
    let Ok(url) = reqwest::Url::parse(url.trim()) else { return false };
    let mut labels = url.host_str().unwrap_or_default().split('.');
    url.scheme() == "http"
        && url.port() == Some(PORT)
        && labels.next() == Some(service)
        && (labels.next().is_none() || labels.next() == Some("svc"))
}
