//! What the connectors and tasks of a worker share.

use std::path::PathBuf;

use client::{Client, Producer};

use crate::config::WorkerSettings;
use crate::kafka::OffsetStore;
use crate::plugins::Plugins;

/// What connectors and tasks of a worker share.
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
