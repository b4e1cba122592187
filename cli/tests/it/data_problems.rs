//! Data problems in `vltava up` and `vltava dismiss`.

use crate::process::{Example, Process, vltava};

/// A sink that skips every record, because lines are not JSON.
const SINK: &str = "apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata: {name: copy}
spec:
  connectRef: {name: demo}
  class: FileStreamSink
  config:
    topics: lines
    file: copy.txt
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.json.JsonConverter
    errors.tolerance: all
";

/// Replaces the app of the word count example. It drops every line, because lines have no key.
const APP: &str = "apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: keys}
spec:
  clusterRef: {name: demo}
  sources: [{name: lines, topic: lines}]
  pipelines:
  - name: per-key
    from: lines
    steps:
    - {name: by-key, groupByKey: {}}
    - {name: counts, count: {}}
    to: {topic: word-counts}
";

#[test]
fn once_ends_with_open_problems_of_this_and_earlier_runs() {
    let example = Example::copy("wordcount");
    example.write("copy.yaml", SINK);
    example.write("app.yaml", APP);
    example.write("lines.txt", "one\ntwo\nthree\n");
    let args = ["-f", example.dir(), "--data-dir", &example.data_dir(), "--once"];
    for _ in 0..2 {
        let (status, stderr) = Process::up(args).wait();
        assert!(status.success() && !stderr.contains("all input is processed"), "{stderr}");
        let summary = "done: 2 open data problems (RecordsSkipped in Connector/copy, NullKeys in \
                       StreamsApp/keys)";
        let last_line = stderr.lines().rfind(|line| line.contains(summary));
        assert!(last_line.is_some_and(|line| line.contains("`vltava dismiss`")), "{stderr}");
    }
}

#[test]
fn prints_the_status_of_a_ready_app_when_it_has_a_new_problem() {
    let example = Example::copy("wordcount");
    example.write("app.yaml", APP);
    example.write("lines.txt", "");
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    up.wait_for("all 7 objects ready");
    let before = up.line_count();
    example.append("lines.txt", "one\ntwo\nthree\n");
    let (_, line) = up.wait_for_from(before, "StreamsApp/keys Ready: ");
    assert!(line.contains("data problem: NullKeys"), "{line}");
}

#[test]
fn dismiss_suggests_connector_flag_for_connect_worker() {
    let up = Process::up(["--ephemeral"]);
    let line = up.wait_for("Connect http://");
    let url = line.split_whitespace().find(|word| word.starts_with("http://")).unwrap();
    let output = vltava(&["dismiss", url]);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && stderr.contains("add --connector NAME"), "{stderr}");
}
