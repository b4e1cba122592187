//! Requests that change connectors: their configurations and target states, restarts, and the topics that are noted.

use std::time::Duration;

use tokio::sync::oneshot;

use super::config_record::ConfigRecord;
use super::config_state::ConnectorEntry;
use super::error::HerderError;
use super::executor::Message;
use super::files::files;
use super::info::ConnectorInfo;
use super::machine::Event;
use super::names::{TargetState, TaskId};
use super::service::{Herder, Started};
use super::validate::def_of;
use crate::config::connector::NAME;
use crate::config::{Config, ConfigProblem, secret};

/// How long a request may wait for the config topic, as Kafka's.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(90);

/// What writing a configuration did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Put {
    /// There was no connector of that name before.
    pub created: bool,
    /// Something was written: a configuration that is the same as before is not.
    pub changed: bool,
    pub info: ConnectorInfo,
}

/// Whether a connector may be there already.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PutMode {
    /// It must not: `POST /connectors`.
    Create,
    /// It may: `PUT /connectors/{name}/config`.
    CreateOrUpdate,
}

impl Herder {
    /// Forgets the topics that a connector has used.
    ///
    /// # Errors
    /// When there is no such connector, or the worker does not allow it.
    pub async fn reset_topics(&self, name: &str) -> Result<(), HerderError> {
        if !self.settings.topic_tracking {
            return Err(HerderError::Forbidden("Topic tracking is disabled.".to_owned()));
        }
        if !self.settings.topic_reset {
            return Err(HerderError::Forbidden("Topic tracking reset is disabled.".to_owned()));
        }
        self.entry(name)?;
        self.send(Event::TopicsReset { name: name.to_owned() }).await
    }

    /// Writes a connector's configuration and returns when this worker acts on it; it need not run yet.
    ///
    /// # Errors
    /// When the configuration does not work, the connector exists and must not, or it cannot be written.
    pub async fn put_config(
        &self,
        name: &str,
        config: Config,
        mode: PutMode,
        initial: Option<TargetState>,
    ) -> Result<Put, HerderError> {
        let started = self.started()?;
        self.ask_system(&started, name, config.clone(), mode).await?;
        let _one_at_a_time = started.writing.lock().await;
        self.put_alone(&started, name, config, mode, initial).await
    }

    /// Checks a new or changed configuration against its system. That may take long, so it comes before the lock on writing.
    async fn ask_system(
        &self,
        started: &Started,
        name: &str,
        config: Config,
        mode: PutMode,
    ) -> Result<(), HerderError> {
        let (config, old) = self.checked(started, name, config, mode).await?;
        if old.is_some_and(|old| *old.config == config) {
            Ok(())
        } else {
            self.check_live(config).await
        }
    }

    /// As [`Herder::put_config`], for a caller that holds the lock on writing.
    async fn put_alone(
        &self,
        started: &Started,
        name: &str,
        config: Config,
        mode: PutMode,
        initial: Option<TargetState>,
    ) -> Result<Put, HerderError> {
        let (config, old) = self.checked(started, name, config, mode).await?;
        let changed = old.as_ref().is_none_or(|old| *old.config != config);
        if changed {
            for key in self.unknown_keys(&config) {
                tracing::warn!(connector = name, key, "nothing reads this configuration key");
            }
            let mut records = Vec::new();
            if let (None, Some(state)) = (&old, initial) {
                let name = name.to_owned();
                records.push(ConfigRecord::TargetState { name, state: Some(state) });
            }
            let config = Some(config);
            records.push(ConfigRecord::Connector { name: name.to_owned(), config });
            started.write(&records).await?;
        }
        Ok(Put { created: old.is_none(), changed, info: self.info(name)? })
    }

    /// A configuration as it is to be stored, and the connector as it is.
    async fn checked(
        &self,
        started: &Started,
        name: &str,
        mut config: Config,
        mode: PutMode,
    ) -> Result<(Config, Option<ConnectorEntry>), HerderError> {
        let old = started.machine.lock().config().get(name).cloned();
        if old.is_some() && mode == PutMode::Create {
            return Err(HerderError::Conflict(format!("Connector {name} already exists")));
        }
        let named = config.entry(NAME.to_owned()).or_insert_with(|| name.to_owned());
        if named != name {
            return Err(HerderError::BadRequest(format!(
                "Connector name configuration ({named}) doesn't match connector name in the URL ({name})"
            )));
        }
        if let Some(old) = &old {
            let def = def_of(&self.plugins, &config);
            config = secret::restore(def.as_ref(), config, &old.config);
        }
        let (new, stored) = (config.clone(), old.as_ref().map(|old| old.config.clone()));
        let check = move |herder: &Herder| herder.problems(&new, stored.as_deref());
        let may_block = self.settings.providers().are_needed(&config);
        let problems = if may_block { self.apart(check).await? } else { check(self) };
        if !problems.is_empty() {
            return Err(HerderError::InvalidConfig(problems));
        }
        Ok((config, old))
    }

    /// The problems of a configuration. Files that the connector has already may be anywhere.
    fn problems(&self, config: &Config, old: Option<&Config>) -> Vec<ConfigProblem> {
        let files = |config| files(&self.plugins, config);
        if old.is_some_and(|old| files(old) == files(config)) {
            return Herder { files: None, ..self.clone() }.check(config);
        }
        self.check(config)
    }

