//! Derives the columns of views and sources from the manifests of SQL apps.
//!
//! A manifest is a StreamsApp, or the subset of one that the operator writes as a
//! [`DEFINITIONS_KIND`]. An app that does not compile keeps its previous relations, if it had any,
//! and does not affect other apps.
//!
//! Schemas come from the registry of the command. The URL in an app is never contacted.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use client::ClientConfig;
use crds::cluster::sql_endpoint::DEFINITIONS_KIND;
use futures_util::{StreamExt as _, stream};
use http_login::delegation::{Verifier, http_client};
use serde_json::{Value, json};
use sql_session::{Definitions, Registry, Relation};
use streams::app::spec::AppSpec;
use streams_sql::AppRelations;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use transport::Properties;
use vltava_console::Resource;

use crate::app_sql::{self, Schemas};
use crate::up::files::Files;
use crate::up::web_console::manifests;

const FILE_INTERVAL: Duration = Duration::from_secs(1);
/// Interval between two loads of the registered schemas that apps take columns from.
const SCHEMA_INTERVAL: Duration = Duration::from_secs(15);
/// The time for which the other apps wait for one that is being compiled.
const COMPILE_TIMEOUT: Duration = Duration::from_secs(10);
/// The time for which a service waits for its first definitions, so that it passes its probes.
const START_TIMEOUT: Duration = Duration::from_secs(5);
const CONCURRENT_APPS: usize = 4;
/// Replaces an app's registry URL. The compiler needs to know only that there is one.
const UNUSED_REGISTRY: &str = "http://registry.invalid";

/// Keeps [`Definitions`] in step with manifests and registered schemas.
pub(crate) struct Loader {
    files: Files,
    configured_registry: Option<Registry>,
    /// The SchemaRegistry among the manifests, if the operator has added its address.
    declared_registry: Option<Registry>,
    /// A service's client for registries. Without one, the default authorities are trusted.
    http: Option<reqwest::Client>,
    definitions: Definitions,
    apps: BTreeMap<String, App>,
    schemas_loaded_at: Instant,
}

#[derive(Default)]
struct App {
    /// The `spec` of the manifest.
    spec: Value,
    /// Whether the last attempt to compile it had this `spec`.
    is_attempted: bool,
    needs_schemas: bool,
    /// A compilation that has exceeded its time. It cannot be cancelled, so no other one starts.
    overdue: Option<JoinHandle<anyhow::Result<AppRelations>>>,
    relations: AppRelations,
    warning: Option<String>,
}

impl Loader {
    /// Creates a loader for the manifests in `paths`, without reading them.
    pub(crate) fn new(paths: Vec<PathBuf>, registry: Option<Registry>) -> Self {
        Self {
            files: Files::new(paths),
            configured_registry: registry,
            declared_registry: None,
            http: None,
            definitions: Definitions::default(),
            apps: BTreeMap::new(),
            schemas_loaded_at: Instant::now(),
        }
    }

    /// Creates the loader of a service. It reaches registries with the same TLS settings as the
    /// service's sessions, but without a user's credentials.
    pub(crate) fn for_service(
        paths: Vec<PathBuf>,
        registry_urls: Option<&str>,
        bootstrap: &str,
        properties: &Properties,
    ) -> anyhow::Result<Self> {
        let has_login = Verifier::new(properties, &ClientConfig::new(bootstrap))?.is_some();
        let http = http_client(properties, has_login)?.build()?;
        let mut loader = Self { http: Some(http), ..Self::new(paths, None) };
        let registry = registry_urls.map(|urls| loader.registry(urls));
        loader.configured_registry = registry.transpose().context("--registry")?;
        Ok(loader)
    }

    fn registry(&self, urls: &str) -> sql_types::Result<Registry> {
        match &self.http {
            Some(http) => Registry::with_authorization(urls, http.clone(), None),
            None => Registry::new(urls),
        }
    }

    /// Returns whether the manifests that were read have an app in SQL.
    pub(crate) fn has_apps(&self) -> bool {
        !self.apps.is_empty()
    }

    pub(crate) fn definitions(&self) -> Definitions {
        self.definitions.clone()
    }

    /// Refreshes the definitions until the process exits, and waits briefly for the first ones.
    ///
    /// # Errors
    /// If a file is unreadable at the start.
    pub(crate) async fn start(mut self) -> anyhow::Result<Definitions> {
        let definitions = self.definitions();
        if self.files.refresh() {
            self.read_manifests()?;
        }
        let (loaded, first) = oneshot::channel();
        tokio::spawn(async move {
            self.refresh_and_log().await;
            // The service may have stopped waiting.
            let _ = loaded.send(());
            self.follow().await;
        });
        if timeout(START_TIMEOUT, first).await.is_err() {
            tracing::warn!(
                "the SQL definitions are still loading; views are plain topics until then"
            );
        }
        Ok(definitions)
    }

    /// Refreshes the definitions indefinitely, and logs the failures.
    pub(crate) async fn follow(mut self) {
        loop {
            self.refresh_and_log().await;
            tokio::time::sleep(FILE_INTERVAL).await;
        }
    }

    async fn refresh_and_log(&mut self) {
        match self.refresh().await {
            Ok(warnings) => warnings.iter().for_each(|warning| tracing::warn!("{warning}")),
            Err(error) => tracing::warn!("{error}; keeping the previous SQL definitions"),
        }
    }

