//! Tries a configuration against the broker, before a connector starts.

use std::path::Path;
use std::time::Duration;

use connect_api::ConnectorContext;
use connect_api::config::ConfigProblem;

use crate::broker::Broker;
use crate::error::{JmsError, with_timeout};
use crate::keys::FILES;
use crate::url::Protocol;
use crate::{amqp, stomp};

const CHECK_TIMEOUT: Duration = Duration::from_secs(20);

impl Broker {
    /// Checks connectivity and credentials without subscribing, which would consume messages.
    /// Blocks.
    pub(crate) fn check(mut self) -> Result<(), ConfigProblem> {
        // Only a task knows the base directory of relative paths.
        let mut files = FILES.iter().filter_map(|key| self.tls.get(*key));
        if files.any(|path| !path.is_empty() && Path::new(path).is_relative()) {
            return Ok(());
        }
        self.load_stores(&ConnectorContext::new("", Path::new("")))?;
        let authenticate = async |connected| {
            match self.url.protocol {
                Protocol::Amqp => {
                    amqp::Connection::open(&self, connected, None).await?.close(async {}).await;
                }
                Protocol::Stomp => {
                    stomp::Connection::open(&self, connected, None).await?.close().await;
                }
            }
            Ok(())
        };
        let run = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            let runtime = runtime.map_err(JmsError::context("start a thread"))?;
            let checked =
                runtime.block_on(with_timeout(CHECK_TIMEOUT, self.connect(&authenticate)));
            // A look-up of a name may still run.
            runtime.shutdown_background();
            checked
        };
        // The caller's thread may belong to another runtime.
        let checked = std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().spawn_scoped(scope, run);
            let result = thread.map_err(JmsError::context("start a thread"))?.join();
            result.unwrap_or_else(|_| Err(JmsError::Retriable("the check panicked".to_owned())))
        });
        checked.map_err(|error| ConfigProblem::invalid(self.names.url, error))
    }
}
