//! A session's part in an incomplete [`Rebuild`], which recomputes the state of an edited app.
//!
//! 1. `edit` stores the plan in the manifest, by compare and set, and then deletes the outdated
//!    internal topics.
//! 2. Tasks replay their input like any other, because offsets without the rebuild's id count as
//!    missing. Events that an earlier version has certainly written are skipped.
//! 3. The worker that has the app's first partition waits until the group has reached the plan's
//!    offsets, and the replayed records have passed all repartition topics.
//! 4. That worker deletes the output rows that were not written again (`retract`), and removes the
//!    plan from the manifest.
//!
//! Steps 3 and 4 run on a background thread. In the other workers, that thread only waits until the
//! manifest shows the rebuild as complete.
//!
//! # Guarantees
//! - Every step is idempotent, so any worker can continue after a crash or a rebalance.
//! - A failure in steps 3 and 4 is reported and retried, and does not stop the tasks.
//!
//! # Caveats
//! - Outputs pass through old values during the replay, and some streams repeat their events.
//! - If required input is deleted during the replay, no rows are retracted. The rebuild then
//!   completes with a data problem.

use super::background::Background;
use super::context::WorkerContext;
use super::error::SessionError;
use super::manifest_topic::ManifestTopic;
use super::plan::Plan;
use super::results::Results;
use super::thread::{Session, StreamThread};
use super::{lag, retract, scan};
use crate::manifest::Rebuild;
use crate::platform::{planted, sleep};
use crate::task::position::is_superseded;
use crate::task::{Reason, original_position};
use client::{OffsetSpec, TopicPartition};
use protocol::Str;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Replay {
    rebuild: Arc<Rebuild>,
    /// The declared topics of rerouted inputs, by the topic that tasks read.
    declared: BTreeMap<Str, Str>,
    is_leader: Arc<AtomicBool>,
    thread: Background<()>,
}

impl Replay {
    /// Returns `None` if no rebuild is in progress.
    pub(super) fn start(
        context: &WorkerContext,
        plan: &Plan,
    ) -> Result<Option<Replay>, SessionError> {
        let app = &context.application_id;
        context.shared_status.set_rebuild(plan.rebuild.as_deref().map(Rebuild::describe));
        let Some(rebuild) = plan.rebuild.clone() else { return Ok(None) };
        tracing::warn!(%app, "{}", rebuild.describe());
        for warning in rebuild.describe_repetitions() {
            context.report_described(Reason::RepeatedResults, &warning);
        }
        let is_leader = Arc::new(AtomicBool::new(false));
        let mut completion = Completion::new(context, plan, rebuild.clone(), is_leader.clone());
        let thread = Background::start(context, "rebuild", move |context, outcomes| {
            completion.run(context)?;
            // The session may have ended.
            let _ = outcomes.send(Ok(()));
            Ok(())
        })?;
        let declared = context.topology.declared_topics(app);
        Ok(Some(Replay { rebuild, declared, is_leader, thread }))
    }

    /// Removes the results that an earlier version has written.
    pub(super) fn skip_written(&self, results: &mut Results) {
        planted!(RebuildRepeatsEvents, return);
        results.retain(|record, input| {
            let (topic, position) = match self.declared.get(&input.topic) {
                Some(declared) => (declared, original_position(input)),
                None => (&input.topic, Some((input.partition, input.offset))),
            };
            !position.is_some_and(|at| self.rebuild.has_written(&record.topic, topic, at))
        });
        if results.records.is_empty() {
            *results = Results::default();
        }
    }
}

impl StreamThread {
    pub(super) fn poll_rebuild(&self, session: &mut Session) -> Result<(), SessionError> {
        let Some(replay) = &session.replay else { return Ok(()) };
        let first = session.plan.inputs.keys().next().map(|of| TopicPartition::new(of.clone(), 0));
        let is_leader = first.is_some_and(|id| session.tasks.of_input(&id).is_some());
        replay.is_leader.store(is_leader, Ordering::Relaxed);
        if replay.thread.next()?.is_some() {
            tracing::info!(app = %self.context.application_id, "the rebuild is complete");
            self.context.shared_status.set_rebuild(None);
            session.plan.rebuild = None;
            session.replay = None;
        }
        Ok(())
    }
}

