use std::collections::{BTreeMap, BTreeSet};

use proptest::collection::{btree_map, btree_set, vec};
use proptest::prelude::*;
use protocol::Uuid;

use super::Dialect;
use super::assignment::{Assignment, Plan, PlannedTopic};
use super::position::{Log, Loss, Position};
use super::settings::Settings;
use crate::tests::config;

fn settings(lines: &str) -> Settings {
    Settings::new(Dialect::MirrorMaker, &config(lines)).unwrap()
}

fn selected_topics(
    settings: &Settings,
    topics: &BTreeSet<String>,
    is_same_cluster: bool,
) -> Vec<String> {
    settings.selector.select(&settings.naming, &Vec::from_iter(topics.clone()), is_same_cluster)
}

#[test]
fn never_replicates_internal_or_target_origin_topics() {
    let all = "__consumer_offsets a.checkpoints.internal b.heartbeats b.orders c.b.orders c.orders heartbeats \
        mm2-offset-syncs.b.internal orders orders.b orders.replica";
    let all = all.split(' ').map(str::to_owned).collect();
    assert_eq!(
        selected_topics(&settings(""), &all, false),
        ["c.orders", "heartbeats", "orders", "orders.b"]
    );
    assert_eq!(selected_topics(&settings("topics=order"), &all, false), ["heartbeats"]);
    let identity = settings("replication.policy.class=IdentityReplicationPolicy\ntopics=b.*");
    assert_eq!(selected_topics(&identity, &all, false), ["b.orders", "heartbeats"]);
    assert_eq!(identity.naming.target_name("heartbeats"), "a.heartbeats");
    assert_eq!(identity.naming.target_name("b.orders"), "b.orders");
}

#[test]
fn reports_listed_topic_missing_on_source() {
    let config = config("topic.whitelist=orders, ordres, old\ntopic.blacklist=old");
    let notes = Settings::new(Dialect::Replicator, &config)
        .unwrap()
        .selector
        .notes(&[], &["orders".into()]);
    assert!(matches!(&notes[..], [note] if note.starts_with("ordres is not copied")), "{notes:?}");
}

#[test]
fn detects_reliance_on_replicator_offset_translation() {
    let notes = |lines| {
        let selector = Settings::new(Dialect::Replicator, &config(lines)).unwrap().selector;
        selector.notes(&["__consumer_timestamps".into()], &[]).concat()
    };
    assert!(notes("").contains("MirrorCheckpointConnector"));
    assert_eq!(notes("offset.translator.tasks.max=0"), "");
}

#[test]
fn target_accepts_same_future_timestamps_as_source() {
    let is_excluded =
        |name| settings("").configs.excluded.matches(&format!("message.timestamp.{name}"));
    let names = ["after.max.ms", "before.max.ms", "difference.max.ms", "type"];
    assert_eq!(names.map(is_excluded), [false, true, true, true]);
}

#[test]
fn reports_heartbeat_like_topic_and_can_keep_its_name() {
    let topics = ["device.heartbeats", "heartbeats", "orders"].map(str::to_owned);
    let renamed = |alias, separator| {
        let keys = [
            ("source.cluster.alias", alias),
            ("replication.policy.separator", separator),
            ("replication.policy.class", "IdentityReplicationPolicy"),
            ("source.cluster.bootstrap.servers", "a:9092"),
            ("target.cluster.bootstrap.servers", "b:9092"),
            ("topics", "orders,device.*"),
        ];
        let keys = keys.into_iter().map(|(key, item)| (key.to_owned(), item.to_owned())).collect();
        let Settings { selector, naming, .. } = Settings::new(Dialect::MirrorMaker, &keys).unwrap();
        let unlisted = ["pump_heartbeats", "heartbeats"].map(str::to_owned);
        assert_eq!(
            selector.select(&naming, &unlisted, false).len(),
            usize::from(!alias.is_empty())
        );
        (naming.target_name(&topics[0]), selector.rename_notes(&naming, &topics))
    };
    let (_, notes) = renamed("a", ".");
    assert_eq!(notes.len(), 1, "{notes:?}");
    assert!(notes[0].starts_with("device.heartbeats is copied to a.device.heartbeats,"));
    assert_eq!(renamed("", ""), (topics[0].clone(), Vec::new()));
}

