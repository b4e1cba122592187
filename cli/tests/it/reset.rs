//! `vltava up --reset`, and the failed runs that suggest it.

use std::fs;

use crds::cluster::archive::URL;

use crate::examples::{count_words, last_counts};
use crate::process::{Example, Process, run_ok};

/// Runs the example with `--once`, and returns its exit code and standard error.
fn run(example: &Example, flags: &[&str]) -> (Option<i32>, String) {
    let data = example.data_dir();
    let args = ["-f", example.dir(), "--data-dir", &data, "--once"];
    let (status, stderr) = Process::up(args.iter().chain(flags)).wait();
    (status.code(), stderr)
}

fn assert_runs(example: &Example, flags: &[&str]) {
    let (code, stderr) = run(example, flags);
    assert_eq!(code, Some(0), "{stderr}");
}

/// Asserts that a reset fails with `message`, and keeps the data and the output.
fn assert_rejected(example: &Example, message: &str) {
    let output = example.read("counts.txt");
    let (code, stderr) = run(example, &["--reset"]);
    assert!(code == Some(1) && stderr.contains(message), "{stderr}");
    assert_eq!(example.read("counts.txt"), output);
    assert!(example.path("data/broker/meta.properties").exists());
}

#[test]
fn edited_input_is_rejected_until_a_reset() {
    let example = Example::copy("wordcount");
    example.write("lines.txt", "one\ntow\nthree\nfour\n");
    assert_runs(&example, &["--reset"]);
    example.write("lines.txt", "one\ntwo\nthree\nfour\n");
    let (code, stderr) = run(&example, &[]);
    assert_eq!(code, Some(1), "{stderr}");
    assert!(stderr.contains("lines.txt was edited") && stderr.ends_with(" --reset"), "{stderr}");

    assert_runs(&example, &["--reset"]);
    assert_eq!(last_counts(&example.read("counts.txt")), count_words("one two three four"));
    assert_eq!(example.read("lines.txt"), "one\ntwo\nthree\nfour\n");
}

#[test]
fn failed_records_are_processed_after_a_reset() {
    let example = Example::copy("wordcount");
    let app = example.read("app.yaml");
    example.write("lines.txt", "one two\n");
    example.write("app.yaml", &app.replace("where: value != ''", "where: int(value) > 0"));
    let (code, stderr) = run(&example, &[]);
    assert_eq!(code, Some(1), "{stderr}");
    assert!(stderr.contains("first failure: the record at offset 0"), "{stderr}");
    assert!(stderr.contains("--once --reset"), "{stderr}");

    example.write("app.yaml", &app);
    assert_runs(&example, &["--reset"]);
    assert_eq!(last_counts(&example.read("counts.txt")), count_words("one two"));
    let (_, stderr) = run(&example, &[]);
    assert!(stderr.contains("no new input") && stderr.contains("--once --reset"), "{stderr}");
}

#[test]
fn reset_keeps_what_up_did_not_create() {
    let example = Example::copy("wordcount");
    example.write("counts.txt", "written by the user\n");
    assert_runs(&example, &[]);
    assert_rejected(&example, "counts.txt has lines that the runs");
    fs::remove_file(example.path("counts.txt")).unwrap();

    example.write("data/notes.txt", "mine");
    assert_rejected(&example, "vltava up did not create");
    fs::remove_file(example.path("data/notes.txt")).unwrap();

    let source = example.read("source.yaml");
    example.write("data/streams/in.txt", "mine\n");
    example.write("source.yaml", &source.replace("lines.txt", "data/streams/in.txt"));
    assert_rejected(&example, "it would delete the input");

    example.write("source.yaml", &source.replace("class:", "clas:"));
    assert_rejected(&example, "nothing was started");

    example.write("source.yaml", &source);
    assert_runs(&example, &["--reset"]);
    example.append("counts.txt", "a note\n");
    assert_rejected(&example, "counts.txt has lines that the runs");
}

