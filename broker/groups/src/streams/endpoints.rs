//! Which process answers interactive queries for which partitions (`application.server`).

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

use protocol::Str;
use protocol::messages::streams_group_heartbeat_response::{
    Endpoint, EndpointToPartitions, TopicPartition,
};
use xxhash_rust::xxh3::Xxh3;

use super::group::StreamsGroup;
use super::member::Member;
use super::task::{Role, Task, by_subtopology};
use super::topology::inputs;
use crate::consumer::Topics;

/// A number that changes with a member's part in [`StreamsGroup::endpoints`]; 0 when it has none.
pub(super) fn digest(member: &Member) -> u64 {
    let Some(endpoint) = &member.profile.user_endpoint else { return 0 };
    let mut hash = Xxh3::new();
    (&endpoint.host, endpoint.port).hash(&mut hash);
    member.progress.assigned.keys().for_each(|task| task.hash(&mut hash));
    hash.finish()
}

impl StreamsGroup {
    /// The `EndpointInformationEpoch`, which members only send back. It is a hash, not a counter: so it means the same to the next
    /// coordinator, though no record has it. 0 while no member has an endpoint.
    pub(super) fn endpoints_epoch(&self) -> i32 {
        match self.endpoints_digest {
            0 => 0,
            digest => (((digest ^ self.epoch.metadata_hash as u64) >> 33) as i32).max(1),
        }
    }

    /// Each endpoint with the input partitions of the tasks that its members may run.
    pub(super) fn endpoints(&self, topics: &dyn Topics) -> Vec<EndpointToPartitions> {
        let mut by_endpoint: BTreeMap<(&Str, u16), BTreeSet<&Task>> = BTreeMap::new();
        for member in self.members.values() {
            if let Some(endpoint) = &member.profile.user_endpoint {
                let tasks = by_endpoint.entry((&endpoint.host, endpoint.port)).or_default();
                tasks.extend(member.progress.assigned.keys());
            }
        }
        let entry = |((host, port), tasks): ((&Str, u16), BTreeSet<&Task>)| EndpointToPartitions {
            user_endpoint: Endpoint { host: host.clone(), port },
            active_partitions: self.partitions(&tasks, Role::Active, topics),
            standby_partitions: self.partitions(&tasks, Role::Standby, topics),
        };
        by_endpoint.into_iter().map(entry).collect()
    }

    fn partitions(
        &self,
        tasks: &BTreeSet<&Task>,
        role: Role,
        topics: &dyn Topics,
    ) -> Vec<TopicPartition> {
        let mut all = Vec::new();
        for (id, numbers) in by_subtopology(tasks.iter().copied(), role, |id, of| (id, of)) {
            let subtopology = self.topology.as_ref().and_then(|of| of.subtopology(&id));
            for name in subtopology.into_iter().flat_map(inputs) {
                // A subtopology has as many tasks as its widest input has partitions.
                let count = topics.by_name(name).map_or(0, |topic| topic.partitions);
                let partitions: Vec<i32> = numbers.iter().copied().filter(|n| *n < count).collect();
                if !partitions.is_empty() {
                    all.push(TopicPartition { topic: name.clone(), partitions });
                }
            }
        }
        all
    }
}
