//! The reconcile loop: observe, plan, apply and report, until stopped or `--once` completes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use super::action::Action;
use super::apply::{ApplyError, apply};
use super::archive::wait::WaitError;
use super::desired::Desired;
use super::display::Display;
use super::failures::Failures;
use super::files::Files;
use super::inventory::Inventory;
use super::object::{Kind, ObjectKey};
use super::plan::{Plan, plan};
use super::platform::{Platform, PlatformError, stop_with_timeout};
use super::reconcile::schema_registry::RegistryState;
use super::reconcile::streams_app::DesiredApp;
use super::settings::Config;
use super::sql::SqlServer;
use super::start::{self, Candidates, Fallback};
use super::state_file::StateFileError;
use super::status::{Status, stall_dependents};
use super::web_console::WebConsole;
use super::{edited_inputs, observe, once, reset};

/// Poll interval for the files, and for the actual state while reconciling.
const TICK: Duration = Duration::from_millis(300);
/// Larger input files are not recorded after a signal, because reading them would delay the shutdown.
const MAX_BYTES_AT_STOP: u64 = 16 << 20;
/// Ticks between observations in steady state. Files are still polled on every tick.
const IDLE_TICKS: u32 = 2;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ExitReason {
    /// A signal was received.
    Stopped,
    /// `--once` processed all input. `stalled` counts the invalid or stalled objects.
    Drained { stalled: usize },
}

/// A fatal engine error.
#[derive(Debug, thiserror::Error)]
pub(crate) enum EngineError {
    #[error(transparent)]
    Platform(#[from] PlatformError),
    #[error(transparent)]
    Inventory(#[from] StateFileError),
    #[error("the broker has stopped: {0}")]
    Broker(String),
    #[error("{0}")]
    Connect(String),
}

pub(crate) struct Engine {
    pub(crate) files: Files,
    pub(crate) desired: Desired,
    pub(crate) inventory: Inventory,
    pub(crate) display: Display,
    pub(super) failures: Failures,
    /// Set after a change, so that dependent actions need not wait for the next tick.
    pub(super) requeue_now: bool,
    /// Ticks for which observation is skipped in steady state.
    idle_ticks: u32,
    /// `None` only while it is being restarted.
    pub(super) platform: Option<Platform>,
    pub(super) web_console: Option<WebConsole>,
    pub(super) sql: Option<SqlServer>,
    /// Whether a later run can continue this one, and so must detect edited input.
    pub(super) records_inputs: bool,
    data_dir: PathBuf,
}

impl Engine {
    pub(crate) fn new(
        files: Files,
        desired: Desired,
        inventory: Inventory,
        display: Display,
        platform: Platform,
        data_dir: PathBuf,
    ) -> Self {
        Self {
            files,
            desired,
            inventory,
            display,
            failures: Failures::default(),
            requeue_now: false,
            idle_ticks: 0,
            platform: Some(platform),
            web_console: None,
            sql: None,
            records_inputs: false,
            data_dir,
        }
    }

    /// Runs until `stop` is cancelled or, with `once`, until all work is done.
    ///
    /// # Errors
    /// If the platform fails or the applied state cannot be saved.
    pub(crate) async fn run(
        &mut self,
        once: bool,
        stop: &CancellationToken,
    ) -> Result<ExitReason, EngineError> {
        // The connectors of an earlier run start without an action.
        reset::record_outputs(&self.data_dir, &self.desired)?;
        if once {
            return self.run_passes(once, stop).await;
        }
        edited_inputs::forget(&self.data_dir)?;
        let reason = self.run_passes(once, stop).await?;
        let statuses = self.display.statuses();
        if self.records_inputs
            && let Err(error) =
                edited_inputs::record(&self.data_dir, &self.desired, statuses, MAX_BYTES_AT_STOP)
        {
            tracing::warn!(%error, "the next run cannot detect edits of the input files");
        }
        Ok(reason)
    }

    async fn run_passes(
        &mut self,
        once: bool,
        stop: &CancellationToken,
    ) -> Result<ExitReason, EngineError> {
        let mut ticker = tokio::time::interval(TICK);
        ticker.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                () = stop.cancelled() => return Ok(ExitReason::Stopped),
                error = platform_failure(self.platform.as_ref()) => return Err(error),
                _ = ticker.tick() => {}
            }
            let pass = tokio::select! {
                () = stop.cancelled() => return Ok(ExitReason::Stopped),
                pass = self.reconcile() => pass?,
            };
            if std::mem::take(&mut self.requeue_now) {
                ticker.reset_immediately();
            }
            let Some(statuses) = pass else { continue };
            if !once {
                let all_ready = statuses.values().all(Status::is_ready);
                self.idle_ticks = if all_ready { IDLE_TICKS } else { 0 };
                continue;
            }
            tokio::select! {
                () = stop.cancelled() => return Ok(ExitReason::Stopped),
                stalled = self.stalled_if_drained(&statuses) => {
                    if let Some(stalled) = stalled {
                        // Run another pass so that the display shows the final state.
                        self.reconcile().await?;
                        if self.records_inputs {
                            edited_inputs::record(&self.data_dir, &self.desired, &statuses, u64::MAX)?;
                        }
                        return Ok(ExitReason::Drained { stalled });
                    }
                }
            }
        }
    }

