//! Files that change while the platform runs.

use rustix::process::Signal;

use crate::process::{Example, Process, run_ok};

#[test]
fn processes_appended_lines_and_manifest_edits() {
    let example = Example::copy("wordcount");
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    let kafka = up.bootstrap();
    up.wait_for("all 7 objects ready");

    example.append("lines.txt", "quicksilver\n");
    example.wait_for_line(&up, "counts.txt", "quicksilver\t1");

    // Change the output file. The old task may keep writing, so append until the new one gets a
    // line.
    let sink = example.read("sink.yaml");
    example.write("sink.yaml", &sink.replace("file: counts.txt", "file: others.txt"));
    up.wait_for("Connector/write-counts Reconciling: configure connector write-counts");
    example.wait_until(&up, "counts in others.txt", |example| {
        example.append("lines.txt", "quicksilver\n");
        !example.read("others.txt").is_empty()
    });

    // Another setting, another file, more partitions.
    let topics = example.read("topics.yaml");
    example.write("topics.yaml", &topics.replace("compact\n", "compact,delete\n"));
    up.wait_for("configure topic word-counts: cleanup.policy=compact,delete");
    let extra = topics.split("---").next().expect("a topic").replace("name: lines", "name: extra");
    example.write("extra.yaml", &extra);
    up.wait_for("Topic/extra Ready: 0 records, 1 partition");
    example.write("extra.yaml", &extra.replace("partitions: 1", "partitions: 2"));
    up.wait_for("grow topic extra to 2 partitions");
    up.wait_for("Topic/extra Ready: 0 records, 2 partitions");
    let described = run_ok(&["topic", "describe", "extra", "-b", &kafka], "");
    assert!(described.lines().any(|line| line.starts_with("1 ")), "{described}");

    // Another version of the app.
    let before = up.line_count();
    let app = example.read("app.yaml");
    example.write("app.yaml", &app.replace("where: value != ''", "where: value.size() > 3"));
    up.wait_for_from(before, "StreamsApp/word-count Reconciling: start app word-count");
    up.wait_for_from(before, "StreamsApp/word-count Ready");
    example.append("lines.txt", "ore mercury\n");
    example.wait_for_line(&up, "others.txt", "mercury\t1");
    let written = example.read("others.txt");
    let is_counted = |line: &str| line.starts_with("ore\t");
    assert!(
        !written.lines().any(is_counted),
        "the new filter lets no short word through:\n{written}"
    );
}

#[test]
fn reports_rereading_of_edited_file() {
    let example = Example::copy("wordcount");
    example.write("lines.txt", "one\ntow\n");
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    up.wait_for("all 7 objects ready");
    example.wait_for_line(&up, "counts.txt", "tow\t1");
    let before = up.line_count();
    example.write("lines.txt", "one\ntwo\n");
    let (_, line) = up.wait_for_from(before, "Connector/read-lines Ready: ");
    assert!(line.contains("read from its start"), "{line}");
}

#[test]
fn invalid_edit_is_rejected_and_pipeline_keeps_running() {
    let example = Example::copy("wordcount");
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    up.wait_for("all 7 objects ready");
    let app = example.read("app.yaml");
    let line =
        1 + app.lines().position(|line| line.contains("where: value != ''")).expect("the filter");
    example.write("app.yaml", &app.replace("where: value != ''", "where: valeu != ''"));
    up.wait_for(&format!("error: {}:{line}: ", example.path("app.yaml").display()));

    example.append("lines.txt", "quicksilver\n");
    example.wait_for_line(&up, "counts.txt", "quicksilver\t1");

    let before = up.line_count();
    example.write("app.yaml", &app);
    up.wait_for_from(before, "StreamsApp/word-count Ready");
}

#[test]
fn app_with_invalid_edit_keeps_running_after_the_broker_restarts() {
    let example = Example::copy("wordcount");
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    up.wait_for("all 7 objects ready");
    let app = example.read("app.yaml");
    example.write("app.yaml", &app.replace("where: value != ''", "where: valeu != ''"));
    up.wait_for(&format!("error: {}:", example.path("app.yaml").display()));

    let before = up.line_count();
    let config = "  config:\n    num.partitions: \"2\"\n  brokers:\n";
    example.write("cluster.yaml", &example.read("cluster.yaml").replace("  brokers:\n", config));
    up.wait_for_from(before, "Cluster/demo Reconciling: restart");
    example.append("lines.txt", "quicksilver\n");
    example.wait_for_line(&up, "counts.txt", "quicksilver\t1");
}

