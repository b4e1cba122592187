//! Simulated async tasks, each of which runs on its own simulated thread.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::FutureExt;
use futures_util::future::abortable;
use tokio::sync::oneshot;

use crate::Process;
pub use crate::scheduler::block_on;

pub use futures_util::future::AbortHandle;
pub use tokio::task::{coop, yield_now};

/// The task was aborted or has panicked.
#[derive(Debug, thiserror::Error)]
#[error("the task has ended without a result")]
pub struct JoinError;

#[derive(Debug)]
pub struct JoinHandle<T> {
    output: oneshot::Receiver<T>,
    abort: AbortHandle,
}

pub fn spawn<T: 'static>(future: impl Future<Output = T> + 'static) -> JoinHandle<T> {
    let (sender, output) = oneshot::channel();
    let (future, abort) = abortable(Box::pin(future));
    Process::current().spawn(|| drop(block_on(future).map(|value| sender.send(value))));
    JoinHandle { output, abort }
}

pub fn spawn_blocking<T: 'static>(work: impl FnOnce() -> T + 'static) -> JoinHandle<T> {
    spawn(async { work() })
}

/// Returns the branch that [`select!`](crate::select) polls first, modulo their number.
pub fn first_branch() -> u32 {
    fastrand::u32(..840)
}

impl<T> JoinHandle<T> {
    pub fn abort(&self) {
        self.abort.abort();
    }

    pub fn is_finished(&self) -> bool {
        !self.output.is_empty()
    }
}

impl<T> Future for JoinHandle<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.output.poll_unpin(context).map_err(|_| JoinError)
    }
}

#[derive(Debug, Clone)]
pub struct Handle;

impl Handle {
    pub fn current() -> Self {
        Self
    }

    pub fn enter(&self) -> &Self {
        self
    }

    pub fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        block_on(future)
    }

    pub fn spawn<T: 'static>(&self, future: impl Future<Output = T> + 'static) -> JoinHandle<T> {
        spawn(future)
    }
}

#[derive(Debug)]
pub struct JoinSet<T>(Vec<JoinHandle<T>>);

impl<T> Default for JoinSet<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: 'static> JoinSet<T> {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn spawn(&mut self, future: impl Future<Output = T> + 'static) -> AbortHandle {
        let task = spawn(future);
        let abort = task.abort.clone();
        self.0.push(task);
        abort
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn try_join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.join_next().now_or_never()?
    }

    pub async fn join_next(&mut self) -> Option<Result<T, JoinError>> {
        poll_fn(|context| {
            for index in 0..self.0.len() {
                if let Poll::Ready(output) = self.0[index].poll_unpin(context) {
                    self.0.remove(index);
                    return Poll::Ready(Some(output));
                }
            }
            if self.0.is_empty() { Poll::Ready(None) } else { Poll::Pending }
        })
        .await
    }
}

impl<T> Drop for JoinSet<T> {
    fn drop(&mut self) {
        self.0.iter().for_each(JoinHandle::abort);
    }
}

#[derive(Debug, Clone, Default)]
pub struct TaskTracker(tokio_util::task::TaskTracker);

impl TaskTracker {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn spawn<T: 'static>(&self, future: impl Future<Output = T> + 'static) -> JoinHandle<T> {
        spawn(self.0.track_future(future))
    }

    pub fn spawn_on(&self, future: impl Future<Output = ()> + 'static, _: &Handle) {
        self.spawn(future);
    }

    pub fn close(&self) {
        self.0.close();
    }

    pub async fn wait(&self) {
        self.0.wait().await;
    }
}
