//! The prompt, on a pseudo-terminal from util-linux's `script`.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use super::{Conversation, DECLARATION, Platform, SLOW_QUERY};

const PROMPT: &str = "vltava=> ";
const CTRL_C: &str = "\x03";
const CTRL_D: &str = "\x04";
const UP: &str = "\x1b[A";

/// Opens the prompt, with its history in `state`. `arguments` is shell text.
fn open(platform: &Platform, state: &Path, arguments: &str) -> Conversation {
    let mut script = Command::new("script");
    let command = format!("exec \"$VLTAVA\" sql -b {} {arguments}", platform.broker);
    script.args(["--quiet", "--return", "--command", &command]).arg(state.join("typescript"));
    script.env("VLTAVA", env!("CARGO_BIN_EXE_vltava")).env("SHELL", "/bin/sh");
    script.env("TERM", "xterm").env("XDG_STATE_HOME", state).env_remove("RUST_LOG");
    script.current_dir(state);
    let mut prompt = Conversation::start(script);
    prompt.expect(PROMPT);
    prompt
}

/// Types `keys`, and waits for `text` and the next prompt. Returns the output until then.
fn enter(prompt: &mut Conversation, keys: &str, text: &str) -> String {
    prompt.send(keys);
    prompt.expect(text) + &prompt.expect(PROMPT)
}

#[test]
fn runs_statements_and_commands_and_survives_errors() {
    let platform = Platform::start();
    let state = tempfile::tempdir().unwrap();
    let mut prompt = open(&platform, state.path(), "");

    enter(&mut prompt, "\\?\r", "Describe the columns");
    enter(&mut prompt, "\\dt\r", " orders ");
    enter(&mut prompt, &format!("{DECLARATION};\r"), "\nCREATE TABLE\r");
    enter(&mut prompt, "\\d orders\r", "| numeric ");
    enter(&mut prompt, "\\nothing\r", "unknown command");
    prompt.send("SELECT note\r");
    prompt.expect("vltava-> ");
    enter(&mut prompt, "FROM missing;\r", "2 | FROM missing;\r\n    |      ^");

    enter(&mut prompt, "\\x\r", "Expanded display is on.");
    enter(&mut prompt, "\\timing\r", "Timing is on.");
    let output = enter(&mut prompt, "SEL\t max(orders.no\t) AS n FROM ord\t;\r", "Time: ");
    assert!(output.contains("n | 東京\\u{1b}[2J\r\n"), "{output:?}");
    prompt.send("\\q\r");
    assert_eq!(prompt.wait().0, Some(0));
}

#[test]
fn ctrl_c_cancels_the_statement_and_keeps_the_session() {
    let platform = Platform::start();
    let state = tempfile::tempdir().unwrap();
    let mut prompt = open(&platform, state.path(), "--format csv");
    enter(&mut prompt, &format!("{DECLARATION};\r"), "\nCREATE TABLE\r");

    prompt.send(&format!("{SLOW_QUERY};\r"));
    prompt.expect("% 0 records");
    enter(&mut prompt, CTRL_C, "The statement was cancelled.");

    prompt.send("SUBSCRIBE orders WITH (snapshot = true);\r");
    prompt.expect("\"insert\",3,\"東京\\u{1b}[2J\",7\r\n");
    prompt.expect("Waiting for changes");
    platform.produce("d:{\"id\": 4}\n");
    prompt.expect("\"insert\",4,,\r\n");
    enter(&mut prompt, CTRL_C, "The statement was cancelled.");

    prompt.send("SELECT 'unfinished\r");
    prompt.expect("vltava-> ");
    enter(&mut prompt, CTRL_C, "\n");
    enter(&mut prompt, "SELECT count(id) FROM orders;\r", "\"count\"\r\n4\r\n");
    prompt.send(CTRL_D);
    assert_eq!(prompt.wait().0, Some(0));
}

#[test]
fn history_is_private_and_keeps_whole_statements() {
    let platform = Platform::start();
    let state = tempfile::tempdir().unwrap();
    let history = state.path().join("vltava/sql_history");

    enter(&mut open(&platform, state.path(), "--no-history"), "SELECT 1;\r", "(1 row)");
    assert!(!history.exists());

    let mut first = open(&platform, state.path(), "");
    first.send("SELECT 6 *\r");
    first.expect("vltava-> ");
    enter(&mut first, "7;\r", " 42\r\n");
    assert_eq!(history.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    enter(&mut open(&platform, state.path(), ""), &format!("{UP}\r"), " 42\r\n");
}
