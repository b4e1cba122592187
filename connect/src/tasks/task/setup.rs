//! Setup shared by source and sink tasks.

use std::sync::Arc;

use client::{Client, Producer, ProducerConfig, TransactionConfig};

use super::TaskLaunch;
use crate::api::config::{Config, ConfigProblem, Parsed};
use crate::api::{
    ConnectError, ConnectorContext, SinkConnector, SourceConnector, SourceTaskContext,
};
use crate::definitions::connector::{
    DLQ_CONTEXT_HEADERS, DLQ_REPLICATION_FACTOR, DLQ_TOPIC, TOPICS,
};
use crate::kafka::{OffsetStore, StoreError, TopicSpec};
use crate::providers::Redactor;
use crate::tasks::conversion::{Classes, SinkConversion, SourceConversion};
use crate::tasks::converters::Converters;
use crate::tasks::dead_letters::DeadLetters;
use crate::tasks::exactly_once::{Boundary, checks};
use crate::tasks::fencing::transactional_id;
use crate::tasks::overrides::security::Role;
use crate::tasks::overrides::{self, policy};
use crate::tasks::reporting::Reporter;
use crate::tasks::shared::Shared;
use crate::tasks::sink_task::{SinkLoop, group_id};
use crate::tasks::source_task::pipeline::Pipeline;
use crate::tasks::source_task::polling::SourceLoop;
use crate::tasks::supervision::Supervision;
use crate::tasks::tolerance::{ErrorHandler, ErrorPolicy};
use crate::tasks::topic_creation::TopicCreation;
use crate::tasks::topic_history::EndOffsets;
use crate::tasks::topic_writer::SinkTopicWriter;
use crate::tasks::{source_offsets, subscription};
use crate::transforms::{Chain, Scripts};

/// Makes file sinks close idle files, so that the last records of a finite input are committed.
const IDLE_ROTATION: &str = "rotate.idle.ms";
const IDLE_MS: u32 = 2000;

/// A task that is about to run. The references in its configurations are resolved.
pub(super) struct Setup<'a> {
    pub(super) shared: &'a Shared,
    pub(super) start: TaskLaunch,
    pub(super) parsed: Parsed,
    pub(super) reporter: Reporter,
    pub(super) supervision: Supervision,
}

