//! Runs the web console, and publishes the manifests and the components' addresses to it.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;

use anyhow::anyhow;
use serde_json::{Value, json};
use vltava_console::{Console, ConsoleConfig, Resource, Resources, StartError};

use super::UpConfig;
use super::desired::Desired;
use super::files::{Content, Files};
use super::object::{Kind, ObjectKey};
use super::platform::Platform;
use super::reconcile::schema_registry::RegistryState;
use super::settings::Component;
use super::sql::SqlServer;
use super::status::{State, Status};
use crate::objects::objects;
use crate::yaml::{documents, from_node};

/// Returns the access token that the user chose. It has no flag, because other users of the machine
/// can read command lines.
pub(crate) fn configured_token() -> Option<String> {
    std::env::var("VLTAVA_CONSOLE_TOKEN").ok().filter(|token| !token.trim().is_empty())
}

/// An object as written, before validation.
pub(crate) struct Manifest {
    pub(crate) content: Value,
    location: String,
}

impl Manifest {
    fn key(&self) -> Option<ObjectKey> {
        let kind = Kind::parse(self.content["kind"].as_str()?)?;
        Some(ObjectKey::new(kind, self.content["metadata"]["name"].as_str()?))
    }
}

/// Returns the objects in `files`, and an error for each part that is unreadable.
pub(crate) fn manifests(files: &Files) -> Vec<anyhow::Result<Manifest>> {
    let mut all = Vec::new();
    for (path, content) in files.contents() {
        all.extend(content.clone().err().map(|error| Err(error.into())));
        for document in content.iter().flat_map(|text| documents(text)) {
            match document {
                Ok(document) => all.extend(objects(document.root).iter().map(|root| {
                    let location = format!("{}:{}", path.display(), root.at.line);
                    let content =
                        from_node(root).map_err(|error| anyhow!("{location}: {error}"))?;
                    Ok(Manifest { content, location })
                })),
                Err(error) => {
                    all.push(Err(anyhow!("{}:{}: {error}", path.display(), error.at.line)));
                }
            }
        }
    }
    all
}

/// The state of an object that its manifest does not show.
#[derive(Default, PartialEq)]
struct Runtime {
    /// Addresses by annotation.
    apis: Vec<(&'static str, SocketAddr)>,
    problem: Option<String>,
}

/// The console of `up`. It outlives restarts of the brokers, which keep their ports.
pub(crate) struct WebConsole {
    pub(super) server: Console,
    /// The access token, if the user did not choose it and so has to be told.
    generated_token: Option<String>,
    resources: Resources,
    files: BTreeMap<PathBuf, Content>,
    manifests: BTreeMap<ObjectKey, Manifest>,
    runtime: BTreeMap<ObjectKey, Runtime>,
}

impl WebConsole {
    /// Starts the console. It ignores `--bind`, and requires a token on any address but loopback.
    ///
    /// # Errors
    /// If a port was requested and is in use.
    pub(super) async fn start(
        up: &UpConfig,
        bootstrap: &str,
        sql: Option<&SqlServer>,
    ) -> Result<Self, StartError> {
        let mut config = ConsoleConfig::new(bootstrap);
        if let Some(sql) = sql {
            sql.share_engine(&mut config);
        }
        config.compile_filter = Some(crate::record_filter::compile);
        config.listen.set_ip(up.console_bind);
        let chosen_token = configured_token();
        let needs_token = chosen_token.is_none() && !up.console_bind.is_loopback();
        let generated_token = needs_token.then(ConsoleConfig::new_access_token);
        config.access_token = chosen_token.or_else(|| generated_token.clone());
        let resources = config.resources.clone();
        // The registry and the apps bind their ports later.
        let default = ConsoleConfig::DEFAULT_PORT;
        let is_reserved = up.registry_port == default || up.query_port == Some(default);
        config.listen.set_port(up.console_port.unwrap_or(if is_reserved { 0 } else { default }));
        let server = match Console::start(config.clone()).await {
            Err(StartError::Listen(..)) if up.console_port.is_none() => {
                config.listen.set_port(0);
                Console::start(config).await?
            }
            started => started?,
        };
        let (files, manifests, runtime) = Default::default();
        Ok(Self { server, generated_token, resources, files, manifests, runtime })
    }