    /// Compiles the apps whose manifests or schemas may have changed. Returns a warning for each
    /// one that has a new failure.
    ///
    /// # Errors
    /// If a file has changed and is unreadable. The definitions are then unchanged.
    pub(crate) async fn refresh(&mut self) -> anyhow::Result<Vec<String>> {
        let has_changed = self.files.refresh();
        if has_changed {
            self.read_manifests()?;
        }
        let reloads_schemas = has_changed || self.schemas_loaded_at.elapsed() >= SCHEMA_INTERVAL;
        let is_due = |app: &App| match &app.overdue {
            Some(task) => task.is_finished(),
            None => !app.is_attempted || (app.needs_schemas && reloads_schemas),
        };
        let registry = self.configured_registry.as_ref().or(self.declared_registry.as_ref());
        let mut attempts = Vec::new();
        for (name, app) in &mut self.apps {
            if is_due(app) {
                attempts.push(app.update(name, registry));
            }
        }
        let needs_publishing = has_changed || !attempts.is_empty();
        let warnings: Vec<_> = stream::iter(attempts).buffered(CONCURRENT_APPS).collect().await;
        if reloads_schemas {
            self.schemas_loaded_at = Instant::now();
        }
        if needs_publishing {
            publish(&self.definitions, self.apps.values().map(|app| &app.relations));
        }
        Ok(warnings.into_iter().flatten().collect())
    }

    fn read_manifests(&mut self) -> anyhow::Result<()> {
        let manifests = manifests(&self.files).into_iter().map(|it| Ok(it?.content));
        let manifests: Vec<Value> = manifests.collect::<anyhow::Result<_>>()?;
        let registries = manifests.iter().filter(|it| it["kind"] == "SchemaRegistry");
        let mut urls =
            registries.filter_map(|it| it["metadata"]["annotations"][Resource::URL].as_str());
        self.declared_registry = urls.next().and_then(|url| self.registry(url).ok());

        let mut names = BTreeSet::new();
        for mut manifest in manifests {
            let is_app = manifest["kind"] == "StreamsApp" || manifest["kind"] == DEFINITIONS_KIND;
            if !is_app || manifest["spec"]["sql"].is_null() {
                continue;
            }
            let name = qualified_name(&manifest["metadata"]);
            let app = self.apps.entry(name.clone()).or_default();
            let spec = manifest["spec"].take();
            app.is_attempted &= app.spec == spec;
            app.spec = spec;
            names.insert(name);
        }
        self.apps.retain(|name, _| names.contains(name));
        Ok(())
    }
}

impl App {
    /// Compiles the app. Returns a warning unless the previous attempt had the same one.
    async fn update(&mut self, name: &str, registry: Option<&Registry>) -> Option<String> {
        let failure = self.compile(registry).await.err();
        let warning = failure.map(|error| describe_failure(name, &error));
        let previous = std::mem::replace(&mut self.warning, warning.clone());
        warning.filter(|warning| previous.as_ref() != Some(warning))
    }

    async fn compile(&mut self, registry: Option<&Registry>) -> anyhow::Result<()> {
        if let Some(task) = self.overdue.take() {
            self.set_relations(task.await??);
            return Ok(());
        }
        self.is_attempted = true;
        self.needs_schemas = false;
        let spec = compiler_input(&self.spec).context("the spec is invalid")?;
        let mut schemas = Schemas::default();
        if let Some(topics) = app_sql::topics_if_schemas_needed(&spec) {
            self.needs_schemas = true;
            let registry = registry.context("its SQL needs a schema registry, and none is set")?;
            schemas = Schemas::load_from(registry, &topics.registered).await?;
        }
        let mut task = tokio::task::spawn_blocking(move || schemas.relations(&spec));
        let Ok(result) = timeout(COMPILE_TIMEOUT, &mut task).await else {
            self.overdue = Some(task);
            anyhow::bail!("its SQL is still being compiled after {COMPILE_TIMEOUT:?}");
        };
        self.set_relations(result??);
        Ok(())
    }

    fn set_relations(&mut self, mut relations: AppRelations) {
        // A tenant must not change how other users read a topic that is not its own.
        let prefix = self.spec["topicPrefix"].as_str().unwrap_or_default();
        let has_prefix = |relation: &Relation| {
            relation.source().is_some_and(|it| it.topic.name.starts_with(prefix))
        };
        relations.views.retain(has_prefix);
        relations.sources.retain(has_prefix);
        self.relations = relations;
    }
}

fn qualified_name(metadata: &Value) -> String {
    let parts = ["namespace", "name"].into_iter().filter_map(|key| metadata[key].as_str());
    parts.collect::<Vec<_>>().join("/")
}

/// Returns the part of `spec` on which columns depend. No function runs, so none needs its body.
fn compiler_input(spec: &Value) -> serde_json::Result<AppSpec> {
    let mut functions = spec["functions"].as_array().cloned().unwrap_or_default();
    for function in functions.iter_mut().filter_map(Value::as_object_mut) {
        function.insert("body".to_owned(), json!("return null"));
    }
    serde_json::from_value(json!({
        "sql": spec["sql"],
        "functions": functions,
        "processing": {"parallelism": spec["processing"]["parallelism"]},
        "schemaRegistry": spec["schemaRegistry"].is_object().then(|| json!({"url": UNUSED_REGISTRY})),
    }))
}

/// Replaces the definitions with the relations of `apps`.
pub(crate) fn publish<'a>(definitions: &Definitions, apps: impl Iterator<Item = &'a AppRelations>) {
    let mut all = AppRelations::default();
    for app in apps {
        all.views.extend_from_slice(&app.views);
        all.sources.extend_from_slice(&app.sources);
    }
    definitions.replace(all.views, all.sources);
}

pub(crate) fn describe_failure(app: &str, error: &anyhow::Error) -> String {
    format!("cannot derive the columns of the views of StreamsApp {app}: {error:#}")
}

#[cfg(test)]
mod tests;
