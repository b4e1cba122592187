//! A build without the feature `sql`, which has no PostgreSQL endpoint.

use vltava_console::ConsoleConfig;

use super::UpConfig;
use super::actual::Actual;
use super::desired::Desired;
use super::platform::Platform;

pub(crate) enum SqlServer {}

impl SqlServer {
    pub(super) async fn start(up: &UpConfig, _: &str, _: &Desired) -> anyhow::Result<Option<Self>> {
        anyhow::ensure!(up.sql_bind.is_none() && up.sql_port.is_none(), crate::plugins::NO_SQL);
        Ok(None)
    }

    pub(super) fn share_engine(&self, _: &mut ConsoleConfig) {
        match *self {}
    }

    pub(super) fn note(&self) -> String {
        match *self {}
    }

    pub(super) async fn publish_at_start(&mut self, _: &Desired, _: &Platform) -> Vec<String> {
        match *self {}
    }

    pub(super) fn publish(&mut self, _: &Desired, _: &Platform, _: &Actual) -> Vec<String> {
        match *self {}
    }

    pub(super) async fn stop(self) {
        match self {}
    }
}
