//! Deprecated methods, kept for compatibility with release 0.1.

use std::sync::Arc;

use crate::consumer::{ConsumerConfigs, Topics};
use crate::coordinator::{Coordinator, Output};
use crate::machine::GroupSettings;
use crate::shard::Shard;

impl<W> Coordinator<W> {
    /// As [`Coordinator::new`], with the configs of consumer groups and the topics that exist.
    #[deprecated(since = "0.2.0", note = "use `Coordinator::with_configs`")]
    pub fn with_consumers(
        shard: Shard<W>,
        settings: GroupSettings,
        consumers: Arc<ConsumerConfigs>,
        topics: Arc<dyn Topics>,
    ) -> (Self, Vec<Output<W>>) {
        Self::with_configs(shard, settings, (consumers, Arc::default()), topics)
    }
}
