//! Mounts the Secrets and ConfigMaps that a Connect lists. The `dir` config provider reads the
//! files, so workers need no permission to read Secrets.

use std::collections::{BTreeMap, BTreeSet};

use crds::Reason;
use crds::connect::resource::Connect;
use crds::connect::{CONFIG_MAPS, CONFIG_MAPS_DIR, SECRETS, SECRETS_DIR};
use k8s_openapi::api::core::v1::{
    ConfigMap, ConfigMapVolumeSource, Secret, SecretVolumeSource, Volume,
};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use crate::kubernetes::ownership::owner_of;
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::Context;
use crate::reconciler::references::missing_reference;

/// Maximum number of names per annotation.
const MAX_NAMES: usize = 64;
/// Kubernetes' limit on the name of an object.
const MAX_NAME_BYTES: usize = 253;
/// Readable by the pod's group, to which the worker belongs.
const SECRET_MODE: i32 = 0o440;

const PROVIDERS: &str = "config.providers";
const PROVIDER: &str = "dir";
const PROVIDER_CLASS: &str = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Mount {
    pub(crate) volume: Volume,
    pub(crate) dir: String,
}

/// A mounted object.
#[derive(Debug)]
pub(crate) struct Source {
    kind: &'static str,
    name: String,
    /// `None` if the object does not exist.
    metadata: Option<ObjectMeta>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum InvalidNames {
    #[error(
        "annotation {0}: {1:?} is not a valid object name; use a comma-separated list of names"
    )]
    Name(&'static str, String),
    #[error("annotation {0} has more than {MAX_NAMES} names")]
    TooMany(&'static str),
}

/// Returns the mounts from the spec and the annotations. Volumes are optional, so a missing Secret
/// fails only the connectors that use it.
pub(super) fn of(object: &Connect) -> Result<Vec<Mount>, InvalidNames> {
    let secret = |(index, (directory, name)): (usize, (&str, &str))| {
        let source = SecretVolumeSource {
            secret_name: Some(name.to_owned()),
            default_mode: Some(SECRET_MODE),
            optional: Some(true),
            ..Default::default()
        };
        let volume =
            Volume { name: format!("secret-{index}"), secret: Some(source), ..Default::default() };
        Mount { volume, dir: format!("{SECRETS_DIR}/{directory}") }
    };
    let config_map = |(index, (directory, name)): (usize, (&str, &str))| {
        let source = ConfigMapVolumeSource {
            name: name.to_owned(),
            optional: Some(true),
            ..Default::default()
        };
        let volume = Volume {
            name: format!("config-map-{index}"),
            config_map: Some(source),
            ..Default::default()
        };
        Mount { volume, dir: format!("{CONFIG_MAPS_DIR}/{directory}") }
    };
    let by_directory = |key| {
        names(object.annotations(), key)
            .map(|names| BTreeMap::from_iter(names.into_iter().map(|name| (name, name))))
    };
    let mut secrets = by_directory(SECRETS)?;
    let mut config_maps = by_directory(CONFIG_MAPS)?;
    secrets.extend(object.spec.secrets.iter().map(|s| (&*s.name, &*s.secret_ref.name)));
    config_maps.extend(object.spec.config_maps.iter().map(|c| (&*c.name, &*c.config_map_ref.name)));
    let secrets = secrets.into_iter().enumerate().map(secret);
    Ok(secrets.chain(config_maps.into_iter().enumerate().map(config_map)).collect())
}

/// Looks up the mounted objects without reading their contents.
pub(super) async fn sources(object: &Connect, ctx: &Context) -> Result<Vec<Source>, KubeError> {
    let namespace = object.namespace().unwrap_or_default();
    let mut sources = Vec::new();
    for Mount { volume, .. } in of(object).unwrap_or_default() {
        if let Some(name) = volume.secret.and_then(|secret| secret.secret_name) {
            let metadata = api::metadata::<Secret>(&ctx.client, &namespace, &name).await?;
            sources.push(Source { kind: "Secret", name, metadata });
        } else if let Some(ConfigMapVolumeSource { name, .. }) = volume.config_map {
            let metadata = api::metadata::<ConfigMap>(&ctx.client, &namespace, &name).await?;
            sources.push(Source { kind: "ConfigMap", name, metadata });
        }
    }
    Ok(sources)
}

/// Reports the first mounted object that does not exist.
pub(super) fn missing(object: &Connect, sources: &[Source]) -> Option<Health> {
    let Source { kind, name, .. } = sources.iter().find(|source| source.metadata.is_none())?;
    let text = format!("there is no {kind} {name} to mount: create it or correct the name");
    Some(missing_reference(object, Reason::InvalidSpec, text, Timestamp::now()))
}

/// Rejects the keys of a CA or of brokers, with which any connector would be a super user.
pub(super) fn reject_cluster_keys(sources: &[Source]) -> Result<(), Health> {
    for Source { name, metadata, .. } in sources.iter().filter(|source| source.kind == "Secret") {
        if let Some(("Cluster", cluster)) = metadata.as_ref().and_then(owner_of) {
            let text = format!(
                "Secret {name} holds a private key of Cluster {cluster}: mount a User's instead"
            );
            return Err(Health::invalid_spec(text));
        }
    }
    Ok(())
}

/// Sorts the names, so that reordering causes no restart.
fn names<'a>(
    annotations: &'a BTreeMap<String, String>,
    key: &'static str,
) -> Result<BTreeSet<&'a str>, InvalidNames> {
    let list = annotations.get(key).map_or_default(String::as_str);
    let names = list.split(|c: char| c == ',' || c.is_whitespace());
    let names: BTreeSet<_> = names.filter(|name| !name.is_empty()).collect();
    if let Some(name) = names.iter().find(|name| !is_name(name)) {
        return Err(InvalidNames::Name(key, (*name).to_owned()));
    }
    if names.len() > MAX_NAMES { Err(InvalidNames::TooMany(key)) } else { Ok(names) }
}

fn is_name(name: &str) -> bool {
    let is_label = |label: &str| {
        !label.is_empty()
            && label.trim_matches('-') == label
            && label.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
    };
    name.len() <= MAX_NAME_BYTES && name.split('.').all(is_label)
}

/// Adds the `dir` provider, restricted to the mount directories, unless one with that name exists.
pub(super) fn add_provider(config: &mut BTreeMap<String, String>, mounts: &[Mount]) {
    let listed = config.get(PROVIDERS).map_or_default(String::as_str);
    let listed: Vec<_> = listed.split(',').map(str::trim).filter(|name| !name.is_empty()).collect();
    if mounts.is_empty() || listed.contains(&PROVIDER) {
        return;
    }
    let providers = [listed.as_slice(), &[PROVIDER]].concat().join(",");
    // The provider's directories must exist even in pods that lack the latest mount.
    let is_used = |dir: &&str| mounts.iter().any(|mount| mount.dir.starts_with(dir));
    let dirs: Vec<_> = [SECRETS_DIR, CONFIG_MAPS_DIR].into_iter().filter(is_used).collect();
    config.insert(PROVIDERS.to_owned(), providers);
    config.insert(format!("{PROVIDERS}.{PROVIDER}.class"), PROVIDER_CLASS.to_owned());
    config.insert(format!("{PROVIDERS}.{PROVIDER}.param.allowed.paths"), dirs.join(","));
}

#[cfg(test)]
mod tests;