#[test]
fn without_backfill_rejects_incompatible_edit_until_step_is_renamed() {
    let example = Example::copy("wordcount");
    example.write("lines.txt", "quicksilver\n");
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    example.wait_for_line(&up, "counts.txt", "quicksilver\t1");
    let app = example
        .read("app.yaml")
        .replace("  pipelines:\n", "  processing: {backfill: false}\n  pipelines:\n");
    let line = 1 + app.lines().position(|line| line.contains("name: counts")).expect("the step");
    let halves = app.replace("count: {}", "aggregate: {init: '0.0', add: agg + 0.5}").replace(
        "      to:\n",
        "        - {name: whole, mapValues: {value: int(value * 2.0)}}\n      to:\n",
    );
    example.write("app.yaml", &halves);
    let stderr = up.wait_for(&format!("error: {}:{line}: ", example.path("app.yaml").display()));
    assert!(stderr.contains("could not read the store `counts`: its value was long"), "{stderr}");
    example.append("lines.txt", "quicksilver\n");
    example.wait_for_line(&up, "counts.txt", "quicksilver\t2");

    let before = up.line_count();
    example.write("app.yaml", &halves.replace("name: counts", "name: halves"));
    up.wait_for_from(before, "StreamsApp/word-count: the store `counts` is no longer used");
    up.wait_for_from(before, "StreamsApp/word-count: the store `halves` begins empty");
    up.wait_for_from(before, "StreamsApp/word-count Ready");
}

#[test]
fn edit_between_single_runs_rebuilds_the_output() {
    let example = Example::copy("wordcount");
    example.write("lines.txt", "quicksilver ore\n");
    let data = example.data_dir();
    let run = || Process::up(["-f", example.dir(), "--data-dir", &data, "--once"]).wait().0;
    assert!(run().success());
    let tens = "aggregate: {init: '0.0', add: agg + 10.0}\n        - {name: whole, mapValues: {value: int(value)}}";
    let app = example.read("app.yaml").replace("count: {}", tens);
    example.write("app.yaml", &app.replace("where: value != ''", "where: value.size() > 3"));
    assert!(run().success());
    let counts = example.read("counts.txt");
    let last = |word: &str| counts.lines().rev().find_map(|line| line.strip_prefix(word));
    assert_eq!(last("quicksilver\t"), Some("10"), "{counts}");
    assert_eq!(last("ore\t"), Some("null"), "{counts}");

    // A higher version rebuilds once, without another edit.
    let raised = "  processing: {stateVersion: 1}\n  pipelines:\n";
    example.write("app.yaml", &example.read("app.yaml").replace("  pipelines:\n", raised));
    assert!(run().success());
    let rebuilt = example.read("counts.txt");
    let added = rebuilt.strip_prefix(counts.as_str()).expect("the sink only appends");
    let count = added.lines().rev().find_map(|line| line.strip_prefix("quicksilver\t"));
    assert_eq!(count, Some("10"), "{rebuilt}");
    assert!(run().success());
    assert_eq!(example.read("counts.txt"), rebuilt);
}

#[test]
fn rejects_join_with_mismatched_partitions_and_keeps_app_running() {
    let example = Example::copy("wordcount");
    example.write("lines.txt", "quicksilver\n");
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    example.wait_for_line(&up, "counts.txt", "quicksilver\t1");
    let join = "  tables: [{name: names, topic: names}]\n  pipelines:\n    - {name: named, from: lines, to: {topic: word-counts, value: long}, steps: [{name: j, join: {with: names, value: size(right)}}]}\n";
    let topic = "apiVersion: vltava.dev/v1alpha1\nkind: Topic\nmetadata: {name: names}\nspec: {clusterRef: {name: demo}, partitions: 2}\n---\n";
    let app = example.read("app.yaml").replace("  pipelines:\n", join);
    example.write("app.yaml", &format!("{topic}{app}"));
    let stderr = up.wait_for("need the same number of partitions");
    assert!(stderr.contains("`lines` (1)") && stderr.contains("`names` (2)"), "{stderr}");
    example.append("lines.txt", "quicksilver\n");
    example.wait_for_line(&up, "counts.txt", "quicksilver\t2");
}

