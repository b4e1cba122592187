//! `vltava repair`.

use std::fs;
use std::process::Command;

use rustix::process::Signal;

use crate::process::{Example, Process, run_ok, vltava};

fn stop(up: Process) {
    up.signal(Signal::INT);
    assert!(up.wait().0.success());
}

#[test]
fn shows_the_loss_of_a_short_log_and_repairs_it_only_on_confirmation() {
    let example = Example::copy("wordcount");
    let data = example.data_dir();
    let broker = format!("{data}/broker");
    let up = Process::up(["--data-dir", &data]);
    let kafka = up.bootstrap();
    run_ok(&["topic", "create", "lines", "-p", "1", "-b", &kafka], "");
    for line in ["one\n", "two\n"] {
        run_ok(&["produce", "lines", "-b", &kafka], line);
    }
    let busy = vltava(&["repair", &broker]);
    assert!(String::from_utf8_lossy(&busy.stderr).contains("in use by another process"));
    assert_eq!(run_ok(&["repair", "-b", &kafka], ""), "No problem found.\n");
    stop(up);
    assert_eq!(run_ok(&["repair", &broker], ""), "No problem found.\n");

    let segment = example.path("data/broker/lines-0/00000000000000000000.log");
    let mut bytes = fs::read(&segment).unwrap();
    bytes.truncate(bytes.len() - 5);
    fs::write(&segment, &bytes).unwrap();
    let declined = vltava(&["repair", &broker]);
    let plan = String::from_utf8_lossy(&declined.stdout);
    assert!(!declined.status.success() && plan.contains("Offsets 1 to 1"), "{plan}");
    assert_eq!(fs::read(&segment).unwrap(), bytes);

    let applied = run_ok(&["repair", &broker, "--yes"], "");
    let kept = applied.lines().find_map(|line| line.strip_prefix("The original files are in "));
    let original = format!("{}/00000000000000000000.log", kept.unwrap().trim_end_matches('.'));
    assert_eq!(fs::read(original).unwrap(), bytes);
    assert_eq!(run_ok(&["repair", &broker], ""), "No problem found.\n");
    let up = Process::up(["--data-dir", &data]);
    let consume = ["consume", "lines", "--from-beginning", "--exit", "-b", &up.bootstrap()];
    assert_eq!(run_ok(&consume, ""), "one\n");
}

#[test]
fn waits_for_the_first_health_check_of_a_broker() {
    let example = Example::copy("wordcount");
    let data = example.data_dir();
    let up = Process::up(["--data-dir", &data]);
    let kafka = up.bootstrap();
    run_ok(&["topic", "create", "lines", "-p", "1", "-b", &kafka], "");
    run_ok(&["produce", "lines", "-b", &kafka], "one\n");
    stop(up);
    let segment = example.path("data/broker/lines-0/00000000000000000000.log");
    let bytes = fs::read(&segment).unwrap();
    fs::write(&segment, &bytes[..bytes.len() - 5]).unwrap();

    let up = Process::up(["--data-dir", &data]);
    let output = vltava(&["repair", "-b", &up.bootstrap()]);
    let plan = String::from_utf8_lossy(&output.stdout);
    assert!(!output.status.success() && plan.contains("logs cannot be opened"), "{plan}");
}

#[test]
fn reports_a_broker_that_is_fenced_during_the_inspection_as_offline() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let start = |id: usize, flags: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
        command.args(["broker", "--cluster-id=shop", "--listen=127.0.0.1:0"]).args(flags);
        command.arg(format!("--node-id={id}")).arg("--data-dir").arg(dirs[id].path());
        Process::spawn(command)
    };
    let voter = start(0, &[]);
    let line = voter.wait_for("the broker serves");
    let kafka = line.split_whitespace().find_map(|word| word.strip_prefix("address=")).unwrap();
    let servers = format!("--set=controller.quorum.bootstrap.servers={kafka}");
    let broker = start(1, &["--join-only", &servers]);
    broker.wait_for("registered with the controller");
    broker.kill();

    let output = vltava(&["repair", "-b", kafka]);
    let plan = String::from_utf8_lossy(&output.stdout);
    assert!(!output.status.success() && plan.contains("Broker 1 is offline."), "{plan}");
}

#[test]
fn partition_option_needs_a_topic_that_has_the_partition() {
    let example = Example::copy("wordcount");
    let data = example.data_dir();
    let up = Process::up(["--data-dir", &data]);
    let kafka = up.bootstrap();
    run_ok(&["topic", "create", "lines", "-p", "1", "-b", &kafka], "");
    let existing = ["repair", "-b", &kafka, "--topic", "lines", "--partition", "0"];
    assert_eq!(run_ok(&existing, ""), "No problem found.\n");
    let unknown = vltava(&["repair", "-b", &kafka, "--topic", "lines", "--partition", "1"]);
    assert!(String::from_utf8_lossy(&unknown.stderr).contains("has no partition 1"));
    let without_topic = vltava(&["repair", "-b", &kafka, "--partition", "0"]);
    assert!(String::from_utf8_lossy(&without_topic.stderr).contains("--topic"));
}
