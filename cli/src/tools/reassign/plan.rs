//! Reassignment plans and their JSON format.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::ensure;
use client::{Node, TopicPartition};
use serde::{Deserialize, Serialize};

use crate::tools::json_file;

const ANY_DIR: &str = "any";

/// A broker id and a partition.
pub(super) type Replica = (i32, TopicPartition);
pub(super) type LogDirs = BTreeMap<Replica, String>;

#[derive(Default)]
pub(super) struct Plan {
    pub(super) replicas: BTreeMap<TopicPartition, Vec<i32>>,
    /// Directories of those replicas that need a specific one.
    pub(super) log_dirs: LogDirs,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    topic: String,
    partition: i32,
    replicas: Vec<i32>,
    log_dirs: Option<Vec<String>>,
}

impl Plan {
    pub(super) fn read(path: &Path) -> anyhow::Result<Self> {
        let mut plan = Self::default();
        for Entry { topic, partition, replicas, log_dirs } in json_file::read(path, "partitions")? {
            let id = TopicPartition::new(topic, partition);
            ensure!(!replicas.is_empty(), "the plan has no replicas for {id}");
            ensure!(
                BTreeSet::from_iter(&replicas).len() == replicas.len(),
                "the plan lists a replica of {id} twice"
            );
            ensure!(
                log_dirs.as_ref().is_none_or(|dirs| dirs.len() == replicas.len()),
                "the plan needs one entry in log_dirs for each replica of {id}"
            );
            let dirs = replicas
                .iter()
                .map(|broker| (*broker, id.clone()))
                .zip(log_dirs.unwrap_or_default());
            plan.log_dirs.extend(dirs.filter(|(_, dir)| dir != ANY_DIR));
            ensure!(
                plan.replicas.insert(id.clone(), replicas).is_none(),
                "the plan lists {id} twice"
            );
        }
        Ok(plan)
    }

    pub(super) fn to_json(&self) -> serde_json::Value {
        let entries = self.replicas.iter().map(|(id, replicas)| {
            let dir = |broker: &i32| {
                self.log_dirs.get(&(*broker, id.clone())).map_or(ANY_DIR, String::as_str).to_owned()
            };
            Entry {
                topic: id.topic.to_string(),
                partition: id.partition,
                replicas: replicas.clone(),
                log_dirs: Some(replicas.iter().map(dir).collect()),
            }
        });
        serde_json::json!({"version": 1, "partitions": Vec::from_iter(entries)})
    }

    pub(super) fn topics(&self) -> Vec<String> {
        let mut topics: Vec<_> = self.replicas.keys().map(|id| id.topic.to_string()).collect();
        topics.dedup();
        topics
    }

    pub(super) fn brokers(&self) -> BTreeSet<i32> {
        self.replicas.values().flatten().copied().collect()
    }

    /// Spreads the partitions over `brokers`. Leaders rotate, and each follower goes to the rack
    /// with the fewest replicas of its partition, then to the broker with the fewest followers.
    pub(super) fn spread_over(&self, brokers: &[Node]) -> anyhow::Result<Self> {
        let mut plan = Self::default();
        let mut followers = vec![0_usize; brokers.len()];
        for (position, (id, current)) in self.replicas.iter().enumerate() {
            ensure!(
                (1..=brokers.len()).contains(&current.len()),
                "{id} has {} replicas, but --broker-list has only {} broker(s)",
                current.len(),
                brokers.len()
            );
            let mut chosen = vec![position % brokers.len()];
            for _ in 1..current.len() {
                let replicas_in_rack = |index: usize| {
                    chosen
                        .iter()
                        .filter(|other| brokers[**other].rack == brokers[index].rack)
                        .count()
                };
                let candidates = (1..brokers.len()).map(|step| (position + step) % brokers.len());
                let best = candidates
                    .filter(|index| !chosen.contains(index))
                    .min_by_key(|index| (replicas_in_rack(*index), followers[*index]));
                chosen.extend(best.inspect(|index| followers[*index] += 1));
            }
            plan.replicas
                .insert(id.clone(), chosen.iter().map(|index| brokers[*index].id).collect());
        }
        Ok(plan)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spreads_leaders_evenly_and_replicas_across_uneven_racks() {
        let node = |(id, rack): (i32, &str)| Node {
            id,
            host: String::new(),
            port: 0,
            rack: Some(rack.to_owned()),
        };
        let brokers = [(0, "a"), (1, "a"), (2, "a"), (3, "b")].map(node);
        let replicas = (0..12).map(|index| (TopicPartition::new("t", index), vec![8, 9])).collect();
        let current = Plan { replicas, ..Plan::default() };
        let proposed = current.spread_over(&brokers).unwrap().replicas;
        assert!(proposed.values().all(|ids| ids.len() == 2 && (ids[0] == 3) != (ids[1] == 3)));
        for id in 0..3 {
            assert_eq!(proposed.values().filter(|ids| ids[0] == id).count(), 3);
            assert_eq!(proposed.values().filter(|ids| ids[1] == id).count(), 1);
        }
        assert!(current.spread_over(&brokers[..1]).is_err());
    }
}