#[test]
fn removed_objects_stop_and_topics_are_retained() {
    let example = Example::copy("wordcount");
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    let kafka = up.bootstrap();
    up.wait_for("all 7 objects ready");
    for name in ["app.yaml", "sink.yaml", "source.yaml", "topics.yaml"] {
        std::fs::remove_file(example.path(name)).expect("remove the file");
    }
    for object in
        ["StreamsApp/word-count", "Connector/write-counts", "Connector/read-lines", "Topic/lines"]
    {
        up.wait_for(&format!("{object} removed"));
    }
    let topics = run_ok(&["topic", "list", "-b", &kafka], "");
    assert!(topics.contains("word-counts") && topics.contains("lines"), "{topics}");
}

#[test]
fn deletes_topic_with_its_object_when_enabled() {
    let example = Example::copy("wordcount");
    let data = example.data_dir();
    let topics = example.path("topics");
    std::fs::create_dir(&topics).expect("create the directory");
    let topic = |name: &str| {
        format!(
            "apiVersion: vltava.dev/v1alpha1\nkind: Topic\nmetadata: {{name: {name}}}\nspec: {{clusterRef: {{name: demo}}, deletionPolicy: delete}}\n"
        )
    };
    example.write("topics/scratch.yaml", &topic("scratch"));
    example.write("other.yaml", &topic("other"));
    let listed = |up: &Process| run_ok(&["topic", "list", "-b", &up.bootstrap()], "");
    let dir = topics.display().to_string();
    let other = example.path("other.yaml");
    let up = Process::up(["-f", &dir, "--data-dir", &data]);
    up.wait_for("all 1 object ready");
    up.signal(Signal::INT);
    assert!(up.wait().0.success());

    // Running with other files does not delete it.
    let up = Process::up(["-f", &other.display().to_string(), "--data-dir", &data]);
    up.wait_for("all 1 object ready");
    assert!(listed(&up).contains("scratch"));
    up.signal(Signal::INT);
    assert!(up.wait().0.success());

    let up = Process::up(["-f", &dir, "--data-dir", &data]);
    up.wait_for("all 1 object ready");
    std::fs::remove_file(topics.join("scratch.yaml")).expect("remove the file");
    up.wait_for("topic scratch is deleted if it is still missing after 20 s");
    up.wait_for("Topic/scratch removed");
    let left = listed(&up);
    assert!(!left.contains("scratch") && left.contains("other"), "{left}");
}

#[test]
fn retains_topic_redeclared_during_restart() {
    let example = Example::copy("wordcount");
    std::fs::create_dir(example.path("given")).expect("create the directory");
    let text = "apiVersion: vltava.dev/v1alpha1\nkind: Cluster\nmetadata: {name: demo}\nspec:\n  config: {num.partitions: \"2\"}\n---\napiVersion: vltava.dev/v1alpha1\nkind: Topic\nmetadata: {name: scratch}\nspec: {clusterRef: {name: demo}, deletionPolicy: delete}\n";
    example.write("given/all.yaml", text);
    let dir = example.path("given").display().to_string();
    let up = Process::up(["-f", &dir, "--data-dir", &example.data_dir()]);
    up.wait_for("all 2 objects ready");
    let kafka = up.bootstrap();
    run_ok(&["produce", "scratch", "-b", &kafka], "kept\n");

    // Removing the Cluster triggers a restart, and removing the Topic schedules its deletion.
    std::fs::remove_file(example.path("given/all.yaml")).expect("remove the file");
    let connect = up.wait_for("http://");
    let connect = connect.split("http://").nth(1).and_then(|rest| rest.split(' ').next());
    let connect = connect.expect("an address");
    example.wait_until(&up, "restart", |_| std::net::TcpStream::connect(connect).is_err());
    let before = up.line_count();
    example.write("given/all.yaml", text);
    up.wait_for_from(before, "all 2 objects ready");
    let args = ["consume", "scratch", "--from-beginning", "--exit", "-b", &kafka];
    assert_eq!(run_ok(&args, ""), "kept\n");
}
