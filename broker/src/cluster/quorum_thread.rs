//! Runs [`QuorumNode`] on a dedicated thread and executes its outputs in order.
//!
//! This module supplies the clock and the channels. Inputs that arrive together share one disk
//! sync.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use quorum::controller::Command;
use quorum::node::{
    ChangeDone, ChangeVotersError, Input, NodeError, Output, Proposal, ProposeError, QuorumNode,
    QuorumStatus, VoterChange,
};
use quorum::raft::{Request, Response};
use thiserror::Error;
use tokio::sync::{oneshot, watch};

use super::messages::Messenger;
use super::metadata::LatestImage;
use crate::clock::Clock;
use crate::entropy::SystemEntropy;
use crate::platform::{
    mpsc::{self, RecvTimeoutError},
    observe, thread,
};

/// Maximum inputs per batch, to bound write size and latency.
const MAX_BATCH: usize = 1_000;
/// Maximum sleep, so that a deadline jump cannot stall the thread.
const MAX_SLEEP: Duration = Duration::from_secs(1);
/// Time without an iteration after which the known leader is considered stale.
const STALL_TIMEOUT_MS: u64 = 5_000;
/// The interval at which the files of the metadata are verified.
const SCRUB_INTERVAL_MS: u64 = 60 * 60 * 1_000;
/// Number of pending peer requests above which abandoned ones are pruned.
const PRUNE_ABOVE: usize = 1_000;

/// A failure to execute a command, regardless of its validity.
#[derive(Debug, Clone, Error)]
pub(crate) enum SubmitError {
    /// This node is not the active controller, or has ceased to be while the command waited.
    #[error(transparent)]
    Quorum(#[from] ProposeError),
    /// The broker is stopping, or its metadata log failed.
    #[error("the broker is stopping")]
    Stopping,
    /// The command would change something that a standby copies from its primary.
    #[error("this cluster is a standby, or is becoming one; make the change on the primary")]
    NotPrimary,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct QuorumLeader {
    pub(crate) node_id: Option<i32>,
    pub(crate) epoch: i32,
}

enum Event {
    Input(Input),
    Message { from: i32, request: Request, reply: oneshot::Sender<Response> },
    Status(oneshot::Sender<QuorumStatus>),
    Contacts(Vec<i32>),
    Stop,
}

#[derive(Clone)]
pub(crate) struct QuorumHandle {
    node_id: i32,
    events: mpsc::Sender<Event>,
    leader: watch::Receiver<QuorumLeader>,
    /// Offset of the newest image that was given to [`LatestImage`].
    committed: Arc<AtomicU64>,
    /// The monotonic time at which the thread last began an iteration.
    iterated_ms: Arc<AtomicU64>,
    thread: Arc<Mutex<Option<thread::JoinHandle<()>>>>,
}

impl std::fmt::Debug for QuorumHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("QuorumHandle").field("leader", &*self.leader.borrow()).finish()
    }
}

impl QuorumHandle {
    /// Submits a command to the local active controller and waits for the commit. Also returns the
    /// metadata offset at which the result is visible.
    ///
    /// # Errors
    /// [`SubmitError`].
    pub(crate) async fn propose<C>(&self, command: C) -> Result<(C::Answer, u64), SubmitError>
    where
        C: Command + Send + 'static,
        C::Answer: Send + 'static,
    {
        let (done, response) = oneshot::channel();
        // The receiver is gone if the request was cancelled.
        let proposal = Proposal::new(command, move |result| drop(done.send(result)));
        self.send(Event::Input(Input::Propose(proposal)))?;
        let result = response.await.map_err(|_| SubmitError::Stopping)??;
        Ok((result, self.committed_offset()))
    }

    /// Adds or removes a voter, if this node leads.
    ///
    /// # Errors
    /// `None` when the broker is stopping.
    pub(crate) async fn change_voters(
        &self,
        change: VoterChange,
    ) -> Result<(), Option<ChangeVotersError>> {
        let (done, changed) = oneshot::channel();
        let done = ChangeDone::new(move |result| drop(done.send(result)));
        self.send(Event::Input(Input::ChangeVoters { change, done })).map_err(|_| None)?;
        changed.await.map_err(|_| None)?.map_err(Some)
    }