impl Setup<'_> {
    pub(super) fn connector_config(&self) -> &Config {
        &self.start.spec.connector
    }

    pub(super) fn context(&self) -> ConnectorContext {
        ConnectorContext::new(&self.start.id.connector, &self.shared.files_dir)
            .with_reserved_topics(self.shared.settings.tasks.reserved.unwritable_topics())
            .with_host_policy(self.shared.settings.tasks.host_policy.clone())
    }

    pub(super) fn chain(&self) -> Result<Chain, ConnectError> {
        let scripts = Scripts::of(&self.shared.settings);
        Chain::make(&self.shared.plugins, self.connector_config(), scripts)
            .map_err(ConfigProblem::first)
    }

    pub(super) fn converters(
        &self,
        task_class: &str,
    ) -> Result<(Converters, Classes), ConnectError> {
        let Shared { plugins, settings, .. } = self.shared;
        let converters = Converters::make(plugins, settings, self.connector_config())
            .map_err(ConfigProblem::first)?;
        let worker = |key: &str| settings.converter_class(key).to_owned();
        Ok((converters, Classes::new(self.connector_config(), worker, task_class)))
    }

    pub(super) fn client(&self, role: Role) -> Result<Client, ConnectError> {
        let worker = &self.shared.settings.properties;
        let connector = self.connector_config();
        // A worker with a different policy may have accepted the configuration.
        let rejected = policy::problems(worker, connector).pop();
        let client =
            rejected.map_or_else(|| role.client(&self.shared.client, worker, connector), Err);
        client.map_err(|problem| ConnectError::Fatal(problem.message))
    }

    /// Idempotent, acks=all: the client's defaults, which are Kafka Connect's too.
    pub(super) fn producer_config(&self) -> Result<ProducerConfig, ConnectError> {
        overrides::producer(&self.shared.settings.properties, self.connector_config())
            .map_err(ConfigProblem::first)
    }

    pub(super) fn error_handler(
        &self,
        policy: ErrorPolicy,
        dead_letters: Option<DeadLetters>,
    ) -> Arc<ErrorHandler> {
        Arc::new(ErrorHandler { id: self.start.id.clone(), policy, dead_letters })
    }

    /// The dead-letter topic, which may not exist yet.
    pub(super) fn dead_letters(&self) -> Result<Option<DeadLetters>, ConnectError> {
        let topic = self.parsed.text(DLQ_TOPIC).unwrap_or_default();
        if topic.is_empty() {
            return Ok(None);
        }
        self.shared.settings.tasks.reserved.check_dead_letters(&self.parsed)?;
        let replicas = self.parsed.int(DLQ_REPLICATION_FACTOR).and_then(|n| i16::try_from(n).ok());
        let spec = TopicSpec {
            name: topic.to_owned(),
            partitions: 1,
            replication_factor: replicas.unwrap_or(-1),
            configs: Default::default(),
        };
        let producer = self.small_producer()?;
        let letters = DeadLetters::new(producer, topic, self.parsed.is_true(DLQ_CONTEXT_HEADERS));
        Ok(Some(letters.with_topic_creation(&self.client(Role::Admin)?, spec)))
    }

    /// Creates a producer for dead letters or reports.
    fn small_producer(&self) -> Result<Producer, ConnectError> {
        let config = self.producer_config()?;
        // This buffer is outside of the budget, so it is as small as it can be. A source waits for
        // the letters of each poll.
        let config = ProducerConfig {
            buffer_bytes: overrides::max_record_bytes(&config),
            linger_ms: 0,
            ..config
        };
        Ok(Producer::new(&self.client(Role::Producer)?, config))
    }

    fn sink_context(&self, sink: &dyn SinkConnector) -> Result<ConnectorContext, ConnectError> {
        if sink.uses(self.connector_config()).topics_written.is_empty() {
            return Ok(self.context());
        }
        Ok(self.context().with_topic_writer(Arc::new(SinkTopicWriter {
            producer: self.small_producer()?,
            admin: self.client(Role::Admin)?,
            reserved: self.shared.settings.tasks.reserved.clone(),
        })))
    }

    pub(super) async fn run_sink(self, sink: &dyn SinkConnector) -> Result<(), ConnectError> {
        let settings = &self.shared.settings;
        let (chain, (converters, classes)) = (self.chain()?, self.converters(sink.task_class())?);
        settings.tasks.reserved.check_sink(&group_id(&self.start.id.connector), &self.parsed)?;
        let pattern = subscription::pattern(&self.parsed, &settings.tasks.reserved)?;
        let letters = self.dead_letters()?;
        if let Some(letters) = &letters {
            let Some(created) = self.start.stop.run_until_cancelled(letters.create_topic()).await
            else {
                return Ok(());
            };
            created?;
        }
        let errors = self.error_handler(ErrorPolicy::new(&self.parsed), letters);
        let mut consumer = overrides::consumer(&settings.properties, self.connector_config())
            .map_err(ConfigProblem::first)?;
        consumer.group_id = Some(group_id(&self.start.id.connector));
        let client = self.client(Role::Consumer)?;
        let mut config = Arc::clone(&self.start.spec.task);
        if self.shared.plugins.is_input_finished && sink.config_def().key(IDLE_ROTATION).is_some() {
            Arc::make_mut(&mut config).insert(IDLE_ROTATION.to_owned(), IDLE_MS.to_string());
        }
        let run = SinkLoop {
            task: sink.task(),
            connector: self.sink_context(sink)?,
            config,
            topics: self.parsed.list(TOPICS).to_vec(),
            conversion: SinkConversion { converters, errors: Arc::clone(&errors), classes },
            errors,
            client,
            consumer,
            flush_interval: settings.offset_flush_interval,
            reporter: self.reporter,
            paused: self.start.paused,
            stop: self.start.stop,
        };
        let recovery_id = self.shared.settings.tasks.recovery_id.clone();
        run.run_with(chain, pattern, recovery_id, self.supervision).await
    }

    pub(super) async fn run_source(self, source: &dyn SourceConnector) -> Result<(), ConnectError> {
        let client = &self.client(Role::Producer)?;
        let settings = &self.shared.settings;
        // A worker with different settings may have accepted the configuration.
        source_offsets::configured_topic(settings, self.connector_config())
            .map_err(|problem| ConnectError::Fatal(problem.message))?;
        if let Some(problem) =
            checks::problems(settings, source, &self.parsed, self.connector_config()).pop()
        {
            return Err(ConnectError::Fatal(problem.message));
        }
        let producer = self.producer_config()?;
        let transactions = settings.tasks.exactly_once.then(|| self.transactions());
        let Some(task) = self.source_loop(source, overrides::max_record_bytes(&producer)).await?
        else {
            return Ok(());
        };
        match transactions {
            Some((config, boundary)) => {
                task.run_exactly_once(client, (producer, config), boundary).await
            }
            None => {
                // The rest of the time is for committing what was acknowledged.
                let max_wait = settings.graceful_timeout / 2;
                let producer = Producer::new(client, producer);
                task.run_at_least_once(producer, settings.offset_flush_interval, max_wait).await
            }
        }
    }

    fn transactions(&self) -> (TransactionConfig, Boundary) {
        let settings = &self.shared.settings;
        let boundary = Boundary::new(&self.parsed, settings.offset_flush_interval);
        let mut config = TransactionConfig::new(transactional_id(
            &settings.tasks.group_id.lock(),
            &self.start.id,
        ));
        config.transaction_timeout_ms = overrides::transaction_timeout_ms(
            &settings.properties,
            self.connector_config(),
            boundary.interval(),
        );
        (config, boundary)
    }

    /// Returns `None` if stopped during setup.
    async fn source_loop(
        self,
        source: &dyn SourceConnector,
        max_record_bytes: usize,
    ) -> Result<Option<SourceLoop>, ConnectError> {
        let client = &self.client(Role::Admin)?;
        let settings = &self.shared.settings;
        let (chain, (converters, classes)) = (self.chain()?, self.converters(source.task_class())?);
        let Some(errors) = self.start.stop.run_until_cancelled(self.errors()).await.transpose()?
        else {
            return Ok(None);
        };
        let Some(offsets) =
            self.start.stop.run_until_cancelled(self.offsets()).await.transpose()?
        else {
            return Ok(None);
        };
        let conversion = SourceConversion { converters, errors: Arc::clone(&errors), classes };
        let topics = TopicCreation::new(
            client,
            settings.topic_creation,
            &self.parsed,
            self.connector_config(),
        );
        let id = &self.start.id;
        let history = Arc::new(EndOffsets(self.client(Role::Producer)?));
        let context = SourceTaskContext {
            connector: self.context().with_topic_history(history),
            task: id.task,
            offsets: offsets.reader(&id.connector),
        };
        Ok(Some(SourceLoop {
            task: source.task(),
            config: self.start.spec.task,
            context,
            offsets,
            errors,
            pipeline: Pipeline::new(
                chain,
                conversion,
                topics,
                settings.tasks.reserved.clone(),
                Some(max_record_bytes),
            ),
            reporter: self.reporter,
            supervision: self.supervision,
            feedback: Default::default(),
            paused: self.start.paused,
            stop: self.start.stop,
        }))
    }

    /// A source starts even if its dead-letter topic cannot be created.
    async fn errors(&self) -> Result<Arc<ErrorHandler>, ConnectError> {
        let policy = ErrorPolicy::new(&self.parsed);
        let letters = if policy.tolerate { self.dead_letters()? } else { None };
        if let Some(letters) = &letters
            && let Err(error) = letters.create_topic().await
        {
            let error = Redactor::current().redact_error(error);
            tracing::warn!(task = %self.start.id, %error, "trying again at each dead letter");
        }
        Ok(self.error_handler(policy, letters))
    }

    async fn offsets(&self) -> Result<OffsetStore, ConnectError> {
        let store =
            source_offsets::store(self.shared, &self.start.id.connector, self.connector_config());
        store.await.map_err(|error| {
            let message = format!("cannot use the connector's offset topic: {error}");
            let is_transient = error.is_retriable()
                || matches!(error, StoreError::Timeout(_) | StoreError::NoTopic(_));
            if is_transient {
                ConnectError::Retriable(message)
            } else {
                ConnectError::Fatal(message)
            }
        })
    }
}
