//! Simulated threads.

use std::io;
use std::num::NonZeroUsize;
use std::time::Duration;

use tokio::sync::oneshot;

use crate::Process;
pub use crate::scheduler::ThreadId;
use crate::scheduler::{self, block_on, world};

#[derive(Debug)]
pub struct Thread(ThreadId);

impl Thread {
    pub fn id(&self) -> ThreadId {
        self.0
    }
}

pub fn current() -> Thread {
    Thread(world(|world| world.running))
}

#[derive(Debug, Default)]
pub struct Builder(Option<String>);

impl Builder {
    pub fn new() -> Self {
        Self(None)
    }

    pub fn name(self, name: String) -> Self {
        Self(Some(name))
    }

    pub fn spawn<T: 'static>(
        self,
        main: impl FnOnce() -> T + 'static,
    ) -> io::Result<JoinHandle<T>> {
        let (sender, output) = oneshot::channel();
        let id =
            scheduler::spawn(Process::current(), self.0, Box::new(|| drop(sender.send(main()))));
        Ok(JoinHandle { thread: Thread(id), output })
    }
}

#[derive(Debug)]
pub struct JoinHandle<T> {
    thread: Thread,
    output: oneshot::Receiver<T>,
}

impl<T> JoinHandle<T> {
    pub fn thread(&self) -> &Thread {
        &self.thread
    }

    pub fn join(self) -> Result<T, oneshot::error::RecvError> {
        block_on(self.output)
    }
}

/// Runs each scoped thread to its end as soon as it is spawned.
#[derive(Debug)]
pub struct Scope;

pub fn scope<T>(main: impl FnOnce(&Scope) -> T) -> T {
    main(&Scope)
}

impl Scope {
    pub fn spawn<T>(&self, main: impl FnOnce() -> T) -> JoinHandle<T> {
        let (sender, output) = oneshot::channel();
        drop(sender.send(main()));
        JoinHandle { thread: current(), output }
    }
}

pub fn available_parallelism() -> io::Result<NonZeroUsize> {
    Ok(NonZeroUsize::MIN)
}

pub fn sleep(duration: Duration) {
    block_on(crate::time::sleep(duration));
}
