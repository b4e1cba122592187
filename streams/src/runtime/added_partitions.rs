//! Detects partitions that are added to the topics of a SQL app.
//!
//! Clients refresh their metadata only every five minutes, and the lag covers only the known
//! partitions. A worker therefore checks its topics, and starts a new session if one has grown.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{ClientError, TopicDescription};

use super::context::WorkerContext;
use super::error::SessionError;
use super::plan::Plan;
use super::thread::{Session, StreamThread};
use crate::manifest::Manifest;
use crate::platform::{Instant, JoinHandle};
use crate::task::Reason;

const INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct PartitionWatch {
    /// It runs in the background, so that an unavailable broker does not block the loop.
    request: Option<JoinHandle<Result<Vec<TopicDescription>, ClientError>>>,
    requested: Instant,
}

impl PartitionWatch {
    pub(super) fn new() -> PartitionWatch {
        PartitionWatch { request: None, requested: Instant::now() }
    }
}

impl StreamThread {
    /// Commits and ends the session if an input or an updating view has more partitions than planned.
    /// Ends it without a commit if one was recreated.
    pub(super) fn watch_partitions(&self, session: &mut Session) -> Result<(), SessionError> {
        let WorkerContext { topology, admin, runtime, .. } = &self.context;
        if !topology.has_views() {
            return Ok(());
        }
        let watch = &mut session.partition_watch;
        if watch.request.is_none() && watch.requested.elapsed() >= INTERVAL {
            let topics = &topology.source_topics() | &topology.table_topics();
            let names: Vec<String> = topics.into_iter().map(String::from).collect();
            let admin = admin.clone();
            watch.request = Some(runtime.spawn(async move { admin.describe_topics(&names).await }));
            watch.requested = Instant::now();
        }
        let Some(request) = watch.request.take_if(|request| request.is_finished()) else {
            return Ok(());
        };
        // The next request repeats a failed one.
        let Ok(Ok(topics)) = self.context.wait(request)? else { return Ok(()) };
        // An idle app makes no commit that would detect this.
        let is_replaced = |topic: &&TopicDescription| {
            let planned = session.plan.topic_ids.get(topic.name.as_str());
            topic.error.is_none() && planned.is_some_and(|id| *id != topic.topic_id)
        };
        if let Some(topic) = topics.iter().find(is_replaced) {
            return Err(SessionError::TopicReplaced(topic.name.clone().into()));
        }
        let has_grown = |topic: &TopicDescription| {
            let planned = session.plan.partitions.get(topic.name.as_str());
            planned.is_some_and(|count| topic.partitions.len() > count.unsigned_abs() as usize)
        };
        let Some(topic) = topics.into_iter().find(has_grown) else { return Ok(()) };
        self.commit(session)?;
        Err(SessionError::PartitionsAdded(topic.name))
    }
}

impl WorkerContext {
    /// Stores the partition counts of the updating views in `manifest`, and reports those that have
    /// grown, unless a rebuild that began afterwards deletes their outdated rows.
    pub(super) fn check_view_partitions(&self, manifest: &mut Manifest, plan: &Plan) {
        if !self.topology.has_views() {
            return;
        }
        let mut counts = BTreeMap::new();
        for topic in self.topology.table_topics() {
            let Some(&count) = plan.partitions.get(&topic) else { continue };
            // A recreated topic has another id, and none of the earlier rows.
            let id = plan.topic_id(&topic).to_string();
            let has_grown = manifest.view_partitions.get(&id).is_some_and(|old| *old < count);
            let ends = plan.rebuild.as_ref().and_then(|rebuild| rebuild.tables.get(topic.as_str()));
            let is_rebuilt =
                ends.is_some_and(|ends| ends.offsets.len() == count.unsigned_abs() as usize);
            if has_grown && !is_rebuilt {
                let message = "partitions were added to the topic of an updating view, so a key \
                     that moves keeps an outdated row in its old partition: raise \
                     `processing.stateVersion` to delete those rows";
                self.report(Reason::IncompleteEdit, &topic, message);
            }
            counts.insert(id, count);
        }
        manifest.view_partitions = counts;
    }
}
