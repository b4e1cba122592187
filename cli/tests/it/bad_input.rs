//! Invalid objects are reported with file, line and a hint. Other objects keep running.

use crate::examples::{count_words, last_counts};
use crate::process::{Example, Process, vltava};

const TOPIC: &str = "apiVersion: vltava.dev/v1alpha1\nkind: Topic\nmetadata: {name: NAME}\nspec:\n  clusterRef: {name: demo}\n";

#[test]
fn once_reports_all_errors_before_it_starts() {
    let example = Example::copy("wordcount");
    let bad = |name: &str, line: &str| format!("{}{line}\n---\n", TOPIC.replace("NAME", name));
    let connector = "apiVersion: vltava.dev/v1alpha1\nkind: Connector\nmetadata: {name: lost}\nspec:\n  connectRef: {name: demo}\n  class: FileStreamSink\n  config:\n    fiel: lost.txt\n    topics: lines\n---\n";
    let text = format!(
        "{}{}{connector}{}a: [1\n",
        bad("typing-error", "  partitons: 2"),
        bad("no-type", "  partitions: two"),
        bad("misspelt", "  config: {cleanup.polcy: compact}")
    );
    example.write("bad.yaml", &text);
    let (status, stderr) = Process::up(["-f", example.dir(), "--ephemeral", "--once"]).wait();
    assert_eq!(status.code(), Some(1), "{stderr}");
    let file = example.path("bad.yaml").display().to_string();
    for expected in [
        format!("error: {file}:6: unknown field 'partitons'; did you mean 'partitions'?"),
        format!("error: {file}:13: expected i32, found the text 'two'"),
        format!(r#"error: {file}:22: unknown key "fiel"; did you mean "file"?"#),
        "did you mean cleanup.policy?".to_owned(),
        "is not valid YAML".to_owned(),
        "error: nothing was started; correct the 6 errors above, then run: ".to_owned(),
    ] {
        assert!(stderr.contains(&expected), "no '{expected}' in:\n{stderr}");
    }
    assert!(!example.path("counts.txt").exists() && !stderr.contains("data in"), "{stderr}");
}

#[test]
fn once_ends_with_the_cause_if_the_broker_rejects_a_topic() {
    let example = Example::copy("wordcount");
    let args = ["-f", example.dir(), "--ephemeral", "--once"];
    // Only the broker knows that it has no archive.
    let config = "  config: {remote.storage.enable: 'true'}\n";
    let sink = "---\napiVersion: vltava.dev/v1alpha1\nkind: Connector\nmetadata: {name: copy}\nspec:\n  connectRef: {name: demo}\n  class: FileStreamSink\n  config: {file: copy.txt, topics: tiered}\n";
    example.write("more.yaml", &format!("{}{config}{sink}", TOPIC.replace("NAME", "tiered")));
    let (status, stderr) = Process::up(args).wait();
    assert_eq!(status.code(), Some(1), "{stderr}");
    let (_, ending) = stderr.split_once("error: 2 objects cannot run:").expect(&stderr);
    for text in ["remote.storage.enable", "cannot start without Topic/tiered", "then run: "] {
        assert!(ending.contains(text), "{stderr}");
    }
    assert_eq!(last_counts(&example.read("counts.txt")), count_words(&example.read("lines.txt")));
}

#[test]
fn once_ends_with_suggestions_for_misspelt_connector_keys() {
    let example = Example::copy("wordcount");
    example.write("sink.yaml", &example.read("sink.yaml").replace("line.format", "line.fromat"));
    let (status, stderr) = Process::up(["-f", example.dir(), "--ephemeral", "--once"]).wait();
    assert!(status.success(), "{stderr}");
    let (_, ending) = stderr.split_once("done: ").expect(&stderr);
    let expected = r#"sink.yaml:13: unknown key "line.fromat"; did you mean "line.format"?"#;
    assert!(ending.contains(expected), "{stderr}");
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
fn once_starts_nothing_with_invalid_broker_settings() {
    let example = Example::copy("wordcount");
    let cluster = example.read("cluster.yaml");
    example.write(
        "cluster.yaml",
        &cluster.replacen("spec:\n", "spec:\n  config:\n    num.partitions: none\n", 1),
    );
    let (status, stderr) = Process::up(["-f", example.dir(), "--ephemeral", "--once"]).wait();
    assert_eq!(status.code(), Some(1), "{stderr}");
    assert!(stderr.contains("cluster.yaml:9: ") && stderr.contains("num.partitions"), "{stderr}");
    assert!(stderr.contains("nothing was started"), "{stderr}");
    assert!(!example.path("counts.txt").exists(), "{stderr}");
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