    /// Delivers a peer's message. Returns `None` if there will be no response.
    pub(crate) async fn message(&self, from: i32, request: Request) -> Option<Response> {
        let (reply, response) = oneshot::channel();
        self.send(Event::Message { from, request, reply }).ok()?;
        response.await.ok()
    }

    /// More nodes to ask for the leader while none is known.
    pub(crate) fn add_contacts(&self, ids: Vec<i32>) {
        // Ignored if the node has stopped.
        self.send(Event::Contacts(ids)).ok();
    }

    /// Returns the status for DescribeQuorum.
    pub(crate) async fn status(&self) -> Option<QuorumStatus> {
        let (reply, response) = oneshot::channel();
        self.send(Event::Status(reply)).ok()?;
        response.await.ok()
    }

    /// Returns the offset of the newest committed metadata, which may not be applied yet.
    pub(crate) fn committed_offset(&self) -> u64 {
        self.committed.load(Ordering::Acquire)
    }

    /// Returns the last known leader.
    pub(crate) fn leader(&self) -> QuorumLeader {
        *self.leader.borrow()
    }

    /// Returns whether the thread is blocked, as by a hung disk, and cannot notice a lost leader.
    pub(crate) fn is_stalled(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.iterated_ms.load(Ordering::Relaxed)) > STALL_TIMEOUT_MS
    }

    pub(crate) fn leader_changes(&self) -> watch::Receiver<QuorumLeader> {
        self.leader.clone()
    }

    pub(crate) async fn wait_for_leader(&self) {
        let mut leader = self.leader.clone();
        // If the sender is dropped, there will never be a leader.
        leader.wait_for(|leader| leader.node_id.is_some()).await.ok();
    }

    pub(crate) fn leads(&self) -> bool {
        self.leader().node_id == Some(self.node_id)
    }

    /// Transfers leadership to the most up-to-date voter, if this node leads.
    pub(crate) fn resign(&self) {
        // A node that has stopped does not lead.
        self.send(Event::Input(Input::Resign)).ok();
    }

    /// Stops the thread and blocks until it has closed the log.
    pub(crate) fn stop(&self) {
        self.send(Event::Stop).ok();
        let thread = self.thread.lock().take();
        if thread.is_some_and(|thread| thread.join().is_err()) {
            tracing::error!("the metadata quorum's thread has panicked");
        }
    }

    fn send(&self, event: Event) -> Result<(), SubmitError> {
        self.events.send(event).map_err(|_| SubmitError::Stopping)
    }
}

/// The quorum thread's dependencies.
pub(crate) struct QuorumThread {
    pub(crate) node: QuorumNode,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) messenger: Messenger,
    pub(crate) latest_image: Arc<LatestImage>,
    /// Receives the node's fatal error.
    pub(crate) failed: Arc<watch::Sender<Option<String>>>,
}

impl QuorumThread {
    /// Starts the thread.
    ///
    /// # Errors
    /// If the thread cannot be spawned.
    pub(crate) fn start(self, node_id: i32) -> std::io::Result<QuorumHandle> {
        let (events, receiver) = mpsc::channel();
        let (leader, leader_changes) = watch::channel(QuorumLeader::default());
        let committed = Arc::new(AtomicU64::new(self.node.image().offset()));
        let iterated_ms = Arc::<AtomicU64>::default();
        let running = QuorumLoop {
            parts: self,
            events: events.clone(),
            leader,
            committed: Arc::clone(&committed),
            iterated_ms: Arc::clone(&iterated_ms),
            pending: HashMap::new(),
            next_id: 0,
        };
        let thread = thread::Builder::new()
            .name("quorum".to_owned())
            .spawn(move || running.run(&receiver))?;
        let thread = Arc::new(Mutex::new(Some(thread)));
        Ok(QuorumHandle { node_id, events, leader: leader_changes, committed, iterated_ms, thread })
    }
}