#[test]
fn reset_keeps_files_in_use() {
    let example = Example::copy("wordcount");
    assert_runs(&example, &[]);
    for name in ["counts.txt", "data/broker/.lock", "data/up.lock"] {
        let file = fs::File::open(example.path(name)).unwrap();
        file.lock().unwrap();
        assert_rejected(&example, "stop it");
        file.unlock().unwrap();
    }
}

#[test]
fn reset_is_not_suggested_for_input_without_a_file() {
    let example = Example::copy("wordcount");
    assert_runs(&example, &[]);
    fs::remove_file(example.path("source.yaml")).unwrap();
    let (_, stderr) = run(&example, &[]);
    assert!(stderr.contains("processing.stateVersion") && !stderr.contains("--reset"), "{stderr}");
}

#[test]
fn reset_is_rejected_if_the_last_run_had_an_archive() {
    let example = Example::copy("wordcount");
    assert_runs(&example, &[]);
    let url = format!("file://{}/archive", example.dir());
    let settings = serde_json::json!({"broker": {"config": {URL: url}}});
    example.write("data/settings.json", &settings.to_string());
    assert_rejected(&example, "archive belongs to the existing data");
}

#[test]
fn edited_input_is_accepted_while_stopped_or_after_a_run_without_once() {
    let example = Example::copy("wordcount");
    example.write("lines.txt", "one\ntow\nthree\nfour\n");
    assert_runs(&example, &[]);
    example.write("lines.txt", "one\ntwo\nthree\nfour\n");

    let source = example.read("source.yaml");
    example.append("source.yaml", "  state: stopped\n");
    assert_runs(&example, &[]);
    example.write("source.yaml", &source);
    let (code, stderr) = run(&example, &[]);
    assert!(code == Some(1) && stderr.contains("one run without --once"), "{stderr}");

    let up = Process::up(["-f", example.dir(), "--data-dir", &example.data_dir()]);
    example.wait_until(&up, "deletion of inputs.json", |example| {
        !example.path("data/inputs.json").exists()
    });
    up.signal(rustix::process::Signal::TERM);
    let (status, stderr) = up.wait();
    assert!(status.success(), "{stderr}");
    assert_runs(&example, &[]);
}

#[test]
fn input_edited_after_a_run_without_once_is_rejected() {
    let example = Example::copy("wordcount");
    example.write("lines.txt", "one\ntow\nthree\nfour\n");
    let up = Process::up(["-f", example.dir(), "--data-dir", &example.data_dir()]);
    up.wait_for("all 7 objects ready");
    up.signal(rustix::process::Signal::INT);
    assert!(up.wait().0.success());
    example.write("lines.txt", "one\ntwo\nthree\nfour\n");
    let (code, stderr) = run(&example, &[]);
    assert!(code == Some(1) && stderr.contains("lines.txt was edited"), "{stderr}");
}

#[test]
fn once_ends_with_a_warning_if_input_was_read_again() {
    let example = Example::copy("wordcount");
    example.write("lines.txt", "one tow\n");
    assert_runs(&example, &[]);
    example.write("lines.txt", "one two\n");
    let (code, stderr) = run(&example, &[]);
    assert_eq!(code, Some(0), "{stderr}");
    let (_, ending) = stderr.split_once("done: ").expect(&stderr);
    assert!(ending.contains("read again from its start") && ending.contains("--reset"), "{stderr}");
}

#[test]
fn renamed_input_or_connector_is_rejected() {
    let example = Example::copy("wordcount");
    assert_runs(&example, &[]);
    let source = example.read("source.yaml");
    let lines = example.read("lines.txt");
    example.write("renamed.txt", &lines);
    for (old, new) in [("lines.txt", "renamed.txt"), ("read-lines", "renamed")] {
        example.write("source.yaml", &source.replace(old, new));
        let (code, stderr) = run(&example, &[]);
        assert!(code == Some(1) && stderr.contains("read the same lines from"), "{stderr}");
    }

    example.write("next.txt", "other lines\n");
    example.write("source.yaml", &source.replace("lines.txt", "next.txt"));
    assert_runs(&example, &[]);
    let expected = count_words(&format!("{lines}other lines"));
    assert_eq!(last_counts(&example.read("counts.txt")), expected);

    example.write("edited.txt", &format!("title\n{lines}"));
    example.write("source.yaml", &source.replace("lines.txt", "edited.txt"));
    let (code, stderr) = run(&example, &[]);
    assert!(code == Some(0) && stderr.contains("edited.txt has most lines of"), "{stderr}");
}

