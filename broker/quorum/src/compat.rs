//! Deprecated methods, kept for compatibility with release 0.1.

use std::path::Path;
use std::sync::Arc;

use storage::disk::Disk;

use crate::controller::ConfigSchema;
use crate::node::{Founding, Limits, NodeConfig, OpenError, QuorumNode};

impl QuorumNode {
    /// Like [`QuorumNode::open`], with custom limits.
    ///
    /// # Errors
    /// As [`QuorumNode::open`].
    #[deprecated(since = "0.2.0", note = "use `QuorumNode::open_as`")]
    pub fn open_with(
        config: NodeConfig,
        schema: Arc<dyn ConfigSchema>,
        disk: Arc<dyn Disk>,
        dir: &Path,
        now_ms: u64,
        limits: Limits,
    ) -> Result<QuorumNode, OpenError> {
        Self::open_as(Founding::Allowed, config, schema, disk, dir, now_ms, limits)
    }
}
