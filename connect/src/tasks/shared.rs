//! State shared by a worker's connectors and tasks.

use std::path::PathBuf;

use client::{Client, Producer};

use crate::kafka::OffsetStore;
use crate::plugins::Plugins;
use crate::settings::WorkerSettings;

/// State shared by a worker's connectors and tasks.
#[derive(Debug)]
pub struct Shared {
    pub client: Client,
    /// Writes the internal topics.
    pub producer: Producer,
    pub plugins: Plugins,
    pub settings: WorkerSettings,
    pub files_dir: PathBuf,
    pub offsets: OffsetStore,
}
