//! Mounts the Secrets and ConfigMaps listed in a Connect's annotations. The `dir` config provider
//! reads the files, so workers need no permission to read Secrets.

use std::collections::{BTreeMap, BTreeSet};

use crds::connect::{CONFIG_MAPS, CONFIG_MAPS_DIR, SECRETS, SECRETS_DIR};
use k8s_openapi::api::core::v1::{ConfigMapVolumeSource, SecretVolumeSource, Volume};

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
    pub(crate) folder: String,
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

/// Parses the annotations. Volumes are optional, so a missing Secret fails only the connectors that
/// use it.
pub(super) fn of(annotations: &BTreeMap<String, String>) -> Result<Vec<Mount>, InvalidNames> {
    let secret = |(index, name): (usize, &str)| {
        let source = SecretVolumeSource {
            secret_name: Some(name.to_owned()),
            default_mode: Some(SECRET_MODE),
            optional: Some(true),
            ..Default::default()
        };
        let volume =
            Volume { name: format!("secret-{index}"), secret: Some(source), ..Default::default() };
        Mount { volume, folder: format!("{SECRETS_DIR}/{name}") }
    };
    let config_map = |(index, name): (usize, &str)| {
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
        Mount { volume, folder: format!("{CONFIG_MAPS_DIR}/{name}") }
    };
    let secrets = names(annotations, SECRETS)?.into_iter().enumerate().map(secret);
    let config_maps = names(annotations, CONFIG_MAPS)?.into_iter().enumerate().map(config_map);
    Ok(secrets.chain(config_maps).collect())
}

/// Sorts the names, so that reordering causes no restart.
fn names<'a>(
    annotations: &'a BTreeMap<String, String>,
    key: &'static str,
) -> Result<BTreeSet<&'a str>, InvalidNames> {
    let list = annotations.get(key).map(String::as_str).unwrap_or_default();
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
    let listed = config.get(PROVIDERS).map(String::as_str).unwrap_or_default();
    let listed: Vec<_> = listed.split(',').map(str::trim).filter(|name| !name.is_empty()).collect();
    if mounts.is_empty() || listed.contains(&PROVIDER) {
        return;
    }
    let providers = [listed.as_slice(), &[PROVIDER]].concat().join(",");
    // The provider's directories must exist even in pods that lack the latest mount.
    let is_used = |folder: &&str| mounts.iter().any(|mount| mount.folder.starts_with(folder));
    let folders: Vec<_> = [SECRETS_DIR, CONFIG_MAPS_DIR].into_iter().filter(is_used).collect();
    config.insert(PROVIDERS.to_owned(), providers);
    config.insert(format!("{PROVIDERS}.{PROVIDER}.class"), PROVIDER_CLASS.to_owned());
    config.insert(format!("{PROVIDERS}.{PROVIDER}.param.allowed.paths"), folders.join(","));
}

#[cfg(test)]
mod tests;
