//! `vltava sql` against a running platform.

mod conversation;
mod prompt;

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use rustix::process::Signal;
use serde_json::{Value, json};

use self::conversation::Conversation;
use crate::process::{Example, Process, run_ok, vltava_with_stdin};

const ORDERS: &str = r#"a:{"id": 9007199254740993, "note": "=1+1", "amount": -0.10}
b:{"id": 2, "note": "", "amount": null}
c:{"id": 3, "note": "東京\u001b[2J", "amount": 7}
"#;
const DECLARATION: &str = "CREATE SOURCE orders (id bigint, note text, amount numeric)";
/// A query that runs for hours in constant memory.
const SLOW_QUERY: &str = "SELECT count(*) FROM generate_series(1, 10000) a, \
    generate_series(1, 10000) b, generate_series(1, 10000) c WHERE a + b + c = 0";

/// A broker with the topic `orders`.
struct Platform {
    _up: Process,
    broker: String,
}

impl Platform {
    fn start() -> Self {
        let up = Process::up(["--ephemeral"]);
        let platform = Self { broker: up.bootstrap(), _up: up };
        run_ok(&["topic", "create", "orders", "-p", "1", "-b", &platform.broker], "");
        platform.produce(ORDERS);
        platform
    }

    fn produce(&self, lines: &str) {
        run_ok(&["produce", "orders", "-k", ":", "-b", &self.broker], lines);
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
        command.args(["sql", "-b", &self.broker]).args(args).env_remove("RUST_LOG");
        command
    }

    /// Returns the exit code, the output and the errors.
    fn run(&self, args: &[&str], input: &str) -> (Option<i32>, String, String) {
        let output = vltava_with_stdin(&[&["sql", "-b", &self.broker], args].concat(), input);
        let text = |bytes| String::from_utf8(bytes).unwrap();
        (output.status.code(), text(output.stdout), text(output.stderr))
    }

    fn run_ok(&self, args: &[&str], input: &str) -> String {
        let (code, output, errors) = self.run(args, input);
        assert_eq!((code, errors.as_str()), (Some(0), ""), "{args:?}");
        output
    }
}

#[test]
fn prints_each_format() {
    let platform = Platform::start();
    let select = |flags: &[&str]| {
        platform.run_ok(&[&["-c", DECLARATION, "-c", "SELECT * FROM orders"], flags].concat(), "")
    };
    let table = [
        r"               id | note          | amount",
        r"------------------+---------------+--------",
        r" 9007199254740993 | =1+1          |  -0.10",
        r"                2 |               |   NULL",
        r"                3 | 東京\u{1b}[2J |      7",
        r"(3 rows)",
    ];
    assert_eq!(select(&[]).lines().collect::<Vec<_>>(), table);
    assert!(select(&["-x"]).starts_with("-[ RECORD 1 ]-\nid     | 9007199254740993\n"));

    let csv = "\"id\",\"note\",\"amount\"\n9007199254740993,\"'=1+1\",-0.10\n2,\"\",\n\
               3,\"東京\x1b[2J\",7\n";
    assert_eq!(select(&["--format", "csv"]), csv);
    assert_eq!(select(&["--format", "csv", "--no-escape-formulas"]), csv.replace("'=", "="));

    let lines: Vec<_> = ORDERS.lines().map(|line| &line[2..]).collect();
    assert_eq!(select(&["--format", "jsonl"]), lines.join("\n") + "\n");
    assert_eq!(select(&["--format", "json"]), format!("[\n{}\n]\n", lines.join(",\n")));
}

