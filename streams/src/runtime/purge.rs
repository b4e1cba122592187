//! Deletes records of repartition topics once they were read, as Kafka Streams does.
//!
//! Records before the committed offsets are reflected in state and changelogs, and are never
//! reread.

use crate::platform::{Admin, Handle, JoinHandle};
use crate::topology::{InternalTopicKind, Topology};
use client::TopicPartition;
use protocol::Str;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(super) struct Purge {
    /// The app's own repartition topics. Nothing else is ever deleted.
    topics: BTreeSet<Str>,
    /// Offsets up to which records can be deleted.
    read: BTreeMap<TopicPartition, i64>,
    running: Option<JoinHandle<()>>,
}

impl Purge {
    pub(super) fn new(topology: &Topology, application_id: &str) -> Purge {
        let internal = topology.internal_topics(application_id).into_iter();
        let repartition_topics =
            internal.filter(|topic| topic.kind == InternalTopicKind::Repartition);
        Purge { topics: repartition_topics.map(|topic| topic.name).collect(), ..Purge::default() }
    }

    pub(super) fn on_commit<'a>(
        &mut self,
        offsets: impl Iterator<Item = (&'a TopicPartition, &'a i64)>,
    ) {
        let purgeable = offsets.filter(|(id, next)| self.topics.contains(&id.topic) && **next > 0);
        self.read.extend(purgeable.map(|(id, next)| (id.clone(), *next)));
    }

    /// Deletes in the background, one request at a time. A later request covers a failed one.
    pub(super) fn start(&mut self, runtime: &Handle, admin: &Admin) {
        let is_running = self.running.as_ref().is_some_and(|running| !running.is_finished());
        if self.read.is_empty() || is_running {
            return;
        }
        let before: Vec<_> = std::mem::take(&mut self.read).into_iter().collect();
        let admin = admin.clone();
        self.running = Some(runtime.spawn(async move {
            match admin.delete_records(&before).await {
                Ok(results) => {
                    for (id, error) in
                        results.into_iter().filter_map(|(id, r)| Some((id, r.err()?)))
                    {
                        tracing::info!(topic = %id.topic, partition = id.partition, %error,
                            "records that were read are not deleted yet");
                    }
                }
                Err(error) => tracing::info!(%error, "records that were read are not deleted yet"),
            }
        }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn purges_only_the_apps_repartition_topics() {
        let builder = crate::StreamsBuilder::new();
        let lines = builder.stream::<String, String>("other-repartition");
        lines.group_by("by", |k: String, v: String| (v, k)).count("counts").to_stream().to("out");
        let mut purge = Purge::new(&builder.build().unwrap(), "app");
        let names = ["other-repartition", "app-by-repartition", "app-counts-changelog", "out"];
        let offsets = names.map(|name| (TopicPartition::new(name, 0), 5));
        purge.on_commit(offsets.iter().map(|(id, next)| (id, next)));
        let expected = BTreeMap::from([(TopicPartition::new("app-by-repartition", 0), 5)]);
        assert_eq!(purge.read, expected);
    }
}
