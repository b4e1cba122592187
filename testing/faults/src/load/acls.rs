//! The client that grants and revokes permissions. It also verifies them, since only it can reach
//! the brokers to authenticate.

use anyhow::{Context, Result};

use super::{Load, Process};
use crate::cluster::Cluster;
use crate::driver::Role;
use crate::history::Event;

const NAME: &str = "administrator";

impl Load {
    pub(crate) fn start_acl_workload(&mut self, cluster: &Cluster) -> Result<()> {
        let command = self.drivers.own(cluster, Role::Grant, NAME)?;
        self.administrator = Some(Process::start(NAME, command, &self.dir)?);
        Ok(())
    }

    /// Stops the client and returns its summary, or its violations as an error.
    pub(crate) fn check_acl_workload(&mut self) -> Result<String> {
        let mut process = self.administrator.take().context("no rights were granted")?;
        Process::end_all([&mut process].into_iter())?;
        let client = process.read_to_end().context("the check of rights has failed")?;
        let summary = client.events.into_iter().rev().find_map(|(_, event)| match event {
            Event::Error(text) => Some(text),
            _ => None,
        });
        summary.context("the check of rights has written no summary")
    }
}
