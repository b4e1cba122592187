//! The application of `MirrorClients.java`, whose clients go to the addresses in two files.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use e2e::vltava::Server;

use super::site::wait_until;

pub(super) struct Application<'a> {
    pub(super) process: Server,
    pub(super) dir: &'a Path,
}

/// An empty address closes the client.
pub(super) fn point(dir: &Path, client: &str, address: &str) -> Result<()> {
    std::fs::write(dir.join("next"), address)?;
    Ok(std::fs::rename(dir.join("next"), dir.join(client))?)
}

impl Application<'_> {
    /// Returns the rest of the confirmation line.
    pub(super) async fn close(&self, client: &str, address: &str) -> Result<String> {
        point(self.dir, client, "")?;
        let output = format!("{client} closed {address}");
        let rest =
            |log: &str| Some(log.split_once(&output)?.1.split_once('\n')?.0.trim().to_owned());
        Ok(wait_until(&output, async || {
            rest(&self.process.log()).with_context(|| self.process.log())
        })
        .await)
    }

    pub(super) fn read(&self) -> Vec<u64> {
        self.process
            .log()
            .lines()
            .filter_map(|line| line.strip_prefix("read ")?.parse().ok())
            .collect()
    }

    pub(super) async fn wait_until_read(&self, count: usize) {
        wait_until("the consumer", async || {
            ensure!(self.read().len() >= count, "{}", self.process.log());
            Ok(())
        })
        .await;
    }
}