struct QuorumLoop {
    parts: QuorumThread,
    events: mpsc::Sender<Event>,
    leader: watch::Sender<QuorumLeader>,
    committed: Arc<AtomicU64>,
    iterated_ms: Arc<AtomicU64>,
    /// Pending peer requests by id.
    pending: HashMap<u64, oneshot::Sender<Response>>,
    next_id: u64,
}

impl QuorumLoop {
    fn run(mut self, receiver: &mpsc::Receiver<Event>) {
        self.parts.latest_image.set(Arc::clone(self.parts.node.image()));
        let mut scrubbed_ms = self.now_ms();
        loop {
            self.iterated_ms.store(self.now_ms(), Ordering::Relaxed);
            let timeout = self.parts.node.deadline_ms().saturating_sub(self.now_ms());
            let timeout = Duration::from_millis(timeout).min(MAX_SLEEP);
            let mut inputs = Vec::new();
            match receiver.recv_timeout(timeout) {
                Ok(event) => {
                    let more = receiver.try_iter().take(MAX_BATCH);
                    for event in std::iter::once(event).chain(more) {
                        if self.handle_event(event, &mut inputs).is_break() {
                            return;
                        }
                    }
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
            if inputs.is_empty() {
                inputs.push(Input::Tick);
            }
            let now_ms = self.now_ms();
            match self.parts.node.handle_all(now_ms, inputs, &mut SystemEntropy) {
                Ok(outputs) => outputs.into_iter().for_each(|output| self.execute(output)),
                Err(error) => return self.fail(&error),
            }
            if now_ms.saturating_sub(scrubbed_ms) >= SCRUB_INTERVAL_MS {
                match self.parts.node.scrub() {
                    Ok(true) => scrubbed_ms = now_ms,
                    Ok(false) => {}
                    Err(error) => return self.fail(&error),
                }
            }
        }
    }

    fn fail(&self, error: &NodeError) {
        tracing::error!("the metadata quorum failed: {error}");
        self.leader.send_replace(QuorumLeader::default());
        self.parts.failed.send_replace(Some(error.to_string()));
    }

    fn now_ms(&self) -> u64 {
        self.parts.clock.monotonic_ms()
    }

    fn handle_event(&mut self, event: Event, inputs: &mut Vec<Input>) -> std::ops::ControlFlow<()> {
        match event {
            Event::Input(input) => inputs.push(input),
            Event::Message { from, request, reply } => {
                if self.pending.len() >= PRUNE_ABOVE {
                    self.pending.retain(|_, reply| !reply.is_closed());
                }
                self.next_id += 1;
                self.pending.insert(self.next_id, reply);
                inputs.push(Input::Request { from, id: self.next_id, request });
            }
            Event::Status(reply) => drop(reply.send(self.parts.node.status())),
            Event::Contacts(ids) => self.parts.node.add_contacts(ids),
            Event::Stop => return std::ops::ControlFlow::Break(()),
        }
        std::ops::ControlFlow::Continue(())
    }

    fn execute(&mut self, output: Output) {
        match output {
            Output::Request { to, id, request } => {
                let events = self.events.clone();
                self.parts.messenger.send(to, request, move |result| {
                    let input = match result {
                        Ok(response) => Input::Response { from: to, id, response },
                        Err(why) => Input::RequestFailed { to, id, why },
                    };
                    // Ignored if the thread has exited.
                    events.send(Event::Input(input)).ok();
                });
            }
            Output::Response { id, response, .. } => {
                if let Some(reply) = self.pending.remove(&id) {
                    // The requester may have disconnected.
                    reply.send(response).ok();
                }
            }
            Output::Published(image) => {
                observe!(image(&self.parts.node, &image));
                self.parts.latest_image.set(Arc::clone(&image));
                self.committed.store(image.offset(), Ordering::Release);
            }
            Output::Done(done) => done.call(),
            Output::LeaderChanged { leader, epoch } => {
                tracing::info!(?leader, epoch, "the metadata quorum leader changed");
                self.leader.send_replace(QuorumLeader { node_id: leader, epoch });
            }
        }
    }
}
