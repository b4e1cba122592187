//! `vltava up` restores a pipeline from a directory after losing its data.

use std::fs;

use crate::examples::{count_words, last_counts};
use crate::process::{Example, Process, run_ok};

const ARCHIVE: &str = "archive: {url: first, interval: 1s}";
const RECOVERY: &str =
    "archive: {url: second, interval: 1s}\n  bootstrap: {recovery: {source: {url: first}}}";

/// The word count example, with more fields in its Cluster.
fn set_cluster(example: &Example, fields: &str) {
    let original = include_str!("../../../examples/wordcount/cluster.yaml");
    example
        .write("cluster.yaml", &original.replacen("spec:\n", &format!("spec:\n  {fields}\n"), 1));
}

fn object(kind: &str, spec: &str) -> String {
    format!(
        "apiVersion: vltava.dev/v1alpha1\nkind: {kind}\nmetadata: {{name: first}}\n\
         spec: {{clusterRef: {{name: demo}}, {spec}}}\n"
    )
}

fn run_once(example: &Example) -> String {
    let up = Process::up(["-f", example.dir(), "--data-dir", &example.data_dir(), "--once"]);
    let (status, output) = up.wait();
    assert!(status.success(), "{output}");
    output
}

fn start(example: &Example) -> Process {
    let up = Process::up(["-f", example.dir(), "--data-dir", &example.data_dir(), "--no-console"]);
    up.wait_for("objects ready");
    up
}

fn consume(up: &Process, topic: &str) -> String {
    let bootstrap = format!("--bootstrap={}", up.bootstrap());
    run_ok(&["consume", topic, "--from-beginning", "--exit", &bootstrap], "")
}

#[test]
fn recovered_pipeline_resumes_where_the_lost_one_stopped() {
    let example = Example::copy("wordcount");
    set_cluster(&example, ARCHIVE);
    assert!(run_once(&example).contains("archived: the restore point is"));
    let written = example.read("counts.txt");

    fs::remove_dir_all(example.data_dir()).unwrap();
    set_cluster(&example, RECOVERY);
    assert!(run_once(&example).contains("recovery: restored to"));
    assert_eq!(example.read("counts.txt"), written, "nothing is read, counted or written again");

    example.append("lines.txt", "the zugvogel and the zugvogel\n");
    run_once(&example);
    assert_eq!(last_counts(&example.read("counts.txt")), count_words(&example.read("lines.txt")));
    assert_eq!(consume(&start(&example), "lines"), example.read("lines.txt"));
}

#[test]
fn restores_a_topic_from_a_backup_under_another_name() {
    let example = Example::copy("wordcount");
    set_cluster(&example, ARCHIVE);
    run_once(&example);
    example.write("backup.yaml", &object("Backup", "deletionPolicy: retain"));
    run_once(&example);
    let backed_up = example.read("lines.txt");
    example.append("lines.txt", "written after the backup\n");
    run_once(&example);

    let spec = "recoveryTarget: {backup: first}, topics: [{name: lines, newName: copy}]";
    example.write("restore.yaml", &object("Restore", spec));
    let up = start(&example);
    assert_eq!(consume(&up, "copy"), backed_up);
    assert_eq!(consume(&up, "lines"), example.read("lines.txt"));
}

#[test]
fn wrong_source_fails_and_can_be_corrected() {
    let example = Example::copy("wordcount");
    set_cluster(&example, ARCHIVE);
    run_once(&example);
    fs::remove_dir_all(example.data_dir()).unwrap();

    set_cluster(&example, &RECOVERY.replace("first", "frist"));
    let (status, output) =
        Process::up(["-f", example.dir(), "--data-dir", &example.data_dir()]).wait();
    assert!(!status.success() && output.contains("the recovery failed"), "{output}");
    set_cluster(&example, RECOVERY);
    assert!(run_once(&example).contains("recovery: restored to"));
}

/// Starts `vltava up` without data, and returns its output once it has failed.
fn fail_after_disaster(example: &Example) -> String {
    fs::remove_dir_all(example.data_dir()).unwrap();
    let (status, output) =
        Process::up(["-f", example.dir(), "--data-dir", &example.data_dir()]).wait();
    assert!(!status.success(), "{output}");
    output
}

#[test]
fn same_files_lead_to_the_newest_data_after_each_disaster() {
    let example = Example::copy("wordcount");
    set_cluster(&example, ARCHIVE);
    example.write("backup.yaml", &object("Backup", "deletionPolicy: retain"));
    run_once(&example);
    let output = fail_after_disaster(&example);
    assert!(output.contains("move that location to spec.bootstrap.recovery.source"), "{output}");

    set_cluster(&example, RECOVERY);
    example.append("lines.txt", "written between the disasters\n");
    run_once(&example);
    let output = fail_after_disaster(&example);
    assert!(output.contains("is newer than the recovery's source"), "{output}");

    set_cluster(&example, &RECOVERY.replace("second", "third").replace("first", "second"));
    let up = start(&example);
    assert_eq!(consume(&up, "lines"), example.read("lines.txt"));
    up.wait_for("not taken again");
}

#[test]
fn reset_is_not_suggested_with_an_archive() {
    let example = Example::copy("wordcount");
    set_cluster(&example, ARCHIVE);
    run_once(&example);
    let output = run_once(&example);
    assert!(output.contains("no new input") && !output.contains("--reset"), "{output}");
}
