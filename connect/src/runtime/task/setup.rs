//! Setup shared by source and sink tasks.

use std::sync::Arc;

use client::{Client, Producer, ProducerConfig};

use super::TaskLaunch;
use crate::api::{ConnectError, ConnectorContext};
use crate::config::connector::{DLQ_CONTEXT_HEADERS, DLQ_REPLICATION_FACTOR, DLQ_TOPIC};
use crate::config::{Config, ConfigProblem, Parsed};
use crate::kafka::TopicSpec;
use crate::runtime::conversion::Classes;
use crate::runtime::converters::Converters;
use crate::runtime::dead_letters::DeadLetters;
use crate::runtime::overrides::{self, policy, security::Role};
use crate::runtime::reporting::Reporter;
use crate::runtime::shared::Shared;
use crate::runtime::supervision::Supervision;
use crate::runtime::tolerance::{ErrorHandler, ErrorPolicy};
use crate::transforms::Chain;

/// A task that is about to run. The references in its configurations are resolved.
pub(super) struct Setup<'a> {
    pub(super) shared: &'a Shared,
    pub(super) start: TaskLaunch,
    /// The parsed connector configuration.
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
    }

    pub(super) fn chain(&self) -> Result<Chain, ConnectError> {
        Chain::make(&self.shared.plugins, self.connector_config()).map_err(ConfigProblem::first)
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

    /// Returns a client with the credentials configured for `role`.
    pub(super) fn client(&self, role: Role) -> Result<Client, ConnectError> {
        let (worker, connector) = (&self.shared.settings.properties, self.connector_config());
        // A worker with a different policy may have accepted the configuration.
        let refused = policy::problems(worker, connector).pop();
        let client =
            refused.map_or_else(|| role.client(&self.shared.client, worker, connector), Err);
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
        let replicas = self.parsed.int(DLQ_REPLICATION_FACTOR).and_then(|n| i16::try_from(n).ok());
        let spec = TopicSpec {
            name: topic.to_owned(),
            partitions: 1,
            replication_factor: replicas.unwrap_or(-1),
            configs: Default::default(),
        };
        let config = self.producer_config()?;
        // This buffer is outside of the budget, so it is as small as it can be. A source waits for
        // the letters of each poll.
        let config = ProducerConfig {
            buffer_bytes: overrides::max_record_bytes(&config),
            linger_ms: 0,
            ..config
        };
        let producer = Producer::new(&self.client(Role::Producer)?, config);
        let letters = DeadLetters::new(producer, topic, self.parsed.is_true(DLQ_CONTEXT_HEADERS));
        Ok(Some(letters.creating(&self.client(Role::Admin)?, spec)))
    }
}
