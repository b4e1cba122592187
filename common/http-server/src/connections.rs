//! Tracks a port's connections and evicts one at the limit.

use std::collections::VecDeque;
use std::sync::Arc;

use tokio::sync::Notify;
use tokio::task::{AbortHandle, JoinSet};

use crate::state::State;

#[derive(Default)]
pub(crate) struct Connections {
    tasks: JoinSet<()>,
    /// The oldest first.
    open: VecDeque<(AbortHandle, State)>,
    /// Notified when a connection starts waiting for its client.
    idle: Arc<Notify>,
}

impl Connections {
    /// Waits until fewer than `limit` connections are open.
    pub(crate) async fn make_capacity(&mut self, limit: usize) {
        loop {
            while self.tasks.try_join_next().is_some() {}
            self.open.retain(|(task, _)| !task.is_finished());
            if self.open.len() < limit.max(1) {
                return;
            }
            if self.close_oldest() {
                tracing::debug!("closed an HTTP connection to make room for another");
                continue;
            }
            tokio::select! {
                _ = self.tasks.join_next() => {}
                () = self.idle.notified() => {}
            }
        }
    }

    /// Closes the oldest connection waiting for its client. Returns `false` if all are busy.
    fn close_oldest(&mut self) -> bool {
        let oldest = self.open.iter().position(|(_, state)| state.is_evictable());
        let Some((task, _)) = oldest.and_then(|oldest| self.open.remove(oldest)) else {
            return false;
        };
        task.abort();
        true
    }

    pub(crate) fn add<F>(&mut self, serve: impl FnOnce(State) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let state = State::new(Arc::clone(&self.idle));
        let task = self.tasks.spawn(serve(state.clone()));
        self.open.push_back((task, state));
    }

    /// Waits for requests in progress and closes the other connections.
    pub(crate) async fn shutdown(mut self) {
        loop {
            while self.close_oldest() {}
            tokio::select! {
                joined = self.tasks.join_next() => if joined.is_none() { return },
                () = self.idle.notified() => {}
            }
        }
    }
}
