use std::path::PathBuf;
use std::sync::Arc;

use super::*;
use crate::up::desired::Desired;
use crate::up::files::Content;
use crate::up::load::load;

fn declared(spec: &str) -> Declared<TopicSpec> {
    let text = format!(
        "apiVersion: vltava.dev/v1alpha1\nkind: Topic\nmetadata: {{name: lines}}\nspec:\n  clusterRef: {{name: demo}}\n{spec}"
    );
    let content: Content = Ok(Arc::from(text));
    let desired = Desired::resolve(load(&[(PathBuf::from("t.yaml"), content)].into()));
    assert!(desired.rejected.is_empty(), "{:?}", desired.rejected);
    desired.topics.into_values().next().unwrap()
}

fn observed(replicas: &[usize], config: &[(&str, &str)]) -> ObservedTopic {
    let partition =
        |replicas: &usize| ObservedPartition { replicas: *replicas, bytes: Some(1 << 20) };
    ObservedTopic {
        partitions: replicas.iter().map(partition).collect(),
        config: config.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect(),
    }
}

fn change(spec: &str, observed: &ObservedTopic) -> Vec<String> {
    match compare(&declared(spec), Some(observed), 3) {
        Outcome::Change(lines) => lines,
        other => panic!("no change: {other:?}"),
    }
}

#[test]
fn creates_missing_topic_and_skips_matching_topic() {
    let spec = "  partitions: 2\n  replicas: 3\n  config: {retention.ms: 5}\n";
    let created = Outcome::Create(
        ["partitions: 2", "replicas: 3", "retention.ms: 5"].map(str::to_owned).to_vec(),
    );
    assert_eq!(compare(&declared(spec), None, 3), created);
    let existing = observed(&[3, 3], &[("retention.ms", "5")]);
    assert_eq!(compare(&declared(spec), Some(&existing), 3), Outcome::Unchanged);
}

#[test]
fn reports_each_change_with_its_cost() {
    let existing = observed(&[1, 1], &[("retention.ms", "5"), ("cleanup.policy", "compact")]);
    let spec =
        "  partitions: 4\n  replicas: 3\n  config: {retention.ms: 6, segment.bytes: 1048576}\n";
    assert_eq!(
        change(spec, &existing),
        [
            "partitions: 2 -> 4 (records with a key may go to another partition than before)",
            "retention.ms: 5 -> 6",
            "segment.bytes: the cluster's default -> 1048576",
            "cleanup.policy: compact -> the cluster's default",
            "replicas: 1 -> 3 (2 partitions to change, 4.0 MiB are copied)",
        ]
    );
}

#[test]
fn matching_partitions_do_not_move_and_unknown_sizes_are_not_zero() {
    let mut existing = observed(&[3, 1, 3], &[]);
    let spec = "  partitions: 3\n  replicas: 3\n";
    assert_eq!(
        change(spec, &existing),
        ["replicas: 1 -> 3 (1 partition to change, 2.0 MiB are copied)"]
    );
    existing.partitions[1].bytes = None;
    assert!(change(spec, &existing)[0].contains("not known"), "{:?}", change(spec, &existing));
    let fewer = change("  partitions: 3\n  replicas: 1\n", &observed(&[3, 3, 3], &[]));
    assert_eq!(fewer, ["replicas: 3 -> 1 (3 partitions to change, nothing is copied)"]);
}

#[test]
fn rejects_invalid_configs_with_line_number() {
    for (config, word) in [
        ("retention.ms: 7d", "retention.ms"),
        ("segment.bytes: 1Gi", "segment.bytes"),
        ("retention.sm: 1000", "did you mean retention.ms?"),
        ("log.retention.hours: 168", "log.retention.hours"),
    ] {
        let spec = format!("  config:\n    {config}\n");
        match compare(&declared(&spec), None, 3) {
            Outcome::Rejected(reason) => {
                assert!(reason.starts_with("t.yaml:7: ") && reason.contains(word), "{reason}");
            }
            other => panic!("{config} is not rejected: {other:?}"),
        }
        // The cluster may support configs that this binary does not, so existing ones are accepted.
        let (key, value) = config.split_once(": ").unwrap();
        assert_eq!(
            compare(&declared(&spec), Some(&observed(&[3], &[(key, value)])), 3),
            Outcome::Unchanged
        );
    }
}

#[test]
fn reports_rejections_with_line_number() {
    let too_few = "  partitions: 2\n  replicas: 1\n  config: {min.insync.replicas: 2}\n";
    for (spec, replicas, line, word) in [
        ("  partitions: 1\n", 1, 6, "cannot remove"),
        ("  partitions: 2\n  replicas: 4\n", 1, 7, "there are 3"),
        (too_few, 3, 7, "fewer copies"),
    ] {
        match compare(&declared(spec), Some(&observed(&[replicas; 2], &[])), 3) {
            Outcome::Rejected(reason) => {
                assert!(reason.starts_with(&format!("t.yaml:{line}: ")), "{reason}");
                assert!(reason.contains(word), "{reason}");
            }
            other => panic!("not rejected: {other:?}"),
        }
    }
    // The same setting is safe for a new topic or one that loses no replicas.
    assert!(matches!(compare(&declared(too_few), None, 3), Outcome::Create(_)));
    let existing = observed(&[1, 1], &[]);
    assert_eq!(change(too_few, &existing), ["min.insync.replicas: the cluster's default -> 2"]);
}
