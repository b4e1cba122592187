//! Runs the SQL engine and its PostgreSQL endpoint, and publishes the apps' views to them.
//!
//! The endpoint is protected like the console. It ignores `--bind`, and needs no password on
//! loopback, where every local user can also read the brokers.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Context as _;
use sql_endpoint::{Endpoint, EndpointConfig, StartError};
use sql_session::{Definitions, Engine, Limits};
use streams_sql::AppRelations;
use vltava_console::ConsoleConfig;

use super::UpConfig;
use super::actual::Actual;
use super::desired::Desired;
use super::object::ValidationError;
use super::platform::{Platform, stop_with_timeout};
use super::reconcile::schema_registry::RegistryState;
use super::reconcile::streams_app::DesiredApp;
use super::web_console::local_address;
use crate::commands::sql_endpoint::configured_password;
use crate::sql_definitions::{describe_failure, publish};

/// Number of ports from the default one that are tried before the system picks one.
const PORT_ATTEMPTS: u16 = 100;
const SETTINGS_NOTE: &str = "spec.sql of the Cluster has changed; restart `vltava up` to apply it";

/// The engine and the endpoint. They outlive restarts of the brokers, which keep their ports.
pub(crate) struct SqlServer {
    engine: Engine,
    endpoint: Endpoint,
    settings: Settings,
    /// The password, if the user did not choose it and so has to be told.
    generated_password: Option<String>,
    registry: Option<SocketAddr>,
    /// The published version of each SQL app, by name.
    apps: BTreeMap<String, (DesiredApp, AppRelations)>,
}

/// The parts of `Cluster.spec.sql` that apply on one machine.
#[derive(Default, PartialEq)]
struct Settings {
    limits: Limits,
    logs_statements: bool,
}

impl Settings {
    fn read(desired: &Desired) -> Result<Self, ValidationError> {
        let Some(cluster) = &desired.cluster else { return Ok(Self::default()) };
        let Some(spec) = &cluster.spec.sql else { return Ok(Self::default()) };
        let limits = spec.effective_limits();
        let limits =
            limits.map_err(|error| cluster.reject(&["sql", "limits"], error.to_string()))?;
        Ok(Self {
            limits: crate::sql_limits::of_spec(&limits),
            logs_statements: spec.log_statements,
        })
    }
}

impl SqlServer {
    /// Starts the engine and the endpoint.
    ///
    /// # Errors
    /// If a port was requested and is in use, or the chosen password is too short.
    pub(super) async fn start(
        up: &UpConfig,
        bootstrap: &str,
        desired: &Desired,
    ) -> anyhow::Result<Option<Self>> {
        // An invalid object does not stop the others. The first pass reports it.
        let settings = Settings::read(desired).unwrap_or_default();
        let engine = Engine::new(settings.limits, Definitions::default());
        let engine = engine.context("cannot start the SQL engine")?;

        let mut config = EndpointConfig::new(bootstrap);
        config.logs_statements = settings.logs_statements;
        config.listen.set_ip(up.sql_bind.unwrap_or(config.listen.ip()));
        let chosen_password = configured_password();
        let needs_password = chosen_password.is_none() && !config.listen.ip().is_loopback();
        let generated_password = needs_password.then(ConsoleConfig::new_access_token);
        config.access_password = chosen_password.or_else(|| generated_password.clone());
        let endpoint = listen(up, config, &engine).await?;
        let apps = BTreeMap::new();
        Ok(Some(Self { engine, endpoint, settings, generated_password, registry: None, apps }))
    }

    /// Makes the console's queries count towards the same limits.
    pub(super) fn share_engine(&self, console: &mut ConsoleConfig) {
        console.sql = Some(self.engine.clone());
    }

    /// Returns the line with a command that connects.
    pub(super) fn note(&self) -> String {
        let address = local_address(self.endpoint.local_addr());
        let url = super::quote(&format!("postgresql://vltava@{address}/vltava"));
        match &self.generated_password {
            Some(password) => format!("SQL PGPASSWORD={password} psql {url}"),
            None => format!("SQL psql {url}"),
        }
    }

