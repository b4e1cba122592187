//! Invalid objects are reported with file, line and a hint. Other objects keep running.

use crate::examples::{count_words, last_counts};
use crate::process::{Example, Process, vltava};

const TOPIC: &str = "apiVersion: vltava.dev/v1alpha1\nkind: Topic\nmetadata: {name: NAME}\nspec:\n  clusterRef: {name: demo}\n";

#[test]
fn valid_objects_run_and_exit_code_reports_errors() {
    let example = Example::copy("wordcount");
    let bad = |name: &str, line: &str| format!("{}{line}\n---\n", TOPIC.replace("NAME", name));
    let connector = "apiVersion: vltava.dev/v1alpha1\nkind: Connector\nmetadata: {name: lost}\nspec:\n  connectRef: {name: demo}\n  class: FileStreamSink\n  config:\n    file: lost.txt\n    topics: nowhere\n---\n";
    let text = format!(
        "{}{}{connector}a: [1\n",
        bad("typing-error", "  partitons: 2"),
        bad("no-type", "  partitions: two")
    );
    example.write("bad.yaml", &text);
    let (status, stderr) = Process::up(["-f", example.dir(), "--ephemeral", "--once"]).wait();
    assert_eq!(status.code(), Some(1), "{stderr}");
    let file = example.path("bad.yaml").display().to_string();
    for expected in [
        format!("error: {file}:6: unknown field 'partitons'; did you mean 'partitions'?"),
        format!("error: {file}:13: expected i32, found the text 'two'"),
        format!(
            "error: {file}:23: topic 'nowhere' does not exist; add a Topic object for it, or run: vltava topic create nowhere"
        ),
        "is not valid YAML".to_owned(),
        "error: 4 objects cannot run; see the errors above".to_owned(),
    ] {
        assert!(stderr.contains(&expected), "no '{expected}' in:\n{stderr}");
    }
    assert_eq!(last_counts(&example.read("counts.txt")), count_words(&example.read("lines.txt")));
}

#[test]
fn partitions_cannot_be_reduced() {
    let example = Example::copy("wordcount");
    let topics = example.read("topics.yaml");
    example.write("topics.yaml", &topics.replacen("partitions: 1", "partitions: 3", 1));
    let args = ["-f", example.dir(), "--data-dir", &example.data_dir(), "--once"];
    assert!(Process::up(args).wait().0.success());
    example.write("topics.yaml", &topics);
    let (status, stderr) = Process::up(args).wait();
    assert_eq!(status.code(), Some(1), "{stderr}");
    let expected = format!(
        "error: {}:9: topic 'lines' has 3 partitions and Kafka cannot remove any; set \
         partitions: 3 or create another topic",
        example.path("topics.yaml").display()
    );
    assert!(stderr.contains(&expected), "{stderr}");
}

#[test]
fn platform_runs_without_invalid_broker_settings() {
    let example = Example::copy("wordcount");
    let cluster = example.read("cluster.yaml");
    example.write(
        "cluster.yaml",
        &cluster.replacen("spec:\n", "spec:\n  config:\n    num.partitions: none\n", 1),
    );
    let (status, stderr) = Process::up(["-f", example.dir(), "--ephemeral", "--once"]).wait();
    assert_eq!(status.code(), Some(1), "{stderr}");
    assert!(stderr.contains("cluster.yaml:9: ") && stderr.contains("num.partitions"), "{stderr}");
    assert_eq!(last_counts(&example.read("counts.txt")), count_words(&example.read("lines.txt")));
}

#[test]
fn connectors_keep_running_after_invalid_settings_edit() {
    let example = Example::copy("wordcount");
    let cluster = example.read("cluster.yaml");
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    up.wait_for("all 7 objects ready");
    let invalid = "spec:\n  config:\n    num.partitions: none\n";
    example.write("cluster.yaml", &cluster.replacen("spec:\n", invalid, 1));
    up.wait_for("num.partitions");
    example.append("lines.txt", "unheard\n");
    example
        .wait_until(&up, "the new word", |example| example.read("counts.txt").contains("unheard"));
}

#[test]
fn fails_fast_on_missing_path_or_flag() {
    let output = vltava(&["up", "-f", "no-such-dir", "--ephemeral"]);
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(
        String::from_utf8_lossy(&output.stderr),
        "error: cannot read no-such-dir: No such file or directory\n"
    );
    assert_eq!(vltava(&["up", "--once"]).status.code(), Some(2));
}
