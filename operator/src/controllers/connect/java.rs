//! Settings of Apache Kafka's workers (`runtime: kafka`). No I/O.

use std::collections::BTreeMap;

use crds::connect::plugin::Plugin;
use crds::connect::providers::allowed_paths_key;
use crds::connect::resource::ConnectSpec;
use k8s_openapi::api::apps::v1::StatefulSet;
use serde_json::json;

use crate::kubernetes::Health;
use crate::workload::{hash, template_annotation, template_config_hash};

pub(super) const DEFAULT_IMAGE: &str = "apache/kafka:4.3.1";
/// Pod annotation with [`Java::plugins_hash`].
pub(super) const PLUGINS_HASH: &str = "vltava.dev/plugins-hash";
/// Name of the container that serves the REST API.
pub(super) const PROXY: &str = "proxy";

/// These keys would allow requests without authentication, or load plugins that were not tried.
const RESERVED_KEYS: [&str; 3] = ["admin.listeners", "connect.protocol", "plugin.path"];

#[derive(Clone, Debug)]
pub(crate) struct Java {
    pub(super) plugins: Vec<Plugin>,
    /// Identifies the plugins and the image that loads them.
    pub(super) plugins_hash: String,
    /// Image of the init container and the proxy.
    pub(super) vltava_image: String,
}

impl Java {
    pub(super) fn new(spec: &ConnectSpec, kafka_image: &str, vltava_image: &str) -> Self {
        Self {
            plugins: spec.plugins.clone(),
            plugins_hash: hash::of([kafka_image, &json!(spec.plugins).to_string()]),
            vltava_image: vltava_image.to_owned(),
        }
    }

    /// Keeps the Vltava image of `set` unless its workers restart anyway, so that upgrading the
    /// operator does not restart them.
    pub(super) fn keep_image(&mut self, set: &StatefulSet, config_hash: &str) {
        let pod = set.spec.as_ref().and_then(|spec| spec.template.spec.as_ref());
        let proxy = pod.and_then(|pod| pod.containers.iter().find(|it| it.name == PROXY));
        if self.has_plugins_of(set)
            && template_config_hash(set) == Some(config_hash)
            && let Some(image) = proxy.and_then(|proxy| proxy.image.as_ref())
        {
            self.vltava_image.clone_from(image);
        }
    }

    pub(super) fn has_plugins_of(&self, set: &StatefulSet) -> bool {
        template_annotation(set, PLUGINS_HASH) == Some(&self.plugins_hash)
    }
}

/// Rejects a worker configuration with which the next pod would not start.
pub(super) fn check_config(config: &BTreeMap<String, String>) -> Result<(), Health> {
    if let Some(key) = RESERVED_KEYS.into_iter().find(|key| config.contains_key(*key)) {
        let text = format!("spec.config may not set {key} with runtime: kafka; remove it");
        return Err(Health::invalid_spec(text));
    }
    for paths in config.iter().filter_map(|(key, class)| allowed_paths_key(key, class)) {
        if config.get(&paths).is_none_or(|paths| paths.trim().is_empty()) {
            let text =
                format!("spec.config needs {paths}: list the directories that connectors may read");
            return Err(Health::invalid_spec(text));
        }
    }
    Ok(())
}