proptest! {
    #![proptest_config(proptest::test_runner::Config { cases: 64, ..crate::seeded() })]

    /// Generates flows between three clusters, including flows from a cluster to itself.
    #[test]
    fn replication_terminates_in_every_topology(
        flows in btree_set((0..3usize, 0..3usize), 1..7),
        first in vec(btree_set("([abc][._]){0,2}(orders|heartbeats)", 0..3), 3),
        separator in "[._]",
    ) {
        let alias = |cluster: usize| ["a", "b", "c"][cluster];
        let flow = |&(from, to): &(usize, usize)| {
            let source = if from == to { "self" } else { alias(from) };
            let lines = format!("source.cluster.alias={source}\ntarget.cluster.alias={}\nreplication.policy.separator={separator}", alias(to));
            (from, to, settings(&lines))
        };
        let (flows, mut clusters): (Vec<_>, _) = (flows.iter().map(flow).collect(), first);
        let mut has_ended = false;
        for _ in 0..10 {
            let before = clusters.clone();
            for (from, to, settings) in &flows {
                let topics = selected_topics(settings, &clusters[*from], from == to);
                clusters[*to].extend(topics.iter().map(|topic| settings.naming.target_name(topic)));
            }
            has_ended = before == clusters;
            if has_ended {
                break;
            }
        }
        prop_assert!(has_ended, "{clusters:?}");
    }

    #[test]
    fn each_partition_has_one_task(topics in btree_map("[a-c0-9._-]{1,6}", 1..5i32, 0..6), tasks in 1..9u32) {
        let target_topic_id = Uuid([7; 16]);
        let planned = topics.iter().map(|(name, &partitions)| (name.clone(), PlannedTopic { partitions, target_topic_id }));
        let configs = Plan { topics: planned.collect(), ..Plan::default() }.task_configs(&config(""), tasks);
        prop_assert!((1..=tasks as usize).contains(&configs.len()));
        let mut found: BTreeMap<String, Vec<i32>> = BTreeMap::new();
        for (partition, id) in configs.iter().flat_map(|config| Assignment::new(config).unwrap().partitions) {
            prop_assert_eq!(id, target_topic_id);
            found.entry(partition.topic.to_string()).or_default().push(partition.partition);
        }
        found.values_mut().for_each(|numbers| numbers.sort_unstable());
        prop_assert_eq!(found, topics.into_iter().map(|(name, count)| (name, Vec::from_iter(0..count))).collect::<BTreeMap<_, _>>());
    }

    #[test]
    fn assignment_is_sticky_when_partitions_are_added(topics in btree_map("[a-z]{1,6}", 4..9i32, 2..6), tasks in 2..5u32) {
        let shares = |skipped, more| {
            let planned = |partitions| PlannedTopic { partitions, target_topic_id: Uuid([7; 16]) };
            let topics = topics.iter().skip(skipped).map(|(name, count)| (name.clone(), planned(count + more))).collect();
            let configs = Plan { topics, ..Plan::default() }.task_configs(&config(""), tasks);
            Vec::from_iter(configs.iter().map(|config| Assignment::new(config).unwrap().partitions))
        };
        for (before, after) in shares(1, 0).iter().zip(shares(0, 1)) {
            prop_assert!(!before.is_empty() && before.iter().all(|item| after.contains(item)));
        }
    }

    #[test]
    fn position_changes_are_reported_and_skip_no_record(
        from in 0..30i64, start in 0..20i64, length in 0..20i64, epoch_end in proptest::option::of(-1..40i64),
        is_new: bool, is_out_of_range: bool, starts_at_end: bool,
    ) {
        let position = Position { next: Some(from), topic_id: Uuid([1; 16]), epoch: Some(0) };
        let topic_id = Uuid([1 + u8::from(is_new); 16]);
        let log = Log { topic_id, bounds: Some((start, start + length)), is_out_of_range, epoch_end };
        let (resumed, loss) = position.resume(log, starts_at_end);
        let next = resumed.next.unwrap();
        prop_assert_eq!(loss.is_none(), resumed == position);
        prop_assert!(next >= start && next <= from.max(start));
        prop_assert!(!is_out_of_range || next <= start + length);
        prop_assert_eq!(is_new, loss == Some(Loss::Recreated { from }) && next == start);
    }
}
