//! Starts a connector, generates its task configs and stops it. Its methods may block, so they run
//! on separate threads.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use tokio::sync::{Notify, mpsc};
use tokio_util::sync::CancellationToken;

use super::config_record::ConfigRecord;
use super::executor::{Message, Shared};
use super::machine::{Epoch, Event};
use crate::api::config::Config;
use crate::api::{ConnectError, ConnectorContext, TaskRequest};
use crate::definitions::connector::{CONNECTOR_CLASS, TASKS_MAX};
use crate::plugins::{AnyConnector, Plugins};
use crate::providers::Resolved;
pub use crate::tasks::failure::panic_message;
use crate::tasks::failure::{grace_period_elapsed, restart_later, trace};

/// The key under which Kafka keeps the task's class in its configuration.
const TASK_CLASS: &str = "task.class";

/// A running connector, for the executor.
#[derive(Debug)]
pub struct ConnectorHandle {
    pub epoch: Epoch,
    pub stop: CancellationToken,
    /// Asks the connector to regenerate its task configs.
    pub split: Arc<Notify>,
}

/// Starts a connector, which reports its state through events.
pub fn run_connector(
    shared: Arc<Shared>,
    events: mpsc::Sender<Message>,
    name: &str,
    epoch: Epoch,
    config: Arc<Config>,
) -> ConnectorHandle {
    let stop = CancellationToken::new();
    let split = Arc::new(Notify::new());
    let handle = ConnectorHandle { epoch, stop: stop.clone(), split: Arc::clone(&split) };
    let run = Run { shared, events, name: name.to_owned(), epoch, config, stop, split };
    tokio::spawn(async move {
        let name = run.name.clone();
        let graceful_timeout = run.shared.settings.graceful_timeout;
        let outcome = tokio::select! {
            outcome = run.run_lifecycle() => outcome,
            () = grace_period_elapsed(&run.stop, graceful_timeout) => {
                tracing::warn!(connector = name, "the connector did not stop in time and was abandoned");
                Ok(())
            }
        };
        let event = match outcome {
            Ok(()) => Event::ConnectorStopped { name, epoch },
            Err(error) => {
                if error.is_retriable() {
                    let name = name.clone();
                    let restart_record =
                        ConfigRecord::Restart { name, include_tasks: false, only_failed: true };
                    let events = run.events.clone();
                    let restart = async move {
                        // The worker may be gone.
                        let _ = events.send(Message::Event(Event::Config(restart_record))).await;
                    };
                    restart_later(restart, CancellationToken::new());
                }
                Event::ConnectorFailed { name, epoch, trace: trace(&error) }
            }
        };
        run.report(event).await;
    });
    handle
}

struct Run {
    shared: Arc<Shared>,
    events: mpsc::Sender<Message>,
    name: String,
    epoch: Epoch,
    /// The stored configuration, with unresolved references.
    config: Arc<Config>,
    stop: CancellationToken,
    split: Arc<Notify>,
}

/// Coalesces reconfiguration requests that arrive while task configs are being generated.
#[derive(Debug)]
struct ReconfigureState(Arc<Notify>);

impl TaskRequest for ReconfigureState {
    fn request(&self) {
        self.0.notify_one();
    }
}

impl Run {
    async fn report(&self, event: Event) {
        // Sending fails only after the worker has shut down.
        let _ = self.events.send(Message::Event(event)).await;
    }

    async fn run_lifecycle(&self) -> Result<(), ConnectError> {
        let providers = self.shared.settings.providers();
        for problem in providers.missing(&self.config, None) {
            tracing::warn!(
                connector = self.name,
                key = problem.key,
                "the value names no config provider of this worker, and is used as it is written"
            );
        }
        let resolved = Arc::new(providers.resolve_async(&self.config).await?);
        self.run_connector(&resolved).await.map_err(|error| resolved.redactor.redact_error(error))
    }

