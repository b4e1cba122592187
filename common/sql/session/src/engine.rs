//! The threads and limits that all sessions of a process share.

use std::io;
use std::sync::Arc;

use sql_scan::KeyIndexes;
use tokio::runtime::{Builder, Handle, Runtime};

use crate::admission::Admission;
use crate::{Definitions, Limits, Login, Session};

/// The nice value of the engine's threads. With it, a broker or an app on the same machine gets
/// nine tenths of a contended CPU.
const NICE: i32 = 10;

/// The threads that serve the connections to brokers. Queries run on separate ones.
const IO_THREADS: usize = 2;

/// Runs the queries of all sessions. Clones share it.
#[derive(Clone, Debug)]
pub struct Engine(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    limits: Limits,
    definitions: Definitions,
    admission: Admission,
    indexes: KeyIndexes,
    handle: Handle,
    /// `None` only while the engine is dropped.
    runtime: Option<Runtime>,
}

impl Engine {
    /// Starts the engine's threads.
    ///
    /// # Errors
    ///
    /// If the threads cannot be started.
    pub fn new(limits: Limits, definitions: Definitions) -> io::Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(IO_THREADS)
            .thread_name("sql-query")
            .thread_stack_size(sql::STACK_BYTES)
            .on_thread_start(|| {
                sql::assume_large_stack();
                lower_priority();
            })
            .enable_all()
            .build()?;
        Ok(Self(Arc::new(Shared {
            limits,
            definitions,
            admission: Admission::new(&limits),
            indexes: KeyIndexes::new(limits.index_memory_bytes),
            handle: runtime.handle().clone(),
            runtime: Some(runtime),
        })))
    }

    /// Creates a session, without contacting the cluster.
    pub fn session(&self, login: Login) -> Session {
        Session::new(self.clone(), login)
    }

    pub fn limits(&self) -> &Limits {
        &self.0.limits
    }

    pub fn definitions(&self) -> &Definitions {
        &self.0.definitions
    }

    pub(crate) fn admission(&self) -> &Admission {
        &self.0.admission
    }

    pub(crate) fn indexes(&self) -> &KeyIndexes {
        &self.0.indexes
    }

    pub(crate) fn runtime(&self) -> &Handle {
        &self.0.handle
    }
}

impl Drop for Shared {
    /// The last owner can be a task, in which dropping a runtime would panic.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// On Linux, each thread has a separate nice value.
fn lower_priority() {
    use rustix::process::{getpriority_process, setpriority_process};

    if cfg!(target_os = "linux")
        && getpriority_process(None).is_ok_and(|nice| nice < NICE)
        && let Err(error) = setpriority_process(None, NICE)
    {
        tracing::debug!(%error, "cannot lower the priority of a query thread");
    }
}
