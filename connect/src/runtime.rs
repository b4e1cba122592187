//! The public API of the task runtime. Each task is a tokio task supervised by
//! [`task::supervise_for`].
//!
//! The implementation is in `tasks`, which is independent of the herder. This module adds the
//! deprecated items that name the herder's message type.

#[allow(deprecated)]
pub use crate::compat::reporter;
pub use crate::tasks::{
    client_settings, committer, conversion, converters, dead_letters, event, fencing, overrides,
    owner, progress, reporting, source_offsets, tolerance, topic_creation,
};

/// Runs a sink task: consume, convert, transform, put, flush and commit.
pub mod sink_task {
    #[allow(deprecated)]
    pub use crate::compat::SinkRun;
    pub use crate::tasks::sink_task::*;
}

/// Runs a source task: poll, transform, convert and write.
pub mod source_task {
    #[allow(deprecated)]
    pub use crate::compat::SourceRun;
    pub use crate::tasks::source_task::*;
}

/// Starts and supervises a task, and reports its outcome.
pub mod task {
    #[allow(deprecated)]
    pub use crate::compat::{TaskStart, supervise};
    pub use crate::tasks::task::*;
}