    /// Changes some keys of a configuration; `None` removes a key.
    ///
    /// # Errors
    /// As [`Herder::put_config`], and when there is no such connector.
    pub async fn patch_config(
        &self,
        name: &str,
        patch: impl IntoIterator<Item = (String, Option<String>)>,
    ) -> Result<Put, HerderError> {
        let started = self.started()?;
        let patch: Vec<_> = patch.into_iter().collect();
        let patched = || -> Result<Config, HerderError> {
            let mut config = (*self.entry(name)?.config).clone();
            for (key, value) in patch.iter().cloned() {
                match value {
                    Some(value) => config.insert(key, value),
                    None => config.remove(&key),
                };
            }
            Ok(config)
        };
        self.ask_system(&started, name, patched()?, PutMode::CreateOrUpdate).await?;
        let _one_at_a_time = started.writing.lock().await;
        self.put_alone(&started, name, patched()?, PutMode::CreateOrUpdate, None).await
    }

    /// Removes a connector. Its offsets stay, as in Kafka.
    ///
    /// # Errors
    /// When there is no such connector, or it cannot be written.
    pub async fn delete(&self, name: &str) -> Result<(), HerderError> {
        let started = self.started()?;
        let _one_at_a_time = started.writing.lock().await;
        self.entry(name)?;
        let name = name.to_owned();
        let connector = ConfigRecord::Connector { name: name.clone(), config: None };
        let target = ConfigRecord::TargetState { name, state: None };
        started.write(&[connector, target]).await
    }

    /// Pauses, stops or starts a connector.
    ///
    /// # Errors
    /// When there is no such connector, or it cannot be written.
    pub async fn set_target(&self, name: &str, target: TargetState) -> Result<(), HerderError> {
        let started = self.started()?;
        let _one_at_a_time = started.writing.lock().await;
        if self.entry(name)?.target == target {
            return Ok(());
        }
        let mut records = Vec::new();
        if target == TargetState::Stopped {
            // As in Kafka: a stopped connector has no tasks; they are made anew when it is resumed.
            records.push(ConfigRecord::Commit { name: name.to_owned(), tasks: 0 });
        }
        records.push(ConfigRecord::TargetState { name: name.to_owned(), state: Some(target) });
        started.write(&records).await
    }

    /// # Errors
    /// As [`Herder::set_target`].
    pub async fn pause(&self, name: &str) -> Result<(), HerderError> {
        self.set_target(name, TargetState::Paused).await
    }

    /// # Errors
    /// As [`Herder::set_target`].
    pub async fn resume(&self, name: &str) -> Result<(), HerderError> {
        self.set_target(name, TargetState::Started).await
    }

    /// # Errors
    /// As [`Herder::set_target`].
    pub async fn stop(&self, name: &str) -> Result<(), HerderError> {
        self.set_target(name, TargetState::Stopped).await
    }

    /// Restarts a connector, and its tasks where that is asked for (KIP-745).
    ///
    /// # Errors
    /// When there is no such connector, or it cannot be written.
    pub async fn restart(
        &self,
        name: &str,
        include_tasks: bool,
        only_failed: bool,
    ) -> Result<(), HerderError> {
        self.entry(name)?;
        if !include_tasks && !only_failed {
            return self.send(Event::RestartConnector { name: name.to_owned() }).await;
        }
        let name = name.to_owned();
        let record = ConfigRecord::Restart { name, include_tasks, only_failed };
        self.started()?.write(&[record]).await
    }

    /// Restarts one task.
    ///
    /// # Errors
    /// When there is no such task.
    pub async fn restart_task(&self, id: &TaskId) -> Result<(), HerderError> {
        let entry = self.entry(&id.connector)?;
        let count = entry.applied.as_ref().map_or(0, |applied| applied.tasks.len());
        if usize::try_from(id.task).map_or(true, |task| task >= count) {
            return Err(HerderError::NotFound(format!("Unknown task: {id}")));
        }
        self.send(Event::RestartTask { id: id.clone() }).await
    }

    async fn send(&self, event: Event) -> Result<(), HerderError> {
        let started = self.started()?;
        let sent = started.events.send(Message::Event(event)).await;
        sent.map_err(|_| HerderError::Closed)?;
        started.wait_until_handled().await
    }
}

impl Started {
    /// Writes records to the config topic and returns when the machine has taken them in.
    async fn write(&self, records: &[ConfigRecord]) -> Result<(), HerderError> {
        self.write_encoded(records.iter().map(ConfigRecord::encode).collect()).await?;
        self.wait_until_handled().await
    }

    /// Writes keys and values to the config topic and returns when they are read back.
    pub(crate) async fn write_encoded(
        &self,
        records: Vec<(String, Option<String>)>,
    ) -> Result<(), HerderError> {
        // The producer itself waits for as long as the cluster is away.
        match tokio::time::timeout(REQUEST_TIMEOUT, self.config_log.write(records)).await {
            Ok(written) => Ok(written?),
            Err(_) => Err(HerderError::Timeout(
                "Request timed out: the config topic could not be written; the request may still take effect"
                    .to_owned(),
            )),
        }
    }

    /// Waits until everything that was sent to the executor before is handled.
    async fn wait_until_handled(&self) -> Result<(), HerderError> {
        let (done, handled) = oneshot::channel();
        let sent = self.events.send(Message::Barrier(done)).await;
        sent.map_err(|_| HerderError::Closed)?;
        handled.await.map_err(|_| HerderError::Closed)
    }
}
