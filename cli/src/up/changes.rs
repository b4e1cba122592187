//! Executes a plan and records failed actions for retry.

use std::collections::BTreeSet;
use std::time::Instant;

use super::action::Action;
use super::apply::{ApplyError, apply};
use super::engine::{Engine, EngineError};
use super::object::ObjectKey;
use super::plan::Plan;
use super::reconcile::schema_registry::RegistryState;
use super::settings::Config;
use super::start::{self, Choice, NotTaken};

impl Engine {
    /// Executes `plan` and adds failures to its statuses. Returns whether an action succeeded or
    /// will be retried.
    pub(super) async fn act(&mut self, plan: &mut Plan) -> Result<bool, EngineError> {
        let actions = std::mem::take(&mut plan.actions);
        let (due, later) = self.failures.due(actions, Instant::now());
        let mut planned: BTreeSet<ObjectKey> = later.into_iter().map(|(key, _)| key).collect();
        let is_starting = due.iter().any(|(_, action)| action.precedes_connectors());
        let mut waiting = false;
        for (key, action) in due {
            tracing::info!(object = %key, "{action}");
            let failed = self.carry_out(&key, &action).await?;
            // After a restart, whether it worked or not, the next pass makes the other changes.
            waiting |= failed.is_empty() || action.is_restart();
            if failed.is_empty() {
                self.failures.remove(&key);
                self.hurry = true;
                if action.is_removal() {
                    self.display.report_removal(&key);
                }
                if action.configures() {
                    plan.applied.insert(key);
                }
                continue;
            }
            for (key, error) in failed {
                self.failures.add(key, &action, error, Instant::now());
            }
            planned.insert(key);
        }
        // The next pass configures them first.
        if let Some(platform) = self.platform.as_ref().filter(|_| !is_starting) {
            platform.connect.run_connectors();
        }
        Ok(waiting | self.failures.show(&planned, &self.desired, &mut plan.statuses))
    }

    /// Executes one action and returns its failures.
    async fn carry_out(
        &mut self,
        key: &ObjectKey,
        action: &Action,
    ) -> Result<Vec<(ObjectKey, ApplyError)>, EngineError> {
        if let Action::Restart { broker, connect } = action {
            return self.restart(broker, connect).await;
        }
        let Some(platform) = &mut self.platform else { return Ok(Vec::new()) };
        let failed = apply(platform, action).await.err();
        Ok(failed.into_iter().map(|error| (key.clone(), error)).collect())
    }

    /// Restarts with new settings. The broker or worker rolls back if they fail.
    async fn restart(
        &mut self,
        broker: &Config,
        connect: &Config,
    ) -> Result<Vec<(ObjectKey, ApplyError)>, EngineError> {
        let Some(platform) = self.platform.take() else { return Ok(Vec::new()) };
        let before = platform.running.clone();
        let site = platform.stop().await;
        let broker = Choice::new(broker.clone(), Some(before.broker));
        let connect = Choice::new(connect.clone(), Some(before.connect));
        let (platform, not_taken) = start::start(site, broker, connect).await?;
        self.platform = Some(platform);
        self.start_registry_again(before.registry).await;
        Ok(not_taken.into_iter().map(|failed| self.reject_settings(failed)).collect())
    }

    /// Restores the registry after a restart if its object is invalid or briefly missing, because
    /// no plan would start it.
    async fn start_registry_again(&mut self, before: RegistryState) {
        if let (RegistryState::Running { name, config, .. }, None, Some(platform)) =
            (before, &self.desired.registry, &mut self.platform)
            && let Err(error) = platform.start_registry(&name, &config).await
        {
            self.display.note(&error.to_string());
        }
    }

    /// Attributes a settings error to the object that specified them.
    fn reject_settings(&self, (part, error): NotTaken) -> (ObjectKey, ApplyError) {
        let described = self.desired.config(part);
        let key = described.and_then(|(_, config)| start::named_in(&error.to_string(), config));
        let key = key.map(str::to_owned);
        let message = format!("{error}; running resources are unchanged");
        (self.desired.object_of(part), ApplyError { message, transient: false, key })
    }
}
