//! JavaScript functions in apps and connectors.

use std::process::Command;

use crate::process::{Example, Process, run_ok, vltava};

const GUIDE: &str = include_str!("../../../docs/guides/process/functions.md");

/// Returns whether the pipeline succeeded, and its log.
fn run_once(example: &Example) -> (bool, String) {
    let (status, log) = Process::up(["-f", example.dir(), "--ephemeral", "--once"]).wait();
    (status.success(), log)
}

#[test]
fn the_example_splits_valid_payments() {
    let example = Example::copy("payments");
    assert!(run_ok(&["app", "test", example.dir()], "").contains("2 passed, 0 failed"));
    let (is_ok, log) = run_once(&example);
    assert!(is_ok, "{log}");
    let results = example.read("results.txt");
    let mut amounts: Vec<_> =
        results.lines().filter_map(|line| line.split([':', ',']).nth(1)).collect();
    amounts.sort_unstable();
    assert_eq!(amounts, ["10.00", "33.33", "33.33", "33.34", "9.99"]);
}

#[test]
fn check_reports_the_line_of_a_syntax_error() {
    let example = Example::copy("payments");
    let app = example.read("app.yaml");
    let line = 1 + app.lines().position(|line| line.contains("const first")).unwrap();
    example.write("app.yaml", &app.replace("const first", "const 1st"));
    let output = vltava(&["app", "check", example.dir()]);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1));
    assert!(stderr.contains(&format!("app.yaml:{line}: SyntaxError")), "{stderr}");
}

#[test]
fn a_transformation_runs_only_if_the_worker_allows_it() {
    let example = Example::copy("payments");
    let config = GUIDE.split("```").filter_map(|block| block.strip_prefix("yaml")).nth(1).unwrap();
    example.append("sink.yaml", &config.replace('\n', "\n    "));
    let (is_ok, log) = run_once(&example);
    assert!(!is_ok && log.contains("javascript.allowed=true"), "{log}");

    example.append("cluster.yaml", "  config:\n    javascript.allowed: \"true\"\n");
    let (is_ok, log) = run_once(&example);
    assert!(is_ok, "{log}");
    assert!(example.read("results.txt").contains("\"amount\":##.##"));
}

#[test]
fn a_worker_does_not_log_the_cause_of_a_failed_record() {
    let example = Example::copy("payments");
    let app = Example::copy("payments");
    std::fs::remove_file(example.path("app.yaml")).unwrap();
    app.write(
        "app.yaml",
        &app.read("app.yaml").replace("const compact", "throw new Error(iban); const compact"),
    );
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
    command.args(["streams", "--bootstrap", &up.bootstrap()]);
    command.args(["--state-dir", &app.data_dir(), "--app"]).arg(app.path("app.yaml"));
    let worker = Process::spawn(command);
    worker.wait_for("a record cannot be processed");
    assert!(!worker.stderr().contains("WEST"), "{}", worker.stderr());
}
