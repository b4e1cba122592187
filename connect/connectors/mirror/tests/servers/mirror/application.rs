//! The application of `MirrorClients.java`, whose clients go to the addresses in two files.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use e2e::vltava::Server;

use super::site::until;

pub(super) struct Application<'a> {
    pub(super) process: Server,
    pub(super) folder: &'a Path,
}

/// An empty address closes the client.
pub(super) fn point(folder: &Path, client: &str, address: &str) -> Result<()> {
    std::fs::write(folder.join("next"), address)?;
    Ok(std::fs::rename(folder.join("next"), folder.join(client))?)
}

impl Application<'_> {
    /// Returns the rest of the confirmation line.
    pub(super) async fn close(&self, client: &str, address: &str) -> Result<String> {
        point(self.folder, client, "")?;
        let said = format!("{client} closed {address}");
        let rest = |log: &str| Some(log.split_once(&said)?.1.split_once('\n')?.0.trim().to_owned());
        Ok(until(&said, async || rest(&self.process.log()).with_context(|| self.process.log()))
            .await)
    }

    pub(super) fn read(&self) -> Vec<u64> {
        self.process
            .log()
            .lines()
            .filter_map(|line| line.strip_prefix("read ")?.parse().ok())
            .collect()
    }

    pub(super) async fn until_read(&self, count: usize) {
        until("the consumer", async || {
            ensure!(self.read().len() >= count, "{}", self.process.log());
            Ok(())
        })
        .await;
    }
}
