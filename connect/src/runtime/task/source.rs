//! Source task setup.

use std::sync::Arc;

use client::{Producer, TransactionConfig};

use super::setup::Setup;
use crate::api::{ConnectError, SourceConnector, SourceTaskContext};
use crate::kafka::{OffsetStore, StoreError};
use crate::providers::Hidden;
use crate::runtime::conversion::SourceConversion;
use crate::runtime::exactly_once::{Boundary, checks};
use crate::runtime::fencing::transactional_id;
use crate::runtime::overrides::security::Role;
use crate::runtime::source_task::pipeline::Pipeline;
use crate::runtime::source_task::polling::Polling;
use crate::runtime::tolerance::{ErrorHandler, ErrorPolicy};
use crate::runtime::topic_creation::TopicCreation;
use crate::runtime::{overrides, source_offsets};

impl Setup<'_> {
    pub(super) async fn run_source(self, source: &dyn SourceConnector) -> Result<(), ConnectError> {
        let (client, settings) = (&self.client(Role::Producer)?, &self.shared.settings);
        // A worker with different settings may have accepted the configuration.
        source_offsets::own_topic(settings, self.connector_config())
            .map_err(|problem| ConnectError::Fatal(problem.message))?;
        if let Some(problem) =
            checks::problems(settings, source, &self.parsed, self.connector_config()).pop()
        {
            return Err(ConnectError::Fatal(problem.message));
        }
        let producer = self.producer_config()?;
        let transactions = settings.tasks.exactly_once.then(|| self.transactions());
        let Some(task) = self.polling(source, overrides::max_record_bytes(&producer)).await? else {
            return Ok(());
        };
        match transactions {
            Some((config, boundary)) => {
                task.run_exactly_once(client, (producer, config), boundary).await
            }
            None => {
                // The rest of the time is for committing what was acknowledged.
                let patience = settings.graceful_timeout / 2;
                let producer = Producer::new(client, producer);
                task.run_at_least_once(producer, settings.offset_flush_interval, patience).await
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
    async fn polling(
        self,
        source: &dyn SourceConnector,
        max_record_bytes: usize,
    ) -> Result<Option<Polling>, ConnectError> {
        let (client, settings) = (&self.client(Role::Admin)?, &self.shared.settings);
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
        let context = SourceTaskContext {
            connector: self.context(),
            task: id.task,
            offsets: offsets.reader(&id.connector),
        };
        Ok(Some(Polling {
            task: source.task(),
            config: self.start.spec.task,
            context,
            offsets,
            errors,
            pipeline: Pipeline::new(chain, conversion, topics, max_record_bytes),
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
            let error = Hidden::of_task().in_error(error);
            tracing::warn!(task = %self.start.id, %error, "trying again at each dead letter");
        }
        Ok(self.error_handler(policy, letters))
    }

    async fn offsets(&self) -> Result<OffsetStore, ConnectError> {
        let store =
            source_offsets::store(self.shared, &self.start.id.connector, self.connector_config());
        store.await.map_err(|error| {
            let message = format!("cannot use the connector's offset topic: {error}");
            let may_pass = error.is_retriable()
                || matches!(error, StoreError::Timeout(_) | StoreError::NoTopic(_));
            if may_pass { ConnectError::Retriable(message) } else { ConnectError::Fatal(message) }
        })
    }
}
