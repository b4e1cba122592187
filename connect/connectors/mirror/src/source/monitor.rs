//! Follows the source's topics, and asks the worker for new tasks when the plan changes.

use std::sync::{Arc, mpsc};
use std::time::Duration;

use connect_api::{ConnectError, ConnectorContext};
use parking_lot::Mutex;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::assignment::Plan;
use super::discovery::TopicDiscovery;
use super::settings::Settings;
use crate::RETRY_WAIT;
use crate::blocking::runtime;
use crate::error::ClusterError;

/// Maximum wait for the first plan. Target topics created before a timeout remain, so the next
/// start has less to do.
const START_TIMEOUT: Duration = Duration::from_secs(120);
/// Maximum delay before skipped topics are retried.
const SKIPPED_TOPIC_RETRY: Duration = Duration::from_secs(10);

/// Runs topic discovery on a dedicated thread, because connectors are called outside a runtime.
/// Dropping the monitor stops the thread.
#[derive(Debug)]
pub(super) struct Monitor {
    plan: Arc<Mutex<Option<Plan>>>,
    _running: DropGuard,
}

impl Monitor {
    /// Starts discovery and waits for the first plan. Fails if there is none, so that running tasks
    /// are not replaced by a task without partitions. The worker then retries.
    pub(super) fn start(
        settings: Settings,
        context: ConnectorContext,
    ) -> Result<Monitor, ConnectError> {
        let discovery = TopicDiscovery::new(settings, &context)?;
        let (stop, (first_result_sender, first_result)) =
            (CancellationToken::new(), mpsc::sync_channel(1));
        let monitor = Monitor { plan: Arc::default(), _running: stop.clone().drop_guard() };
        let discovery_loop =
            run_discovery(discovery, context, Arc::clone(&monitor.plan), first_result_sender);
        let run = move || match runtime() {
            Ok(runtime) => drop(runtime.block_on(stop.run_until_cancelled(discovery_loop))),
            Err(error) => tracing::error!(%error, "cannot follow the source's topics"),
        };
        std::thread::Builder::new()
            .name("mirror-topics".to_owned())
            .spawn(run)
            .map_err(ClusterError::from)?;
        let timed_out = |_| Err(ClusterError::Timeout("prepare the copies of topics".to_owned()));
        first_result.recv_timeout(START_TIMEOUT).unwrap_or_else(timed_out)?;
        Ok(monitor)
    }

    pub(super) fn plan(&self) -> Plan {
        self.plan.lock().clone().unwrap_or_default()
    }
}

async fn run_discovery(
    mut discovery: TopicDiscovery,
    context: ConnectorContext,
    current_plan: Arc<Mutex<Option<Plan>>>,
    first_result_sender: mpsc::SyncSender<Result<(), ClusterError>>,
) {
    loop {
        let mut wait = discovery.interval();
        let result = discovery.plan().await.map(|plan| {
            if !plan.notes.is_empty() {
                wait = wait.min(SKIPPED_TOPIC_RETRY);
            }
            let previous = current_plan.lock().replace(plan.clone());
            if previous.as_ref() != Some(&plan) {
                plan.notes.iter().for_each(|note| tracing::warn!(connector = %context.name, note));
                if previous.is_some() {
                    context.request_tasks();
                }
            }
        });
        if let Err(error) = &result {
            tracing::warn!(connector = %context.name, %error, "trying again");
            wait = wait.min(RETRY_WAIT);
        }
        // Only the first result is waited for.
        first_result_sender.try_send(result).ok();
        tokio::time::sleep(wait).await;
    }
}
