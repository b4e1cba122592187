//! One start of a worker's connectors: it reads the worker's topics, and hands what they say to an executor.

use std::collections::HashMap;
use std::sync::Arc;

use client::{Client, Producer};
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use tokio::sync::mpsc;

use crate::herder::config_record::ConfigRecord;
use crate::herder::executor::{Executor, MAX_WAITING_EVENTS, Message, Shared};
use crate::herder::machine::{Event, Machine};
use crate::herder::service::{Phase, Started};
use crate::herder::status_record::StatusRecord;
use crate::kafka::topic_log::Reader;
use crate::kafka::{LogRecord, OffsetStore, StoreError, TopicLog, TopicSpec};
use crate::life::{Duty, Life, Running};
use crate::loggers::cluster::Follower;
use crate::membership::{Membership, Place};
use crate::metrics::Skipped;

/// Why a worker does not run connectors yet.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StartupError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the worker has left its group")]
    LeftGroup,
}

impl Life {
    /// Reads the three topics and starts the executor; none when another worker is to run the connectors.
    pub(crate) async fn start_once(
        &self,
        client: &Client,
        producer: &Producer,
        membership: &Membership,
    ) -> Result<Option<Running>, StartupError> {
        let config = &self.config;
        let described = client.admin().describe_cluster().await.map_err(StoreError::from)?;
        let cluster_id = described.cluster_id;
        let spec = |name: &str, partitions| {
            TopicSpec::internal(name, partitions, config.replication_factor)
        };
        let offset_spec = spec(&config.offset_topic, config.offset_partitions);
        let skipped = Skipped::default();
        let (of_offsets, of_statuses, of_configs) = (
            skipped.of(&config.offset_topic),
            skipped.of(&config.status_topic),
            skipped.of(&config.config_topic),
        );
        let offsets =
            OffsetStore::start_counting(client, producer, &offset_spec, of_offsets).await?;
        let machine = Arc::new(Mutex::new(Machine::new(&self.worker_id)));
        let status_spec = spec(&config.status_topic, config.status_partitions);
        let reader = status_reader(Arc::clone(&machine), of_statuses);
        // Read once: this worker knows what it writes. Other workers' statuses come with a herder for several.
        drop(TopicLog::start(client, producer, &status_spec, reader).await?);
        let (events, mut messages) = mpsc::channel(MAX_WAITING_EVENTS);
        let config_spec = self.config_spec();
        let levels = Follower::default();
        let reader = config_reader(events.clone(), levels.clone(), of_configs);
        let mut reading = std::pin::pin!(TopicLog::start(client, producer, &config_spec, reader));
        let config_log = loop {
            tokio::select! {
                log = &mut reading => break log?,
                Some(Message::Event(event)) = messages.recv() => {
                    // Nothing is commanded before `Replayed`.
                    machine.lock().handle(event);
                }
            }
        };
        levels.begin();
        config_log.check_single_partition()?;
        // The last of what was read: known before anybody learns that the worker has started.
        while let Ok(Message::Event(event)) = messages.try_recv() {
            machine.lock().handle(event);
        }
        // Everything so far only read: it may be done while the group decides.
        let mut place = membership.place();
        let decided = place.wait_for(|place| *place != Place::Joining).await;
        if self.duty(&*decided.map_err(|_| StartupError::LeftGroup)?) != Duty::Run {
            return Ok(None);
        }
        let shared = Arc::new(Shared {
            client: client.clone(),
            producer: producer.clone(),
            plugins: config.plugins.clone(),
            settings: self.settings.clone(),
            files_dir: config.files_dir.clone(),
            offsets,
        });
        let progress = Arc::new(Mutex::new(HashMap::new()));
        let executor = Executor::new(
            Arc::clone(&shared),
            Arc::clone(&machine),
            self.changes.clone(),
            Arc::clone(&progress),
            events.clone(),
            config_log.clone(),
            &config.status_topic,
        );
        let executor = tokio::spawn(executor.run(messages));
        self.run_when_allowed(events.clone());
        let started = Started {
            shared,
            machine,
            progress,
            events: events.clone(),
            config_log,
            writing: tokio::sync::Mutex::new(()),
            skipped,
            cluster_id: cluster_id.unwrap_or_default(),
        };
        self.phase.send_replace(Phase::Started(Arc::new(started)));
        Ok(Some((events, executor)))
    }

    fn config_spec(&self) -> TopicSpec {
        TopicSpec::internal(&self.config.config_topic, 1, self.config.replication_factor)
    }

    /// Takes on the log levels that are set for all workers, for as long as the log is held. For a worker that stands by.
    pub(crate) async fn follow_levels(
        &self,
        client: &Client,
        producer: &Producer,
    ) -> Result<TopicLog, StoreError> {
        let levels = Follower::default();
        let follower = levels.clone();
        let reader: Reader = Box::new(move |record: LogRecord| {
            follower.take(&record);
            Box::pin(std::future::ready(()))
        });
        let log = TopicLog::start(client, producer, &self.config_spec(), reader).await?;
        levels.begin();
        Ok(log)
    }

    /// Lets the executor run connectors as soon as they may.
    fn run_when_allowed(&self, events: mpsc::Sender<Message>) {
        let may_run = self.may_run.clone();
        tokio::spawn(async move {
            tokio::select! {
                () = may_run.cancelled() => {
                    // The executor may have ended meanwhile.
                    let _ = events.send(Message::Event(Event::Replayed)).await;
                }
                () = events.closed() => {}
            }
        });
    }
}

/// Takes in what the status topic holds.
fn status_reader(machine: Arc<Mutex<Machine>>, skipped: Counter) -> Reader {
    Box::new(move |record: LogRecord| {
        let key = record.key.as_deref().and_then(|key| std::str::from_utf8(key).ok());
        match key.and_then(|key| StatusRecord::parse(key, record.value.as_deref())) {
            // Nothing is to be done about a status.
            Some(status) => drop(machine.lock().handle(Event::Status(status))),
            None => {
                skipped.inc();
                tracing::warn!(
                    ?key,
                    "passing over a record of the status topic that is not in Kafka's format"
                );
            }
        }
        Box::pin(std::future::ready(()))
    })
}

/// Sends on what the config topic holds, in order; a record that is not in Kafka's format is passed over.
fn config_reader(events: mpsc::Sender<Message>, levels: Follower, skipped: Counter) -> Reader {
    Box::new(move |record: LogRecord| {
        let key = record.key.as_deref().and_then(|key| std::str::from_utf8(key).ok());
        let parsed = key.map(|key| ConfigRecord::parse(key, record.value.as_deref()));
        let config = match parsed {
            _ if levels.take(&record) => None,
            Some(Ok(config)) => config,
            Some(Err(error)) => {
                skipped.inc();
                tracing::warn!(%error, "passing over a record");
                None
            }
            None => {
                skipped.inc();
                tracing::warn!("passing over a record of the config topic: its key is no text");
                None
            }
        };
        let events = events.clone();
        Box::pin(async move {
            if let Some(config) = config {
                // Nobody listens any more only when the worker is gone.
                let _ = events.send(Message::Event(Event::Config(config))).await;
            }
        })
    })
}
