//! Validation errors and their locations.

use super::*;

#[test]
fn rejects_invalid_input_with_line_and_hint() {
    let cases: &[(String, &[&str])] = &[
        (
            topic("lines", "  partitons: 3\n"),
            &["pipeline.yaml:6: unknown field 'partitons'; did you mean 'partitions'?"],
        ),
        (
            topic("lines", "  partitions: 0\n"),
            &["pipeline.yaml:6: 'partitions' must be at least 1, it is 0"],
        ),
        (
            topic("lines", "  partitions: three\n"),
            &["pipeline.yaml:6: expected i32, found the text 'three'"],
        ),
        (
            topic("lines", "  config:\n    unclean.leader.election.enable: [true]\n"),
            &["pipeline.yaml:7: expected a text, a number or a boolean, found a list"],
        ),
        (
            topic("Lines", ""),
            &["pipeline.yaml:3: 'Lines' is not a valid name; use lower-case letters, digits, \
                 '-' and '.', at most 253, beginning and ending with a letter or digit"],
        ),
        (
            format!("{HEAD}kind: Topik\nmetadata: {{name: a}}\n"),
            &["pipeline.yaml:2: unknown kind 'Topik'; did you mean 'Topic'?"],
        ),
        (
            format!("{HEAD}kind: Rebalance\nmetadata: {{name: a}}\n"),
            &[
                "pipeline.yaml:2: unknown kind 'Rebalance'; use one of: Cluster, User, Topic, SchemaRegistry, Connect, Connector, StreamsApp, Backup, ScheduledBackup, Restore",
            ],
        ),
        (
            "apiVersion: vltava.dev/v1\nkind: Topic\nmetadata: {name: a}\n".to_owned(),
            &["pipeline.yaml:1: unknown apiVersion 'vltava.dev/v1'; write vltava.dev/v1alpha1"],
        ),
        (
            "kind: Topic\n".to_owned(),
            &["pipeline.yaml:1: 'apiVersion' is missing; write apiVersion: vltava.dev/v1alpha1"],
        ),
        (
            format!("{HEAD}metadata: {{name: a}}\n"),
            &[
                "pipeline.yaml:1: 'kind' is missing; write one of: Cluster, User, Topic, SchemaRegistry, Connect, Connector, StreamsApp, Backup, ScheduledBackup, Restore",
            ],
        ),
        (
            format!("{HEAD}kind: Topic\nmetadata:\n  labels: {{a: b}}\n"),
            &["pipeline.yaml:3: 'metadata.name' is missing; give the object a name (as text)"],
        ),
        (
            format!("{HEAD}kind: Topic\nmetadata: {{name: a}}\n"),
            &["pipeline.yaml:1: field 'spec' is missing; add it"],
        ),
        (
            format!("{}{}", topic("lines", ""), topic("lines", "  partitions: 2\n")),
            &[
                "pipeline.yaml:9: Topic/lines is already described at pipeline.yaml:3; keep one of the two",
            ],
        ),
        (
            format!("{}{}", topic("lines", ""), topic("same", "  topicName: lines\n")),
            &[
                "pipeline.yaml:9: topic 'lines' is already described at pipeline.yaml:3; keep one of the two",
            ],
        ),
        (
            format!(
                "{}{HEAD}kind: Topic\nmetadata: {{name: b}}\nspec: {{clusterRef: {{name: other}}}}\n",
                topic("a", "")
            ),
            &[
                "pipeline.yaml:10: Cluster 'other' is not here; write 'demo', the one at pipeline.yaml:5",
            ],
        ),
        (
            format!(
                "{HEAD}kind: Cluster\nmetadata: {{name: one}}\nspec: {{}}\n---\n{HEAD}kind: Cluster\nmetadata: {{name: two}}\nspec: {{}}\n"
            ),
            &["pipeline.yaml:8: vltava up runs one cluster, which is Cluster/one at \
                 pipeline.yaml:3; remove this one, or run it in another vltava up"],
        ),
        (
            format!(
                "{HEAD}kind: Cluster\nmetadata: {{name: one}}\nspec:\n  config:\n    log.dirs: /data\n"
            ),
            &[
                "pipeline.yaml:6: config may not set ids, racks, listeners, log.dirs, process.roles or controller.quorum keys: the operator sets them",
            ],
        ),
    ];
    for (text, expected) in cases {
        assert_eq!(errors(text, &Actual::default()), *expected, "{text}");
    }
}

#[test]
fn invalid_yaml_does_not_affect_other_documents() {
    let text = format!("{}a: [1\n---\n{}", topic("first", ""), topic("second", ""));
    let desired = desired(&text);
    assert_eq!(desired.topics.keys().collect::<Vec<_>>(), ["first", "second"]);
    assert_eq!(desired.unidentified.len(), 1);
    let error = desired.unidentified[0].to_string();
    assert!(error.starts_with("pipeline.yaml:"), "{error}");
    assert!(error.contains("this is not valid YAML: "), "{error}");
    assert!(desired.unreadable.contains(&absolute("pipeline.yaml".as_ref())));
}

#[test]
fn ignores_foreign_objects_with_note() {
    let desired = desired("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n");
    assert!(desired.keys().is_empty() && desired.unidentified.is_empty());
    assert_eq!(
        desired.notes,
        ["pipeline.yaml:2: ConfigMap (v1) is left to Kubernetes; vltava up ignores it"]
    );
}

#[test]
fn applies_neither_document_of_a_duplicated_object() {
    let desired = desired(&topic("lines", "").repeat(3));
    assert!(desired.topics.is_empty());
    assert_eq!(Vec::from_iter(desired.rejected.keys()), [&ObjectKey::new(Kind::Topic, "lines")]);
    // The copy can have replaced the Cluster's file, whose settings must then stay.
    assert!(desired.may_be_rejected(Kind::Cluster));
}
