//! Configures a broker as the container images of Apache, Confluent and Bitnami do.
//!
//! [`resolve`] starts with a mounted `server.properties`. [`names`] adds the variables that name a
//! broker setting. [`node`], [`storage`], [`tls`] and [`sasl`] then apply the images' own variables
//! and defaults. Each step removes the variables that it reads from [`Variables`], so the remainder
//! is exactly what had no effect.
//!
//! Kafka ignores unknown variables, and Compose files have many, so they are only logged. One that
//! looks like a security setting is an error, because the broker would be more open than intended.
//! Warnings never contain a value.

mod advertised_file;
mod aliases;
mod names;
mod node;
mod sasl;
mod storage;
#[cfg(test)]
mod tests;
mod tls;
mod variables;

use std::path::{Path, PathBuf};

use anyhow::bail;
use transport::Properties;

pub(crate) use self::advertised_file::wait_for_advertised_listeners;
pub(crate) use self::variables::Variables;
use crate::properties;

const JAAS_OPTION: &str = "-Djava.security.auth.login.config=";
const KERBEROS_OPTION: &str = "-Djava.security.krb5.conf=";

/// The parts of the command line that take precedence over the environment or replace a default.
#[derive(Default)]
pub(crate) struct Flags {
    /// The content of `--config`, which replaces a mounted `server.properties`.
    pub(crate) file: Option<Properties>,
    pub(crate) overrides: Properties,
    pub(crate) data_dir: Option<PathBuf>,
    /// Advertised listeners whose ports are published ones, so the listeners cannot default to them.
    pub(crate) published_listeners: Option<String>,
}

/// The configuration of a node.
pub(crate) struct NodeConfig {
    pub(crate) settings: Properties,
    pub(crate) cluster_id: Option<String>,
    /// `KAFKA_OPTS`, which may name a JAAS file.
    pub(crate) java_options: String,
    pub(crate) warnings: Vec<String>,
}

/// Builds a node's configuration. The images' fixed paths are relative to `root`.
///
/// # Errors
/// If a value is invalid, a file is unreadable, or a security variable cannot be applied.
pub(crate) fn resolve(
    mut variables: Variables,
    flags: Flags,
    root: &Path,
) -> anyhow::Result<NodeConfig> {
    let mounted_dir = variables.take("KAFKA_MOUNTED_CONF_DIR")?;
    let bitnami_dirs = [
        root.join(mounted_dir.as_deref().unwrap_or("bitnami/kafka/config")),
        root.join("opt/bitnami/kafka/config"),
    ];
    let mounted = |name: &str| bitnami_dirs.iter().find_map(|dir| unless_absent(dir.join(name)));
    let apache_file = unless_absent(root.join("mnt/shared/config/server.properties"));
    let mut settings = match (flags.file, apache_file.or_else(|| mounted("server.properties"))) {
        (Some(settings), _) => settings,
        (None, Some(path)) => properties::read(&path)?,
        (None, None) => Properties::new(),
    };
    names::apply(&mut variables, &mut settings)?;
    settings.extend(flags.overrides);
    node::apply(&mut variables, &mut settings)?;
    if let Some(listeners) = flags.published_listeners {
        settings.insert("advertised.listeners".to_owned(), listeners);
    }
    let cluster_id = storage::apply(&mut variables, &mut settings, flags.data_dir, root)?;

    let mut java_options = variables.take("KAFKA_OPTS")?.unwrap_or_default();
    if !java_options.is_empty()
        && ![JAAS_OPTION, KERBEROS_OPTION].iter().any(|option| java_options.contains(*option))
    {
        variables.warn("KAFKA_OPTS is not used: it names no JAAS or Kerberos file".to_owned());
    }
    if let Some(path) = mounted("kafka_jaas.conf") {
        // The last option wins, so the user's own file does.
        java_options = format!("{JAAS_OPTION}{} {java_options}", path.display());
    }
    let listeners = broker::configured_listeners(&settings)?;
    tls::apply(&mut variables, &mut settings, &listeners, root, &mounted)?;
    sasl::apply(&mut variables, &mut settings, &listeners, java_options.contains(JAAS_OPTION))?;
    check_remaining(&variables)?;
    Ok(NodeConfig { settings, cluster_id, java_options, warnings: variables.into_warnings() })
}

/// Returns a warning about the variables that only `--from-env` would read.
pub(crate) fn unread_variables_warning(variables: &Variables) -> Option<String> {
    let mut names = variables.names();
    names.retain(|name| name.starts_with("KAFKA_") && name != "KAFKA_OPTS");
    (!names.is_empty())
        .then(|| format!("these variables are not used without --from-env: {}", names.join(", ")))
}

/// Rejects the remaining variables that the broker must not run without.
fn check_remaining(variables: &Variables) -> anyhow::Result<()> {
    let names = variables.names();
    if let Some(name) = names.iter().find(|name| name.ends_with("_COMMAND")) {
        bail!("{name} needs a shell, which the image does not have; set the value directly");
    }
    let is_disabled = |name: &str| variables.is_one_of(name, &["false", "no", "none"]);
    let secures = |name: &String| names::is_security(name) && !is_disabled(name);
    let rejected: Vec<String> = names.into_iter().filter(secures).collect();
    if !rejected.is_empty() {
        bail!(
            "cannot apply {}: no such security setting or listener exists, and the broker could be \
             less secure than intended; correct the name, or remove the variable",
            rejected.join(", ")
        );
    }
    Ok(())
}

/// An inaccessible path counts as present, so that reading it fails. It may hold security settings.
fn unless_absent(path: PathBuf) -> Option<PathBuf> {
    path.try_exists().unwrap_or(true).then_some(path)
}

/// Sets `key` unless it has a value.
fn set_default(settings: &mut Properties, key: &str, value: impl Into<String>) {
    settings.entry(key.to_owned()).or_insert_with(|| value.into());
}
