//! Configuration and assignment of files to tasks.

use connect_api::{Connector, OffsetMap, SourceConnector};
use object_stores::Cloud;

use super::{GENERIC, config};
use crate::source::ObjectSourceConnector;
use crate::source::settings::Settings;

/// Returns the topic, partition and offset that the tasks derive for a file.
fn streams(more: &[(&str, &str)], path: &str) -> Vec<(String, Option<i32>, i64)> {
    let tasks = ObjectSourceConnector(Cloud::S3).task_configs(&config(more), 3).unwrap();
    let streams = tasks
        .iter()
        .filter_map(|task| Settings::new(Cloud::S3, task).unwrap().selection.stream(path));
    streams.map(|(stream, first)| (stream.topic.to_string(), stream.partition, first)).collect()
}

#[test]
fn assigns_each_sink_file_to_one_task() {
    let own = [("topics.dir", " /a/b/ "), ("file.delim", "-")];
    for partition in 0..4 {
        let path = format!("a/b/x.keys.y-1/day=3/x.keys.y-1-{partition}-0000000120.json.gz");
        assert_eq!(streams(&own, &path), [("x.keys.y-1".to_owned(), Some(partition), 120)]);
    }
    assert_eq!(streams(&[], "topics/renamed/p/t+1+2.json"), [("t".to_owned(), Some(1), 2)]);
    for other in [
        "t/partition=0/t+0+1.keys.json",
        "t/p/t+0+1.headers.avro",
        "t/p/.t+0.json",
        "t+0+1.json",
        "t/_SUCCESS",
    ] {
        assert_eq!(streams(&[], &format!("topics/{other}")), [], "{other}");
    }
}

#[test]
fn routes_file_to_first_topic_matching_whole_path() {
    let rules =
        [GENERIC[0], ("topic.regex.list", r"short:in/\d{1,2}\.json , any: in/.*|x:y, short:z,")];
    let topics =
        |path| streams(&rules, path).into_iter().map(|found| found.0).collect::<Vec<_>>().concat();
    let found = ["in/12.json", "in/123.json", "x:y", "z", "zz", "in/_vltava/ledger"].map(topics);
    assert_eq!(found, ["short", "any", "any", "short", "", ""]);
    assert_eq!(
        ObjectSourceConnector(Cloud::S3).uses(&config(&rules)).topics_written,
        ["short", "any"]
    );
    assert_eq!(ObjectSourceConnector(Cloud::S3).task_configs(&config(&rules), 9).unwrap().len(), 2);
}

#[test]
fn reports_each_invalid_value() {
    let cases: [&[(&str, &str)]; 9] = [
        &[("mode", "all")],
        &[("topic.regex.list", "t:.*")],
        &[GENERIC[0], ("topic.regex.list", "")],
        &[GENERIC[0], ("topic.regex.list", "t:a)|(b")],
        &[GENERIC[0], GENERIC[1], ("store.kafka.keys", "true")],
        &[("store.kafka.headers", "true"), ("headers.format.class", "OrcFormat")],
        &[("topics.dir", "a/../b")],
        &[("behavior.on.error", "retry")],
        &[("file.metadata.headers.enable", "true")],
    ];
    for invalid in cases {
        let problems = ObjectSourceConnector(Cloud::S3).validate(&config(invalid));
        assert!(
            problems.len() == 1 && problems[0].0 == invalid[invalid.len() - 1].0,
            "{problems:?}"
        );
    }
}

#[test]
fn rejects_offset_of_another_connector() {
    let map = |json: &str| serde_json::from_str::<OffsetMap>(json).unwrap();
    let alter = |offset| {
        ObjectSourceConnector(Cloud::S3)
            .alter_offsets(&config(&[]), &[(map(r#"{"folder":"","topic":"t"}"#), offset)])
    };
    assert!(alter(Some(map(r#"{"position":3}"#))).is_err());
    assert!(alter(None).is_ok());
}
