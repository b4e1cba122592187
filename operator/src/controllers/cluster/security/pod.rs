//! Security additions to a broker's pod. No I/O.
//!
//! Settings are passed as arguments instead of in the shared ConfigMap, so a broker that restarts
//! before its turn keeps its mode.

use crds::cluster::listener::Listener;
use crds::cluster::security::SecurityMode;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{SecretVolumeSource, Volume};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::addresses::{Address, NODE_HOST};
use super::keystore::{COMMAND_CONFIG, TLS_DIR};
use super::{MTLS_PORT, SCRAM_PORT, settings};
use crate::cluster_info::security_stage::{mode_name, mode_named};
use crate::controllers::cluster::validate::Desired;
use crate::names::cluster as names;
use crate::workload::{PodPlan, field, mount};

/// Records a secured broker's mode on its pod.
const MODE: &str = "vltava.dev/security";
/// Records a pod's custom listeners as comma-separated `name=host:port`.
const LISTENERS: &str = "vltava.dev/listeners";
/// Owner and group may read.
const FILE_MODE: i32 = 0o440;

/// Returns a broker's security arguments, if any.
pub(crate) fn args(desired: &Desired, id: i32) -> Vec<String> {
    if desired.security.stage.to == SecurityMode::Disabled {
        return Vec::new();
    }
    let host = names::host(&desired.name, id, &desired.namespace);
    let settings = if desired.members().is_controller(id) {
        settings::of_controller(&desired.security, &host)
    } else {
        settings::of_broker(&desired.security, &host, &served(desired, id))
    };
    let arg = |(key, value): (String, String)| match key.as_str() {
        // The hosts are validated, and Kubernetes must expand `$(HOST_IP)`.
        "advertised.listeners" => format!("--set={key}={value}"),
        _ => format!("--set={key}={}", value.replace("$$", "$$$$").replace("$(", "$$(")),
    };
    settings.into_iter().map(arg).collect()
}

pub(crate) fn add_to_pod(pod: &mut PodPlan<'_>, desired: &Desired, id: i32) {
    let mode = desired.security.stage.to;
    if mode == SecurityMode::Disabled {
        return;
    }
    let served = served(desired, id);
    pod.args.extend(args(desired, id));
    pod.annotations.insert(MODE.to_owned(), mode_name(mode).to_owned());
    if !served.is_empty() {
        let entries: Vec<_> = served.iter().map(|(l, at)| format!("{}={at}", l.name)).collect();
        pod.annotations.insert(LISTENERS.to_owned(), entries.join(","));
    }
    if served.iter().any(|(_, address)| address.host == NODE_HOST) {
        pod.env.push(field("HOST_IP", "status.hostIP"));
    }
    pod.env.push(crate::workload::variable(
        "VLTAVA_COMMAND_CONFIG",
        &format!("{TLS_DIR}/{COMMAND_CONFIG}"),
    ));
    if !desired.members().is_controller(id) {
        pod.ports.extend([("scram", SCRAM_PORT), ("mtls", MTLS_PORT)]);
    }
    let secret = SecretVolumeSource {
        secret_name: Some(names::keystore(&desired.name)),
        default_mode: Some(FILE_MODE),
        ..Default::default()
    };
    pod.volumes.push(Volume { name: "tls".to_owned(), secret: Some(secret), ..Default::default() });
    pod.mounts.push(mount("tls", TLS_DIR, true));
}

/// The listeners for which a broker has an address. It starts without the others, so that it never
/// waits for a load balancer.
fn served(desired: &Desired, id: i32) -> Vec<(&Listener, &Address)> {
    let security = &desired.security;
    let with_address = |listener| Some((listener, security.addresses.get(listener, Some(id))?));
    security.listeners.iter().filter_map(with_address).collect()
}

/// The mode of a pod, or of the pods of a template.
pub(super) fn mode_of(metadata: &ObjectMeta) -> SecurityMode {
    annotation(metadata, MODE).map_or(SecurityMode::Disabled, mode_named)
}

pub(super) fn mode_of_set(set: &StatefulSet) -> SecurityMode {
    template(set).map_or(SecurityMode::Disabled, mode_of)
}

/// Returns the address that a StatefulSet's broker advertises on a custom listener.
pub(super) fn advertised_by(set: &StatefulSet, listener: &str) -> Option<Address> {
    let mut entries = annotation(template(set)?, LISTENERS)?.split(',');
    Address::read(entries.find_map(|entry| entry.strip_prefix(listener)?.strip_prefix('='))?)
}

fn template(set: &StatefulSet) -> Option<&ObjectMeta> {
    set.spec.as_ref()?.template.metadata.as_ref()
}

fn annotation<'a>(metadata: &'a ObjectMeta, key: &str) -> Option<&'a str> {
    Some(metadata.annotations.as_ref()?.get(key)?)
}