    /// Stops everything. With `must_archive`, the brokers first archive what has been written.
    ///
    /// # Errors
    /// If they fail to.
    pub(crate) async fn stop(&mut self, must_archive: bool) -> Result<(), WaitError> {
        if let Some(web_console) = self.web_console.take() {
            stop_with_timeout("console", web_console.server.shutdown()).await;
        }
        if let Some(sql) = self.sql.take() {
            sql.stop().await;
        }
        match self.platform.take() {
            Some(platform) if must_archive => return platform.archive_and_stop().await,
            Some(platform) => drop(platform.stop().await),
            None => {}
        }
        Ok(())
    }

    /// Runs one pass. Returns the statuses if no actions remain.
    async fn reconcile(&mut self) -> Result<Option<BTreeMap<ObjectKey, Status>>, EngineError> {
        let has_changed = self.reload();
        self.inventory.update_missing(&self.desired, Instant::now());
        if self.idle_ticks > 0 && !has_changed {
            self.idle_ticks -= 1;
            return Ok(None);
        }
        let Some(platform) = &self.platform else { return Ok(None) };
        self.desired.compile_pending_apps(platform, self.display.statuses()).await;
        let actual = match observe::observe(platform, &self.desired).await {
            Ok(actual) => actual,
            Err(error) => {
                tracing::warn!("cannot read the current state: {error}");
                return Ok(None);
            }
        };
        let mut plan = plan(&self.desired, &actual, &self.inventory, &platform.running);
        if platform.env.is_input_complete {
            once::delay_apps(&mut plan, platform, &self.desired, self.display.statuses()).await;
        }
        self.inventory.save_archive(&self.data_dir, &plan)?;
        if plan.actions.iter().any(|(_, action)| matches!(action, Action::PutConnector { .. })) {
            reset::record_outputs(&self.data_dir, &self.desired)?;
        }
        let is_pending = self.execute_plan(&mut plan).await?;
        stall_dependents(&mut plan.statuses);
        self.persist(&plan)?;
        if let (Some(web_console), Some(platform)) = (&mut self.web_console, &self.platform) {
            web_console.publish(&self.files, &self.desired, platform, &plan.statuses);
        }
        if let (Some(sql), Some(platform)) = (&mut self.sql, &self.platform) {
            plan.notes.extend(sql.publish(&self.desired, platform, &actual));
        }
        for note in &plan.notes {
            self.display.note(note);
        }
        self.display.report_errors(self.desired.errors_without_object().map(ToString::to_string));
        self.display.update(&plan.statuses, |key| self.desired.files.contains_key(key));
        Ok((!is_pending).then_some(plan.statuses))
    }

    /// Reloads the files. Returns whether they changed or an undeclared registry has stopped.
    fn reload(&mut self) -> bool {
        let has_stopped = self.desired.absent_registry.is_some()
            && self.platform.as_ref().is_some_and(|platform| platform.registry.is_none());
        if !self.files.refresh() && !has_stopped {
            return false;
        }
        let previous = std::mem::take(&mut self.desired);
        self.desired = Desired::read(&self.files).after(previous);
        self.desired.configure_archive();
        self.desired.reject_other_registry_topic(self.inventory.settings.registry.as_ref());
        if let Some(platform) = &self.platform {
            self.desired.note_absent_registry(&platform.running.registry);
            self.desired.use_registry_at(platform.env.registry);
        }
        self.failures.clear();
        for note in &self.desired.notes {
            self.display.note(note);
        }
        true
    }

    /// Persists the state needed by the next pass and the next run.
    fn persist(&mut self, plan: &Plan) -> Result<(), EngineError> {
        if let Some(platform) = &self.platform {
            self.inventory.settings.update(&self.data_dir, &self.desired, &platform.running)?;
        }
        if self.inventory.update(&self.desired, plan) {
            self.inventory.save(&self.data_dir)?;
        }
        Ok(())
    }

    /// Returns the number of stalled objects once all others have finished.
    async fn stalled_if_drained(&self, statuses: &BTreeMap<ObjectKey, Status>) -> Option<usize> {
        let stalled = statuses
            .values()
            .filter(|status| matches!(status.state, super::status::State::Stalled(_)))
            .count();
        let ready = statuses.values().filter(|status| status.is_ready()).count();
        if stalled + ready < statuses.len() {
            return None;
        }
        let platform = self.platform.as_ref()?;
        let is_drained = once::is_drained(platform, &self.desired, statuses).await;
        is_drained.then_some(stalled + self.desired.errors_without_object().count())
    }

