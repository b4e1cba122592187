//! SQL apps that compile only when the schemas of their inputs are registered.
//!
//! A connector registers a schema with its first record, so such an app cannot be compiled when its
//! file is read. Each pass tries to load the schemas, and then moves the app to the other apps.

use std::collections::BTreeMap;

use crds::streams_app::resource::StreamsAppSpec;

use super::desired::Desired;
use super::object::{Declared, Kind, ObjectKey, ValidationError};
use super::once;
use super::platform::Platform;
use super::reconcile::schema_registry;
use super::reconcile::streams_app::{self, DesiredApp};
use super::status::Status;
use crate::app_sql::{self, LoadError, Schemas, Topics};

#[derive(Debug)]
pub(crate) struct PendingApp {
    pub(crate) declared: Declared<StreamsAppSpec>,
    pub(crate) topics: Topics,
    /// The reason why the app is not compiled yet.
    pub(crate) status: Status,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum CompileError {
    #[error(transparent)]
    Load(#[from] LoadError),
    #[error(transparent)]
    Invalid(#[from] ValidationError),
}

impl PendingApp {
    pub(crate) fn new(declared: Declared<StreamsAppSpec>, topics: Topics) -> Self {
        Self { declared, topics, status: Status::reconciling("waiting for its schemas") }
    }

    /// Loads the schemas from the app's registry, and compiles the app.
    pub(crate) async fn compile(&self) -> Result<DesiredApp, CompileError> {
        let spec = streams_app::spec_with_credentials(&self.declared)?;
        let urls = spec.schema_registry.map_or_default(|registry| registry.url);
        let schemas = Schemas::load(&urls, &self.topics.registered).await?;
        Ok(streams_app::compile(self.declared.clone(), schemas)?)
    }

    /// Returns an error with its location in the file.
    pub(crate) fn locate(&self, error: CompileError) -> ValidationError {
        match error {
            CompileError::Invalid(error) => error,
            CompileError::Load(error @ LoadError::Unregistered(_)) => {
                self.declared.reject(&[app_sql::PATH], error.to_string())
            }
            CompileError::Load(error) => {
                self.declared.reject(&["schemaRegistry"], error.to_string())
            }
        }
    }

    /// Returns the compiled app, or else its status. `statuses` are those of the previous pass.
    async fn advance(
        &self,
        desired: &Desired,
        platform: &Platform,
        statuses: &BTreeMap<ObjectKey, Status>,
    ) -> Result<DesiredApp, Status> {
        let client = (&self.declared, "schemaRegistry");
        let registry = &platform.running.registry;
        if let Some(wait) = schema_registry::wait(client, &desired.registry_apps, desired, registry)
        {
            return Err(wait);
        }
        // With `--once`, no schema is registered after the stages that feed the app have ended.
        let is_input_complete = platform.env.is_input_complete;
        let key = ObjectKey::new(Kind::StreamsApp, self.declared.name.clone());
        if is_input_complete
            && let Some(wait) = once::wait_for_upstream(&key, platform, desired, statuses).await
        {
            return Err(wait);
        }
        self.compile().await.map_err(|error| match error {
            CompileError::Load(LoadError::Unregistered(topic)) if !is_input_complete => {
                let hint = app_sql::UNREGISTERED_HINT;
                Status::reconciling(format!("waiting for a schema of topic '{topic}'; {hint}"))
            }
            CompileError::Load(error @ LoadError::Unavailable(_)) => {
                Status::reconciling(error.to_string())
            }
            error => Status::stalled(self.locate(error)),
        })
    }
}

impl Desired {
    /// Compiles the pending apps whose schemas are available, and updates the others' statuses. An
    /// invalid app stays pending, because a new version of a schema can make it valid.
    pub(crate) async fn compile_pending_apps(
        &mut self,
        platform: &Platform,
        statuses: &BTreeMap<ObjectKey, Status>,
    ) {
        let mut outcomes = Vec::new();
        for (name, app) in &self.pending_apps {
            outcomes.push((name.clone(), app.advance(self, platform, statuses).await));
        }
        for (name, outcome) in outcomes {
            match outcome {
                Ok(app) => {
                    self.pending_apps.remove(&name);
                    self.apps.insert(name, app);
                }
                Err(status) => {
                    self.pending_apps.entry(name).and_modify(|app| app.status = status);
                }
            }
        }
    }
}