#[test]
fn runs_commands_files_and_standard_input_in_order() {
    let platform = Platform::start();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("notepad.sql");
    let text =
        "\u{feff}-- a;\r\nSELECT 'ž;\r\n' AS b;\r\n\\timing off\r\nSELECT count(*) FROM orders";
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(&file, utf16).unwrap();

    let file = file.to_str().unwrap();
    let args =
        ["--format=jsonl", "-c", "-- first\nSELECT 1 a", "-f", file, "-f-", "-c", "SELECT 3 d"];
    assert_eq!(
        platform.run_ok(&args, "SELECT 2 c"),
        "{\"a\": 1}\n{\"b\": \"ž;\\n\"}\n{\"count\": 3}\n{\"c\": 2}\n{\"d\": 3}\n"
    );
    let input = "\u{feff}SELECT 1 a;\n\\q\nSELECT 2 b;";
    assert_eq!(platform.run_ok(&["--format=jsonl"], input), "{\"a\": 1}\n");

    let (code, output, errors) = platform.run(&["-c", "SELECT 1", "-f", "missing.sql"], "");
    assert_eq!((code, output.as_str()), (Some(1), ""));
    assert!(errors.starts_with("error: cannot read missing.sql: "), "{errors}");
}

#[test]
fn error_points_at_its_line_and_stops_the_script() {
    let platform = Platform::start();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("report.sql");
    let text = format!("{DECLARATION};\n\nSELECT id,\n  amuont FROM orders;\nSELECT 1;");
    std::fs::write(&file, text).unwrap();

    let (code, output, errors) = platform.run(&["-f", file.to_str().unwrap()], "");
    assert_eq!((code, output.as_str()), (Some(1), ""));
    let excerpt = "\n  4 |   amuont FROM orders;\n    |   ^\n  hint: ";
    assert!(errors.contains("report.sql:4: ") && errors.contains(excerpt), "{errors}");
}

#[test]
fn failure_after_some_rows_leaves_an_incomplete_result() {
    let platform = Platform::start();
    let query = "SELECT n, 1 / (20000 - n) AS x FROM generate_series(1, 20000) n";
    let (code, output, errors) = platform.run(&["--format", "json", "-c", query], "");
    assert_eq!(code, Some(1));
    assert!(errors.starts_with("error: division by zero"), "{errors}");
    assert!(output.starts_with("[\n{\"n\": 1, ") && !output.contains(']'));
}

#[test]
fn undecodable_record_fails_the_query_unless_it_is_skipped() {
    let platform = Platform::start();
    platform.produce("d:not JSON\n");
    let count = ["--format=jsonl", "-c", DECLARATION, "-c", "SELECT count(id) FROM orders"];
    let (code, _, errors) = platform.run(&count, "");
    assert_eq!(code, Some(1));
    assert!(errors.contains("offset 3"), "{errors}");

    let skip = [&["-c", "SET skip_undecodable = on"], &count[..]].concat();
    let (code, output, errors) = platform.run(&skip, "");
    assert_eq!((code, output.as_str()), (Some(0), "{\"count\": 3}\n"));
    assert!(errors.starts_with("warning: ") && errors.contains("offset 3"), "{errors}");
}

#[test]
fn error_names_the_limit_that_a_flag_sets() {
    let platform = Platform::start();
    let (code, _, errors) = platform.run(&["--query-timeout-seconds=1", "-c", SLOW_QUERY], "");
    assert_eq!(code, Some(1));
    assert!(errors.contains("time"), "{errors}");
}

#[test]
fn full_disk_is_an_error_and_a_closed_pipe_is_not() {
    let platform = Platform::start();
    let full = File::options().write(true).open("/dev/full").unwrap();
    let output = platform.command(&["-c", "SELECT 1"]).stdout(full).output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1));
    assert!(errors.starts_with("error: cannot write to standard output: "), "{errors}");

    let endless = "SELECT * FROM generate_series(1, 2000000000)";
    let mut command = platform.command(&["-c", endless]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    BufReader::new(child.stdout.take().unwrap()).read_line(&mut String::new()).unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
}