/// The state of the background thread.
struct Completion {
    rebuild: Arc<Rebuild>,
    is_leader: Arc<AtomicBool>,
    manifest: ManifestTopic,
    /// The topics that tasks read.
    topics: Vec<String>,
    /// Those of them that are repartition topics.
    internal: Vec<String>,
    /// The offsets that the group must reach next.
    targets: BTreeMap<TopicPartition, i64>,
    /// How often replayed records can still pass a repartition topic.
    hops: usize,
}

impl Completion {
    fn new(
        context: &WorkerContext,
        plan: &Plan,
        rebuild: Arc<Rebuild>,
        is_leader: Arc<AtomicBool>,
    ) -> Completion {
        let mut targets = BTreeMap::new();
        for (topic, reached) in &rebuild.inputs {
            let partitions = (0..).map(|partition| TopicPartition::new(topic.clone(), partition));
            targets.extend(partitions.zip(reached.offsets.iter().copied()));
        }
        let topics: Vec<String> = plan.inputs.keys().map(ToString::to_string).collect();
        let external = context.topology.source_topics();
        let mut internal = topics.clone();
        internal.retain(|topic| !external.contains(topic.as_str()));
        let manifest = ManifestTopic::new(&context.client, &context.application_id);
        Completion { rebuild, is_leader, manifest, topics, hops: internal.len(), internal, targets }
    }

    /// Reports and retries failures, which must not stop the tasks.
    fn run(&mut self, context: &WorkerContext) -> Result<(), SessionError> {
        loop {
            let pause = match context.wait(self.advance(context))? {
                Ok(true) => return Ok(()),
                Ok(false) | Err(SessionError::ManifestChanged) => POLL_INTERVAL,
                Err(error) => {
                    let message = format!("the rebuild cannot be completed yet: {error}");
                    tracing::warn!(app = %context.application_id, "{message}");
                    context.shared_status.set_rebuild(Some(message));
                    RETRY_INTERVAL
                }
            };
            context.wait(sleep(pause))?;
        }
    }

    /// Returns whether the rebuild is complete.
    async fn advance(&mut self, context: &WorkerContext) -> Result<bool, SessionError> {
        let mut manifest = self.manifest.read().await?;
        if manifest.rebuild.take().is_none_or(|current| current.id != self.rebuild.id) {
            return Ok(true);
        }
        if !self.is_leader.load(Ordering::Relaxed) || !self.is_replayed(context).await? {
            return Ok(false);
        }
        if let Some(loss) = self.lost_input(context).await? {
            context.report_described(Reason::IncompleteRebuild, &loss);
        } else {
            retract::outdated_rows(context, &self.rebuild).await?;
        }
        // A new leader may be about to write a tombstone that it has yet to verify.
        if !self.is_leader.load(Ordering::Relaxed) {
            return Ok(false);
        }
        self.manifest.replace(manifest).await?;
        Ok(true)
    }

    /// Describes the loss if the replay may have missed records of a required input.
    async fn lost_input(&self, context: &WorkerContext) -> Result<Option<String>, SessionError> {
        for topic in self.rebuild.required.keys() {
            let starts = scan::offsets(&context.client, topic, OffsetSpec::Earliest).await?;
            if let Some(loss) = self.rebuild.describe_loss(topic, &starts) {
                return Ok(Some(loss));
            }
        }
        Ok(None)
    }

    /// Returns whether the outputs have the results of all input that earlier versions processed.
    async fn is_replayed(&mut self, context: &WorkerContext) -> Result<bool, SessionError> {
        let WorkerContext { admin, application_id: group, .. } = context;
        loop {
            let offsets = lag::offsets(admin, group, &self.topics, Some(&self.rebuild)).await?;
            let is_behind = |(id, target): (&TopicPartition, &i64)| {
                let range = offsets.committed.get(id).zip(offsets.ends.get(id));
                range.is_some_and(|(committed, end)| committed < target.min(end))
            };
            if self.targets.iter().any(is_behind) {
                return Ok(false);
            }
            if self.hops == 0 {
                // A superseded offset would count again when the rebuild is complete.
                let committed = admin.committed_offsets_with_metadata(group, false).await?;
                return Ok(!committed.into_iter().any(|(id, offset)| {
                    offsets.ends.contains_key(&id)
                        && is_superseded(Some(&self.rebuild), &id, &offset)
                }));
            }
            self.hops -= 1;
            self.targets = offsets.ends;
            self.targets.retain(|id, _| self.internal.iter().any(|topic| id.topic == *topic));
        }
    }
}