    async fn run_connector(&self, resolved: &Arc<Resolved>) -> Result<(), ConnectError> {
        let name = &self.name;
        let epoch = self.epoch;
        let connector = create_connector(&self.shared.plugins, &resolved.config)?;
        let context = ConnectorContext::new(name, &self.shared.files_dir)
            .with_reserved_topics(self.shared.settings.tasks.reserved.unwritable_topics())
            .with_host_policy(self.shared.settings.tasks.host_policy.clone())
            .with_task_request(Arc::new(ReconfigureState(Arc::clone(&self.split))));
        let resolved_config = Arc::clone(resolved);
        let start = move |connector: &mut AnyConnector| {
            connector.connector_mut().start(context, &resolved_config.config)
        };
        let (mut connector, ()) = call_blocking(connector, start).await?;
        self.report(Event::ConnectorRunning { name: name.clone(), epoch }).await;
        let outcome = loop {
            let resolved_config = Arc::clone(resolved);
            let stored = Arc::clone(&self.config);
            let split = move |connector: &mut AnyConnector| {
                Ok(task_configs(connector, &resolved_config, &stored))
            };
            let configs;
            (connector, configs) = call_blocking(connector, split).await?;
            let configs = match configs {
                Ok(configs) => configs,
                Err(error) => break Err(error),
            };
            self.report(Event::TaskConfigs { name: name.clone(), epoch, configs }).await;
            tokio::select! {
                biased;
                () = self.stop.cancelled() => break Ok(()),
                () = self.split.notified() => {}
            }
        };
        let stop = move || {
            connector.connector_mut().stop();
            Ok(())
        };
        outcome.and(catch_panic(stop, drop).await)
    }
}

fn create_connector(plugins: &Plugins, config: &Config) -> Result<AnyConnector, ConnectError> {
    let class = config.get(CONNECTOR_CLASS).map_or_default(String::as_str);
    match plugins.connector(class) {
        Some((_, connector)) => Ok(connector),
        None => Err(ConnectError::Fatal(
            plugins
                .install_hint(class)
                .unwrap_or_else(|| format!("this worker has no connector of the class {class:?}")),
        )),
    }
}

/// Returns task configs in stored form, with the references from `stored`.
fn task_configs(
    connector: &mut AnyConnector,
    resolved: &Resolved,
    stored: &Config,
) -> Result<Vec<Config>, ConnectError> {
    let config = &resolved.config;
    let max = config.get(TASKS_MAX).and_then(|max| max.trim().parse().ok()).unwrap_or(1);
    let mut configs = connector.connector().task_configs(config, max)?;
    if configs.len() > max as usize {
        return Err(ConnectError::fatal(format!(
            "the connector made {} tasks, more than tasks.max = {max}",
            configs.len()
        )));
    }
    for task in &mut configs {
        *task = resolved.unresolve(stored, std::mem::take(task))?;
        task.insert(TASK_CLASS.to_owned(), connector.connector().task_class().to_owned());
    }
    Ok(configs)
}

/// Runs a connector method on a blocking thread. Stops the connector afterwards if the caller was
/// cancelled.
async fn call_blocking<T: Send + 'static>(
    mut connector: AnyConnector,
    call: impl FnOnce(&mut AnyConnector) -> Result<T, ConnectError> + Send + 'static,
) -> Result<(AnyConnector, T), ConnectError> {
    let work = move || call(&mut connector).map(|value| (connector, value));
    catch_panic(work, |(mut connector, _): (AnyConnector, T)| connector.connector_mut().stop())
        .await
}

/// Like [`crate::detached::run`], but turns a panic into a connector error.
async fn catch_panic<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ConnectError> + Send + 'static,
    on_abandoned: impl FnOnce(T) + Send + 'static,
) -> Result<T, ConnectError> {
    let work = move || {
        std::panic::catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
            let message = panic_message(panic.as_ref());
            Err(ConnectError::fatal(format!("the connector panicked: {message}")))
        })
    };
    let on_abandoned = |result: Result<T, ConnectError>| result.map_or((), on_abandoned);
    let result = crate::detached::run(work, on_abandoned).await;
    result.unwrap_or_else(|| Err(ConnectError::retriable("the worker cannot start a thread")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connector() -> AnyConnector {
        Plugins::builtin().connector("FileStreamSource").unwrap().1
    }

    #[tokio::test]
    async fn converts_panic_to_connector_error() {
        let error = call_blocking(connector(), |_| -> Result<(), ConnectError> { panic!("oh no") });
        let error = error.await.unwrap_err().to_string();
        assert_eq!(error, "the connector panicked: oh no");
    }

    #[test]
    fn task_configs_include_task_class() {
        let config = Config::from([("file".to_owned(), "a".to_owned())]);
        let resolved = Resolved { config: config.clone(), redactor: Default::default() };
        let configs = task_configs(&mut connector(), &resolved, &config).unwrap();
        assert_eq!(configs.len(), 1);
        assert_eq!(configs[0][TASK_CLASS], "org.apache.kafka.connect.file.FileStreamSourceTask");
        assert_eq!(configs[0]["file"], "a");
    }
}
