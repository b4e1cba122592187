//! The everyday tools against a running platform.

use crate::process::{Process, run_ok, vltava, vltava_with_stdin};

#[test]
fn topics_records_and_groups() {
    let up = Process::up(["--ephemeral"]);
    let kafka = up.bootstrap();
    let run = |args: &[&str], input: &str| run_ok(&[args, &["-b", &kafka]].concat(), input);

    assert_eq!(
        run(&["topic", "create", "visits", "-p", "2", "--config", "retention.ms=60000"], ""),
        ""
    );
    let topics = || run(&["topic", "list"], "").lines().map(columns).collect::<Vec<_>>();
    let visits = ["visits", "2", "1"].map(str::to_owned);
    assert_eq!(topics()[0], ["TOPIC", "PARTITIONS", "REPLICAS"]);
    assert!(topics().contains(&visits.into()), "{:?}", topics());
    run(&["topic", "create", "visits", "--if-not-exists"], "");
    let twice = vltava(&["topic", "create", "visits", "-b", &kafka]);
    assert_eq!(twice.status.code(), Some(1));
    let stderr = String::from_utf8_lossy(&twice.stderr);
    assert!(
        stderr.starts_with("error: cannot create topic 'visits': TOPIC_ALREADY_EXISTS"),
        "{stderr}"
    );

    let input = "alice:3\nbob:-1\ncarol:9000000000\n";
    run(&["produce", "visits", "-k", ":", "--value-format", "long", "-c", "zstd"], input);
    let all = [
        "consume",
        "visits",
        "--from-beginning",
        "--exit",
        "--keys",
        "--separator",
        ":",
        "--value-format",
        "long",
    ];
    assert_eq!(sorted(&run(&all, "")), sorted(input));
    let hex =
        run(&["consume", "visits", "--from-beginning", "--exit", "--value-format", "hex"], "");
    assert!(sorted(&hex).contains(&"0000000000000003".to_owned()), "{hex}");

    let first = run(
        &["consume", "visits", "--group", "readers", "--from-beginning", "--max", "2", "--keys"],
        "",
    );
    let rest = run(
        &["consume", "visits", "--group", "readers", "--from-beginning", "--max", "1", "--keys"],
        "",
    );
    let mut keys: Vec<_> =
        first.lines().chain(rest.lines()).filter_map(|line| line.split('\t').next()).collect();
    keys.sort_unstable();
    assert_eq!(keys, ["alice", "bob", "carol"], "each record goes to the group once");

    let groups = run(&["group", "list"], "");
    assert!(groups.lines().any(|line| line.starts_with("readers ")), "{groups}");
    let described = run(&["group", "describe", "readers"], "");
    let lag: i64 = described
        .lines()
        .filter(|line| line.starts_with("visits "))
        .filter_map(|line| line.split_whitespace().last()?.parse::<i64>().ok())
        .sum();
    assert_eq!(lag, 0, "{described}");
    run(&["group", "delete", "readers"], "");
    assert!(!run(&["group", "list"], "").contains("readers"));

    run(
        &[
            "topic",
            "alter",
            "visits",
            "-p",
            "3",
            "--config",
            "cleanup.policy=compact",
            "--reset",
            "retention.ms",
        ],
        "",
    );
    let described = run(&["topic", "describe", "visits"], "");
    assert!(described.contains("cleanup.policy  compact"), "{described}");
    assert!(!described.contains("retention.ms"), "{described}");
    run(&["topic", "delete", "visits"], "");
    assert!(topics().iter().all(|topic| topic[0] != "visits"), "{:?}", topics());
}

fn columns(line: &str) -> Vec<String> {
    line.split_whitespace().map(str::to_owned).collect()
}

fn sorted(text: &str) -> Vec<String> {
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    lines.sort_unstable();
    lines
}

#[test]
fn errors_are_one_sentence() {
    let up = Process::up(["--ephemeral"]);
    let kafka = up.bootstrap();
    for (args, begins) in [
        (
            vec!["consume", "nowhere"],
            "error: cannot read topic 'nowhere': UNKNOWN_TOPIC_OR_PARTITION",
        ),
        (
            vec!["topic", "describe", "nowhere"],
            "error: cannot describe topic 'nowhere': UNKNOWN_TOPIC_OR_PARTITION",
        ),
        (
            vec!["topic", "delete", "nowhere"],
            "error: cannot delete topic 'nowhere': UNKNOWN_TOPIC_OR_PARTITION",
        ),
        (
            vec!["topic", "alter", "nowhere"],
            "error: nothing to change; give --partitions, --config or --reset",
        ),
    ] {
        let output = vltava(&[args.as_slice(), &["-b", &kafka]].concat());
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{args:?}: {stderr}");
        assert!(stderr.starts_with(begins), "{args:?}: {stderr}");
        assert_eq!(stderr.lines().count(), 1, "{args:?}: {stderr}");
    }
    let output = vltava(&["topic", "list", "-b", "nowhere"]);
    assert_eq!(String::from_utf8_lossy(&output.stderr), "error: \"nowhere\" is not host:port\n");
}