    /// Like [`SqlServer::publish`], before the state has been observed.
    pub(super) async fn publish_at_start(
        &mut self,
        desired: &Desired,
        platform: &Platform,
    ) -> Vec<String> {
        let mut actual = Actual::default();
        for (name, app) in desired.apps.iter().filter(|(_, app)| app.spec.sql.is_some()) {
            let preview = app.topology.preview_edit(&platform.client, app.application_id()).await;
            actual.app_rejections.extend(preview.rejection.map(|reason| (name.clone(), reason)));
        }
        self.publish(desired, platform, &actual)
    }

    /// Follows the apps and the registry. Returns notes for the user.
    pub(super) fn publish(
        &mut self,
        desired: &Desired,
        platform: &Platform,
        actual: &Actual,
    ) -> Vec<String> {
        let mut notes = self.publish_apps(desired, platform, actual);
        // Before the registry runs, another server may hold its address.
        let registry = match &platform.running.registry {
            RegistryState::Running { address, .. } => Some(local_address(*address)),
            _ => None,
        };
        if self.registry != registry {
            self.registry = registry;
            let url = registry.map(|address| format!("http://{address}"));
            notes.extend(self.endpoint.use_registry(url.as_deref()).err().map(|it| it.to_string()));
        }
        match Settings::read(desired) {
            Ok(settings) if settings == self.settings || desired.cluster.is_none() => {}
            Ok(_) => notes.push(SETTINGS_NOTE.to_owned()),
            Err(error) => notes.push(format!("warning: {error}; it is ignored")),
        }
        notes
    }

    fn publish_apps(
        &mut self,
        desired: &Desired,
        platform: &Platform,
        actual: &Actual,
    ) -> Vec<String> {
        // The columns of a rejected version would mislabel the records of the previous one.
        let accepted =
            desired.apps.iter().filter(|(name, _)| !actual.app_rejections.contains_key(*name));
        // The running version writes the topic, even if its manifest has been edited since.
        let running = platform.apps.iter().map(|(name, running)| (name, &running.app));
        let mut current: BTreeMap<_, _> = accepted.chain(running).collect();
        current.retain(|_, app| app.spec.sql.is_some());

        let count = self.apps.len();
        self.apps.retain(|name, (published, _)| {
            current.get(name).is_some_and(|app| Arc::ptr_eq(&app.topology, &published.topology))
        });
        if self.apps.len() == count && count == current.len() {
            return Vec::new();
        }
        current.retain(|name, _| !self.apps.contains_key(*name));
        let mut notes = Vec::new();
        for (name, app) in current {
            let relations = app.schemas.relations(&app.spec).unwrap_or_else(|error| {
                notes.push(format!("warning: {}", describe_failure(name, &error)));
                AppRelations::default()
            });
            self.apps.insert(name.clone(), (app.clone(), relations));
        }
        publish(self.engine.definitions(), self.apps.values().map(|(_, relations)| relations));
        notes
    }

    pub(super) async fn stop(self) {
        stop_with_timeout("SQL endpoint", self.endpoint.shutdown()).await;
    }
}

/// Starts the endpoint on the requested port, or else on the first free one.
async fn listen(
    up: &UpConfig,
    mut config: EndpointConfig,
    engine: &Engine,
) -> Result<Endpoint, StartError> {
    if up.sql_port.is_none() {
        // The other services may bind their ports later.
        let reserved = [
            Some(up.registry_port),
            Some(up.connect_port),
            up.rest_port,
            up.console_port,
            up.query_port,
        ];
        let ports = EndpointConfig::DEFAULT_PORT..EndpointConfig::DEFAULT_PORT + PORT_ATTEMPTS;
        for port in ports.filter(|port| !reserved.contains(&Some(*port))) {
            config.listen.set_port(port);
            match Endpoint::start(config.clone(), engine.clone()).await {
                Err(StartError::Listen(..)) => {}
                started => return started,
            }
        }
    }
    config.listen.set_port(up.sql_port.unwrap_or(0));
    Endpoint::start(config, engine.clone()).await
}