    /// Returns the line that tells the user how to open the console.
    pub(super) fn note(&self) -> String {
        let address = self.server.url().trim_start_matches("http://").parse::<SocketAddr>();
        let url = address.map_or_else(|_| self.server.url().to_owned(), url);
        match &self.generated_token {
            Some(token) => format!("Console {url}   access token {token}"),
            None => format!("Console {url}"),
        }
    }

    pub(super) fn publish(
        &mut self,
        files: &Files,
        desired: &Desired,
        platform: &Platform,
        statuses: &BTreeMap<ObjectKey, Status>,
    ) {
        let runtime = runtime(desired, platform, statuses);
        if self.files != *files.contents() {
            self.files.clone_from(files.contents());
            // An object keeps running, and keeps its last manifest, while its file is invalid.
            let readable = manifests(files).into_iter().flatten();
            self.manifests.extend(readable.filter_map(|it| Some((it.key()?, it))));
            self.manifests.retain(|key, _| desired.files.contains_key(key));
        } else if self.runtime == runtime {
            return;
        }
        self.runtime = runtime;
        let undeclared = self.runtime.keys().filter(|key| !self.manifests.contains_key(key));
        let keys = self.manifests.keys().chain(undeclared);
        self.resources.replace(keys.map(|key| self.resource(key)).collect());
    }

    fn resource(&self, key: &ObjectKey) -> Resource {
        let manifest = self.manifests.get(key);
        let runtime = self.runtime.get(key);
        let apis = runtime.iter().flat_map(|runtime| &runtime.apis);
        let annotations: Value = apis.map(|&(name, address)| (name, url(address))).collect();
        let mut resource = Resource::new(json!({
            "kind": key.kind.name(),
            "metadata": {"name": key.name, "annotations": annotations},
            "spec": manifest.map(|manifest| &manifest.content["spec"]),
        }));
        if let Some(manifest) = manifest {
            resource = resource.with_location(manifest.location.clone());
        }
        match runtime.and_then(|runtime| runtime.problem.clone()) {
            Some(problem) => resource.with_problem(problem),
            None => resource,
        }
    }
}

fn runtime(
    desired: &Desired,
    platform: &Platform,
    statuses: &BTreeMap<ObjectKey, Status>,
) -> BTreeMap<ObjectKey, Runtime> {
    let mut all = BTreeMap::<ObjectKey, Runtime>::new();
    let mut add = |key, annotation, address: Option<SocketAddr>| {
        all.entry(key).or_default().apis.extend(address.map(|address| (annotation, address)));
    };
    add(desired.object_of(Component::Connect), Resource::URL, Some(platform.connect.rest_addr()));
    if let RegistryState::Running { name, address, .. } = &platform.running.registry {
        add(ObjectKey::new(Kind::SchemaRegistry, name), Resource::URL, Some(*address));
    }
    for (name, app) in &platform.apps {
        let key = ObjectKey::new(Kind::StreamsApp, name);
        add(key.clone(), Resource::URL, app.worker.admin_addr());
        add(key, Resource::QUERY_URL, app.worker.query_addr());
    }
    for (key, status) in statuses {
        if let State::Stalled(error) = &status.state {
            all.entry(key.clone()).or_default().problem = Some(error.to_string());
        }
    }
    all
}

/// Returns the URL at which this machine reaches a listener.
fn url(address: SocketAddr) -> String {
    format!("http://{}", local_address(address))
}

/// Replaces the wildcard address of a listener with loopback.
pub(super) fn local_address(mut address: SocketAddr) -> SocketAddr {
    match &mut address {
        SocketAddr::V4(it) if it.ip().is_unspecified() => it.set_ip(Ipv4Addr::LOCALHOST),
        SocketAddr::V6(it) if it.ip().is_unspecified() => it.set_ip(Ipv6Addr::LOCALHOST),
        _ => {}
    }
    address
}