#[test]
fn files_are_appended_and_read() {
    let dir = tempfile::tempdir().expect("create a temporary directory");
    let path = dir.path().join("new/lines.txt").display().to_string();
    run_ok(&["file", "append", &path], "one\n");
    run_ok(&["file", "append", &path], "two\n");
    assert_eq!(run_ok(&["file", "cat", &path], ""), "one\ntwo\n");
    let missing = vltava(&["file", "cat", "missing.txt"]);
    assert_eq!(missing.status.code(), Some(1));
    assert!(
        String::from_utf8_lossy(&missing.stderr).starts_with("error: cannot read missing.txt: ")
    );
}

#[test]
fn help_and_completions() {
    for command in [
        "up", "broker", "connect", "streams", "operator", "topic", "produce", "consume", "group",
        "app", "file", "registry",
    ] {
        let help = run_ok(&[command, "--help"], "");
        assert!(help.contains("Usage: vltava") && help.contains("Examples:"), "{command}: {help}");
    }
    for shell in ["bash", "zsh", "fish"] {
        assert!(run_ok(&["completions", shell], "").contains("vltava"));
    }
    assert_eq!(vltava(&["no-such-command"]).status.code(), Some(2));
}

#[test]
fn bootstrap_address_defaults_to_that_of_command_config() {
    let up = Process::up(["--ephemeral"]);
    let kafka = up.bootstrap();
    let config = "--command-config=/dev/stdin";
    run_ok(&["topic", "create", "visits", config], &format!("bootstrap.servers={kafka}"));
    let topics = run_ok(&["topic", "list", config, "-b", &kafka], "bootstrap.servers=");
    assert!(topics.contains("visits"), "{topics}");
}

#[test]
fn alter_rejects_reset_of_unknown_setting() {
    let up = Process::up(["--ephemeral"]);
    let kafka = up.bootstrap();
    run_ok(&["topic", "create", "visits", "-b", &kafka], "");
    run_ok(&["topic", "alter", "visits", "--reset", "retention.ms", "-b", &kafka], "");
    let output = vltava(&["topic", "alter", "visits", "--reset", "retenton.ms", "-b", &kafka]);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && stderr.contains("did you mean 'retention.ms'?"),
        "{stderr}"
    );
}

#[test]
fn alter_changes_nothing_if_a_setting_or_the_partition_count_is_invalid() {
    let up = Process::up(["--ephemeral"]);
    let kafka = up.bootstrap();
    run_ok(&["topic", "create", "visits", "-p", "1", "-b", &kafka], "");
    let alter = ["topic", "alter", "visits", "-p", "4", "-b", &kafka, "--config"];
    assert!(!vltava(&[&alter[..], &["retention.ms=abc"]].concat()).status.success());
    run_ok(&[&alter[..], &["retention.ms=60000"]].concat(), "");
    assert!(!vltava(&[&alter[..], &["retention.ms=1000"]].concat()).status.success());
    let description = run_ok(&["topic", "describe", "visits", "-b", &kafka], "");
    assert!(description.contains("60000"), "{description}");
}

#[test]
fn produce_writes_the_lines_before_an_invalid_one() {
    let up = Process::up(["--ephemeral"]);
    let kafka = up.bootstrap();
    run_ok(&["topic", "create", "numbers", "-p", "1", "-b", &kafka], "");
    let produce = ["produce", "numbers", "--value-format", "json", "-b", &kafka];
    let output = vltava_with_stdin(&produce, "1\n2\n{bad\n4\n");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && stderr.contains("were written: line 3"), "{stderr}");
    let records = run_ok(&["consume", "numbers", "--from-beginning", "--exit", "-b", &kafka], "");
    assert_eq!(records, "1\n2\n");
}

#[test]
fn produce_names_the_first_line_that_a_broker_rejects() {
    let up = Process::up(["--ephemeral"]);
    let kafka = up.bootstrap();
    run_ok(&["topic", "create", "table", "--config", "cleanup.policy=compact", "-b", &kafka], "");
    let produce = ["produce", "table", "--value-format", "json", "-b", &kafka];
    let output = vltava_with_stdin(&produce, "\n\"no key\"\n");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && stderr.contains("'table' from line 2"), "{stderr}");
}

#[test]
fn produce_skips_byte_order_mark_of_json_input() {
    let up = Process::up(["--ephemeral"]);
    let kafka = up.bootstrap();
    run_ok(&["topic", "create", "visits", "-b", &kafka], "");
    run_ok(&["produce", "visits", "--value-format", "json", "-b", &kafka], "\u{feff}[1]\n");
    let records = run_ok(&["consume", "visits", "--from-beginning", "--exit", "-b", &kafka], "");
    assert_eq!(records, "[1]\n");
}