    /// Executes `plan` and adds failures to its statuses. Returns whether an action succeeded or
    /// will be retried.
    pub(super) async fn execute_plan(&mut self, plan: &mut Plan) -> Result<bool, EngineError> {
        let actions = std::mem::take(&mut plan.actions);
        let (due, deferred) = self.failures.due(actions, Instant::now());
        let mut planned: BTreeSet<ObjectKey> = deferred.into_iter().map(|(key, _)| key).collect();
        let is_starting = due.iter().any(|(_, action)| action.precedes_connectors());
        let mut is_pending = false;
        for (key, action) in due {
            tracing::info!(object = %key, "{action}");
            let errors = self.execute_action(&key, &action).await?;
            // After a restart, whether it worked or not, the next pass makes the other changes.
            is_pending |= errors.is_empty() || action.is_restart();
            if errors.is_empty() {
                self.failures.remove(&key);
                self.requeue_now = true;
                if action.is_removal() {
                    self.display.report_removal(&key);
                }
                if action.applies_config() {
                    plan.applied.insert(key);
                }
                continue;
            }
            for (key, error) in errors {
                self.failures.add(key, &action, error, Instant::now());
            }
            planned.insert(key);
        }
        // The next pass configures them first.
        if !is_starting
            && let Some(platform) = &self.platform
            && let Some(worker) = platform.connect.native()
        {
            worker.run_connectors();
        }
        Ok(is_pending | self.failures.add_to_statuses(&planned, &self.desired, &mut plan.statuses))
    }

    /// Executes one action and returns its failures.
    async fn execute_action(
        &mut self,
        key: &ObjectKey,
        action: &Action,
    ) -> Result<Vec<(ObjectKey, ApplyError)>, EngineError> {
        if let Action::Restart { broker, connect } = action {
            return self.restart(broker, connect).await;
        }
        let Some(platform) = &mut self.platform else { return Ok(Vec::new()) };
        let failure = apply(platform, action).await.err();
        Ok(failure.into_iter().map(|error| (key.clone(), error)).collect())
    }

    /// Restarts with new settings. The broker or worker rolls back if they fail.
    async fn restart(
        &mut self,
        broker: &Config,
        connect: &Config,
    ) -> Result<Vec<(ObjectKey, ApplyError)>, EngineError> {
        // A failed download must not stop anything, unless the brokers need the restart too.
        #[cfg(feature = "java")]
        if let Some(platform) = self.platform.as_mut().filter(|it| it.running.broker == *broker)
            && let Err(error) = super::java_worker::download_plugins(&platform.env, connect).await
        {
            platform.running.connect_rejected = Some(connect.clone());
            let error = PlatformError::Connect(error);
            return Ok(vec![self.reject_settings((error.component(), error))]);
        }
        let Some(platform) = self.platform.take() else { return Ok(Vec::new()) };
        let previous = platform.running.clone();
        let apps = platform.apps.values().map(|it| (it.app.clone(), it.query_port())).collect();
        let env = platform.stop().await;
        let broker = Candidates::new(broker.clone(), Some(previous.broker));
        let connect = Candidates::new(connect.clone(), Some(previous.connect));
        let (platform, fallbacks) = start::start(env, broker, connect).await?;
        self.platform = Some(platform);
        self.restore(previous.registry, apps).await;
        Ok(fallbacks.into_iter().map(|fallback| self.reject_settings(fallback)).collect())
    }

    /// Starts the registry and the apps as they ran before a restart. No plan would start one whose
    /// object is invalid or briefly missing, or whose edit is rejected.
    async fn restore(&mut self, registry: RegistryState, apps: Vec<(DesiredApp, Option<u16>)>) {
        let Some(platform) = &mut self.platform else { return };
        if let RegistryState::Running { name, config, .. } = registry
            && let Err(error) = platform.start_registry(&name, &config).await
        {
            self.display.note(&error.to_string());
        }
        for (app, query_port) in apps {
            // Another server may have taken the registry's port.
            if platform.registry.is_none()
                && self.desired.registry_apps.contains(&app.declared.name)
            {
                continue;
            }
            if let Err(error) = platform.start_app(&app, query_port).await {
                let key = ObjectKey::new(Kind::StreamsApp, &app.declared.name);
                self.display.note(&format!("{key} failed to start again: {error}"));
            }
        }
    }

    /// Attributes a settings error to the object that specified them.
    fn reject_settings(&self, (component, error): Fallback) -> (ObjectKey, ApplyError) {
        let declared = self.desired.config(component);
        let key = declared.and_then(|(_, config)| start::mentioned_key(&error.to_string(), config));
        let key = key.map(str::to_owned);
        let message = format!("{error}; running resources are unchanged");
        (self.desired.object_of(component), ApplyError { message, is_transient: false, key })
    }
}

/// Waits for a broker or the Connect worker to fail.
async fn platform_failure(platform: Option<&Platform>) -> EngineError {
    let Some(platform) = platform else { return std::future::pending().await };
    tokio::select! {
        reason = platform.brokers.wait_for_failure() => EngineError::Broker(reason),
        reason = platform.connect.wait_for_failure() => EngineError::Connect(reason),
    }
}