#[test]
fn interrupt_ends_a_script_with_code_130() {
    let platform = Platform::start();
    let args = ["-c", "SELECT 'started'", "-c", SLOW_QUERY, "-c", "SELECT 'continued'"];
    let mut script = Conversation::start(platform.command(&args));
    script.expect("(1 row)\n");
    script.signal(Signal::INT);
    assert_eq!(script.wait(), (Some(130), String::new()));
}

#[test]
fn subscription_prints_matching_records_as_they_arrive() {
    let platform = Platform::start();
    let subscribe = "SUBSCRIBE (SELECT _key FROM orders WHERE _key >= 'c') WITH (snapshot = true)";
    let mut script = Conversation::start(platform.command(&["--format=json", "-c", subscribe]));
    assert_eq!(script.expect("}"), "[\n{\"_change\": \"insert\", \"_key\": \"c\"}");
    platform.produce("a:{}\nd:{}\n");
    assert_eq!(script.expect("}"), ",\n{\"_change\": \"insert\", \"_key\": \"d\"}");
    script.signal(Signal::INT);
    assert_eq!(script.wait(), (Some(130), "\n]\n".to_owned()));
}

#[test]
fn reads_and_follows_the_view_of_an_app() {
    let example = Example::copy("sql");
    let args = ["-f", example.dir(), "--data-dir", &example.data_dir()];
    let (status, log) = Process::up([&args[..], &["--once"]].concat()).wait();
    assert!(status.success(), "{log}");
    let up = Process::up(args);
    let platform = Platform { broker: up.bootstrap(), _up: up };
    let flags = ["--resources", example.dir(), "--format=jsonl", "-c"];

    let totals = "SELECT sum(orders) AS orders, sum(total) AS total FROM revenue";
    let output = platform.run_ok(&[&flags[..], &[totals]].concat(), "");
    assert_eq!(output, "{\"orders\": 8, \"total\": 236.58}\n");
    let listing = platform.run_ok(&[&flags[..], &[r"\dt"]].concat(), "");
    let relations: Vec<Value> = listing.lines().map(|line| line.parse().unwrap()).collect();
    assert!(relations.contains(&json!({"name": "revenue", "kind": "view"})), "{listing}");

    let subscribe = "SUBSCRIBE (SELECT region, orders FROM revenue WHERE region = 'Nowhere')";
    let mut script = Conversation::start(platform.command(&[&flags[..], &[subscribe]].concat()));
    example.append("customers.jsonl", "{\"id\": 1, \"region\": \"Nowhere\"}\n");
    script.expect(r#"{"_change": "insert", "region": "Nowhere", "orders": 2}"#);
    example.append("customers.jsonl", "{\"id\": 1, \"region\": \"Bohemia\"}\n");
    script.expect(r#"{"_change": "delete", "region": "Nowhere", "orders": 2}"#);
}

#[cfg(feature = "registry")]
#[test]
fn takes_columns_from_the_registry() {
    let example = crate::sql::example_with_avro_orders();
    for file in ["app.yaml", "sink.yaml"] {
        std::fs::remove_file(example.path(file)).unwrap();
    }
    let args = ["-f", example.dir(), "--data-dir", &example.data_dir(), "--registry-port=0"];
    let (status, log) = Process::up([&args[..], &["--once"]].concat()).wait();
    assert!(status.success(), "{log}");
    let up = Process::up(args);
    let ready = up.wait_for("SchemaRegistry/demo Ready");
    let url = ready.split(' ').find(|word| word.starts_with("http://")).unwrap();
    let platform = Platform { broker: up.bootstrap(), _up: up };

    example.write("client.properties", &format!("schema.registry.url={url}\n"));
    let properties = example.path("client.properties").display().to_string();
    for flag in [["--registry", url], ["--command-config", &properties]] {
        let query = ["--format=jsonl", "-c", "SELECT count(line) FROM orders"];
        assert_eq!(platform.run_ok(&[&flag[..], &query].concat(), ""), "{\"count\": 8}\n");
    }
}
