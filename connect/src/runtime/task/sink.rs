//! Sink task setup.

use std::sync::Arc;

use super::setup::Setup;
use crate::api::{ConnectError, SinkConnector};
use crate::config::ConfigProblem;
use crate::config::connector::TOPICS;
use crate::runtime::conversion::SinkConversion;
use crate::runtime::overrides::{self, security::Role};
use crate::runtime::sink_task::{SinkLoop, group_id};
use crate::runtime::subscription;
use crate::runtime::tolerance::ErrorPolicy;

/// Makes file sinks close idle files, so that the last records of a finite input are committed.
const IDLE_ROTATION: &str = "rotate.idle.ms";
const IDLE_MS: u32 = 2000;

impl Setup<'_> {
    pub(super) async fn run_sink(self, sink: &dyn SinkConnector) -> Result<(), ConnectError> {
        let settings = &self.shared.settings;
        let (chain, (converters, classes)) = (self.chain()?, self.converters(sink.task_class())?);
        let pattern = subscription::pattern(&self.parsed)
            .map_err(|problem| ConnectError::Fatal(problem.message))?;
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
            connector: self.context(),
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
        run.run_with(chain, pattern, self.supervision).await
    }
}
