//! Starts and supervises a task, and reports its outcome.

mod setup;
mod stored;

use std::panic::AssertUnwindSafe;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio_util::sync::CancellationToken;

use self::setup::Setup;
use super::event::{Epoch, TaskEvent, TaskListener, TaskSpec};
use super::failure::{grace_period_elapsed, panic_message, restart_later, trace, wait};
use super::keys::full_def;
use super::owner::TaskOwner;
use super::problem_writer::ProblemWriter;
use super::progress::Progress;
use super::reporting::Reporter;
use super::shared::Shared;
use super::stall::{self, Step};
use super::supervision::Supervision;
use crate::api::ConnectError;
use crate::definitions::connector::{CONNECTOR_CLASS, OFFSETS_TOPIC};
use crate::plugins::AnyConnector;
use crate::providers::Redactor;
use connect_group::TaskId;

/// How long a disowned task waits to be stopped, to avoid an immediate restart.
const LOST_OWNERSHIP_DELAY: Duration = Duration::from_secs(1);

/// Start parameters of a task.
#[derive(Debug)]
pub struct TaskLaunch {
    pub id: TaskId,
    pub epoch: Epoch,
    pub spec: TaskSpec,
    pub paused: watch::Receiver<bool>,
    pub stop: CancellationToken,
    pub progress: Arc<Progress>,
    pub events: Arc<dyn TaskListener>,
}

/// Runs a task until it ends or loses ownership. Failures, panics and hangs do not affect the
/// worker.
pub async fn supervise_for(owner: Arc<dyn TaskOwner>, shared: Arc<Shared>, start: TaskLaunch) {
    let id = start.id.clone();
    let epoch = start.epoch;
    let stop = start.stop.clone();
    let events = start.events.clone();
    let progress = Arc::clone(&start.progress);
    let result = run_monitored(owner, shared, start).await;
    progress.set_gauges(Vec::new());
    let mut restart = None;
    let event = match result {
        Ok(Ok(())) => TaskEvent::Stopped { id, epoch },
        Ok(Err(error)) if stop.is_cancelled() => {
            tracing::warn!(task = %id, %error, "the task failed while it was stopping");
            TaskEvent::Stopped { id, epoch }
        }
        Ok(Err(error)) => {
            tracing::error!(task = %id, %error, "the task failed");
            restart = error.is_retriable().then(|| TaskEvent::RestartDue { id: id.clone() });
            TaskEvent::Failed { id, epoch, trace: trace(&error) }
        }
        Err(error) if error.is_cancelled() => TaskEvent::Stopped { id, epoch },
        Err(_) => TaskEvent::Failed { id, epoch, trace: "the task panicked".to_owned() },
    };
    events.report(event).await;
    // The executor keeps `stop` until it is cancelled, to abort the restart if the task starts
    // earlier.
    match restart {
        Some(restart) => restart_later(async move { events.report(restart).await }, stop),
        None => stop.cancel(),
    }
}

/// Spawns the task, so that it can be aborted and stalls are detected even if a plugin blocks its
/// thread.
async fn run_monitored(
    owner: Arc<dyn TaskOwner>,
    shared: Arc<Shared>,
    start: TaskLaunch,
) -> Result<Result<(), ConnectError>, JoinError> {
    let settings = &shared.settings;
    let stop = start.stop.clone();
    let progress = Arc::clone(&start.progress);
    let reporter =
        Reporter::new(start.id.clone(), start.epoch, start.events.clone(), settings.topic_tracking);
    let supervision =
        Supervision::new(owner, Arc::clone(&progress), Arc::clone(&settings.tasks.budget));
    progress.begin(Step::Start);
    let problems = ProblemWriter::new(start.id.clone(), shared.offsets.clone());
    let redactor = Arc::clone(&problems.redactor);
    // The nested futures would exceed the compiler's recursion limit.
    let running: BoxFuture<'_, _> = Box::pin(run_resolved(
        Arc::clone(&shared),
        start,
        reporter.clone(),
        supervision.clone(),
        redactor,
    ));
    let running = Arc::clone(&progress.records).scope(Arc::clone(&problems).scope(running));
    let stopped = stop.clone();
    let mut task = tokio::spawn(async move {
        let outcome = supervision.while_owned(running).await;
        if outcome.is_none() {
            wait(&stopped, LOST_OWNERSHIP_DELAY).await;
        }
        outcome.unwrap_or(Ok(()))
    });
    let result = tokio::select! {
        result = &mut task => result,
        never = problems.watch() => never,
        never = stall::watch(&progress, &reporter, settings.tasks.stall_timeout) => never,
        never = progress.records.watch(&reporter) => never,
        () = grace_period_elapsed(&stop, settings.graceful_timeout) => {
            tracing::warn!(task = %reporter.id, "the task did not stop in time and was aborted");
            task.abort();
            task.await
        }
    };
    problems.save().await;
    result
}

/// Runs a task with resolved references, and redacts their values from its error.
async fn run_resolved(
    shared: Arc<Shared>,
    start: TaskLaunch,
    reporter: Reporter,
    supervision: Supervision,
    problem_redactor: Arc<OnceLock<Redactor>>,
) -> Result<(), ConnectError> {
    let providers = shared.settings.providers();
    let mut connector = providers.resolve_async(&start.spec.connector).await?;
    if let Some(topic) = start.spec.connector.get(OFFSETS_TOPIC) {
        // Keep secrets out of topic names.
        connector.config.insert(OFFSETS_TOPIC.to_owned(), topic.clone());
    }
    let task = providers.resolve_async(&start.spec.task).await?;
    let redactor = problem_redactor.get_or_init(|| connector.redactor.merge(&task.redactor));
    let spec = TaskSpec { connector: Arc::new(connector.config), task: Arc::new(task.config) };
    let running =
        redactor.clone().scope(run(&shared, TaskLaunch { spec, ..start }, reporter, supervision));
    let outcome = AssertUnwindSafe(running).catch_unwind().await.unwrap_or_else(|panic| {
        Err(ConnectError::fatal(format!("the task panicked: {}", panic_message(panic.as_ref()))))
    });
    outcome.map_err(|error| redactor.redact_error(error))
}

async fn run(
    shared: &Shared,
    mut start: TaskLaunch,
    reporter: Reporter,
    supervision: Supervision,
) -> Result<(), ConnectError> {
    let config = &start.spec.connector;
    let class = config.get(CONNECTOR_CLASS).map_or_default(String::as_str);
    let Some((_, connector)) = shared.plugins.connector(class) else {
        return Err(ConnectError::fatal(format!(
            "this worker has no connector of class {class:?}"
        )));
    };
    let mut config = stored::usable_config(&shared.settings, &start.id, connector.kind(), config);
    super::converters::add_defaults(&connector.connector().config_def(), &mut config);
    let (parsed, problems) = full_def(connector.kind(), connector.connector()).parse(&config);
    start.spec.connector = Arc::new(config);
    if let Some(problem) = problems.into_iter().next() {
        return Err(ConnectError::fatal(problem.message));
    }
    let setup = Setup { shared, start, parsed, reporter, supervision };
    match connector {
        AnyConnector::Source(source) => setup.run_source(source.as_ref()).await,
        AnyConnector::Sink(sink) => setup.run_sink(sink.as_ref()).await,
    }
}
