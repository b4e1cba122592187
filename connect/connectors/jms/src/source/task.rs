//! A source task: it makes records of what its pump delivers, and starts another pump when the
//! connection is lost.

use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use connect_api::config::Config;
use connect_api::{ConnectError, SourceRecord, SourceTask, SourceTaskContext};
use futures_util::future::BoxFuture;

use super::ledger::Ledger;
use super::pump::Pump;
use super::record::Records;
use super::settings::Settings;
use crate::error::Failure;
use crate::keys::Names;

const POLL_WAIT: Duration = Duration::from_millis(100);
/// The wait before a connection doubles between these.
const BACKOFF: Backoff = Backoff::from_millis(100, 5_000);

pub(super) struct JmsSourceTask {
    names: &'static Names,
    running: Option<Running>,
}

struct Running {
    settings: Arc<Settings>,
    records: Records,
    pump: Pump,
    ledger: Ledger,
    /// The error that ended the last poll, handled by the next.
    failure: Option<Failure>,
    /// Why the last connection ended or could not be made.
    reason: Option<String>,
    backoff: Backoff,
}

impl JmsSourceTask {
    pub(super) fn new(names: &'static Names) -> JmsSourceTask {
        JmsSourceTask { names, running: None }
    }
}

impl Running {
    /// It waits only before it has taken anything.
    async fn poll(&mut self) -> Result<Vec<SourceRecord>, ConnectError> {
        let mut records = Vec::new();
        if self.failure.is_none() {
            let Ok(first) = tokio::time::timeout(POLL_WAIT, self.pump.deliveries.recv()).await
            else {
                return Ok(records);
            };
            // Messages from a closed connection are redelivered.
            let come_again = self.pump.deliveries.is_closed() && self.settings.redelivers();
            let ended =
                || Err(Failure::Passing("the connection to the JMS broker has ended".to_owned()));
            let mut next = Some(first.unwrap_or_else(ended));
            while let Some(delivery) = next {
                match delivery {
                    Ok(_) if come_again => {}
                    Ok(message) => records.push(self.records.of(message)?),
                    Err(failure) => self.failure = Some(failure),
                }
                let has_capacity = self.failure.is_none() && records.len() < self.settings.batch;
                next = has_capacity.then(|| self.pump.deliveries.try_recv().ok()).flatten();
            }
        }
        if records.is_empty() {
            return self.failure.take().map_or(Ok(records), |failure| Err(self.recover(failure)));
        }
        self.backoff.reset();
        self.ledger.polled(records.len());
        Ok(records)
    }

    fn recover(&mut self, failure: Failure) -> ConnectError {
        match failure {
            Failure::Message(why) => ConnectError::fatal(format!(
                "{why}; remove it from the JMS broker, and restart the task"
            )),
            Failure::Passing(why) => {
                self.ledger.connection_lost();
                self.pump = Pump::start(Arc::clone(&self.settings), self.backoff.next_delay());
                self.reason = Some(why.clone());
                ConnectError::retriable(why)
            }
        }
    }
}

impl SourceTask for JmsSourceTask {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let mut settings = Settings::new(self.names, config)?;
            settings.broker.load_stores(&context.connector)?;
            let subscription = &mut settings.subscription;
            if subscription.is_durable && !subscription.is_shared {
                subscription.client_id.get_or_insert_with(|| context.connector.name.to_string());
            }
            let settings = Arc::new(settings);
            self.running = Some(Running {
                records: Records::new(settings.topic.clone(), settings.broker.destination.clone()),
                pump: Pump::start(Arc::clone(&settings), Duration::ZERO),
                settings,
                ledger: Ledger::default(),
                failure: None,
                reason: None,
                backoff: BACKOFF,
            });
            Ok(())
        })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async {
            self.running
                .as_mut()
                .ok_or_else(|| ConnectError::fatal("the task is not running"))?
                .poll()
                .await
        })
    }

    fn wants_acknowledgements(&self) -> bool {
        true
    }

    fn acknowledged(&mut self, offsets: &[Option<i64>]) {
        if let Some(running) = &mut self.running {
            running.pump.acknowledge(running.ledger.acknowledged(offsets.len()));
        }
    }

    fn is_waiting_for_source(&self) -> bool {
        self.running.as_ref().is_some_and(|running| !running.pump.has_subscribed())
    }

    fn note(&self) -> Option<String> {
        let reason =
            self.running.as_ref()?.reason.as_ref().filter(|_| self.is_waiting_for_source())?;
        Some(format!("{reason}; trying again"))
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            if let Some(running) = self.running.take() {
                running.pump.close().await;
            }
        })
    }
}