#[test]
fn sink_that_writes_its_own_input_is_rejected() {
    let example = Example::copy("wordcount");
    let lines = example.read("lines.txt");
    std::os::unix::fs::symlink("lines.txt", example.path("link.txt")).unwrap();
    let sink = example.read("sink.yaml");
    let by_pattern = sink.replace("topics: word-counts", "topics.regex: word-.*");
    assert_ne!(sink, by_pattern);
    for (sink, file) in [(&sink, "./lines.txt"), (&sink, "link.txt"), (&by_pattern, "lines.txt")] {
        example.write("sink.yaml", &sink.replace("counts.txt", file));
        let (code, stderr) = run(&example, &[]);
        assert!(code == Some(1) && stderr.contains("read-lines reads this file"), "{stderr}");
    }
    assert_eq!(example.read("lines.txt"), lines);
}

#[test]
fn running_sink_stops_if_its_file_becomes_the_input() {
    let example = Example::copy("wordcount");
    assert_runs(&example, &[]);
    let counts = example.read("counts.txt");
    example.write("source.yaml", &example.read("source.yaml").replace("lines.txt", "counts.txt"));
    let up = Process::up(["-f", example.dir(), "--data-dir", &example.data_dir()]);
    up.wait_for("read-lines reads this file");
    let kafka = up.bootstrap();
    let results = counts.lines().count() + 1;
    let max = format!("--max={results}");
    run_ok(&["consume", "word-counts", "--from-beginning", &max, "-b", &kafka], "");
    up.signal(rustix::process::Signal::TERM);
    up.wait();
    assert_eq!(example.read("counts.txt"), counts);
}

#[test]
fn renamed_input_of_one_line_is_rejected_unless_lines_follow() {
    let example = Example::copy("wordcount");
    example.write("lines.txt", "header\n");
    assert_runs(&example, &[]);
    example.write("next.txt", "header\n");
    example.write("source.yaml", &example.read("source.yaml").replace("lines.txt", "next.txt"));
    let (code, stderr) = run(&example, &[]);
    assert!(code == Some(1) && stderr.contains("read the same lines from"), "{stderr}");

    let source = example.read("source.yaml");
    example.append("lines.txt", "row\n");
    let renamed = source.replace("next.txt", "lines.txt").replace("read-lines", "renamed");
    example.write("source.yaml", &renamed);
    assert_eq!(run(&example, &[]).0, Some(1));

    example.write("source.yaml", &source);
    example.append("next.txt", "row\n");
    assert_runs(&example, &[]);
}

#[test]
fn reset_is_not_suggested_if_a_source_cannot_be_read_again() {
    let example = Example::copy("wordcount");
    let source = example.read("source.yaml").replace("read-lines", "stopped");
    example.write("stopped.yaml", &source.replace("  class:", "  state: stopped\n  class:"));
    assert_runs(&example, &[]);
    let (_, stderr) = run(&example, &[]);
    assert!(stderr.contains("no new input") && !stderr.contains("--reset"), "{stderr}");
}

#[cfg(feature = "jdbc")]
#[test]
fn reset_warns_about_the_targets_that_it_cannot_clear() {
    let example = Example::copy("wordcount");
    example.write(
        "table.yaml",
        "apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata: {name: write-table}
spec:
  connectRef: {name: demo}
  class: io.confluent.connect.jdbc.JdbcSinkConnector
  state: stopped
  config: {topics: word-counts, connection.url: 'jdbc:postgresql://127.0.0.1:1/reports'}
",
    );
    let up = Process::up(["-f", example.dir(), "--data-dir", &example.data_dir(), "--reset"]);
    up.bootstrap();
    let stderr = up.stderr();
    assert!(stderr.contains("does not clear the target of Connector/write-table"), "{stderr}");
    assert!(!stderr.contains("the target of Connector/write-counts"), "{stderr}");
}
