//! Restarts after clean and unclean stops.

use std::net::TcpListener;
use std::os::unix::fs::MetadataExt;

use rustix::process::Signal;

use crate::examples::{count_words, last_counts};
use crate::process::{Example, Process, vltava};

#[test]
fn signals_stop_cleanly_and_next_start_resumes() {
    let example = Example::copy("wordcount");
    let args = ["-f", example.dir(), "--data-dir", &example.data_dir()];
    for signal in [Signal::INT, Signal::TERM] {
        let up = Process::up(args);
        up.wait_for("all 7 objects ready");
        up.signal(signal);
        let (status, stderr) = up.wait();
        assert_eq!(status.code(), Some(0), "{stderr}");
        assert!(stderr.contains("stopped; the next start resumes from here"), "{stderr}");
        example.append("lines.txt", "one more line for the next start\n");
    }
    let (status, stderr) = Process::up(args.iter().copied().chain(["--once"])).wait();
    assert!(status.success(), "{stderr}");
    assert_eq!(last_counts(&example.read("counts.txt")), count_words(&example.read("lines.txt")));
}

#[test]
fn interrupted_run_with_once_fails() {
    let example = Example::copy("wordcount");
    example.append("lines.txt", &"a line that keeps the run busy\n".repeat(500_000));
    let up = Process::up(["-f", example.dir(), "--data-dir", &example.data_dir(), "--once"]);
    up.wait_for(&example.data_dir());
    up.signal(Signal::INT);
    let (status, stderr) = up.wait();
    assert_eq!(status.code(), Some(1), "{stderr}");
    assert!(stderr.contains("stopped before all input was processed"), "{stderr}");
}

#[test]
fn does_not_reread_directory_passed_by_another_path() {
    let example = Example::copy("wordcount");
    let name = example.path("").file_name().expect("a name").to_owned();
    let other = example.path("..").join(name).display().to_string();
    for dir in [example.dir(), &other] {
        let (status, stderr) =
            Process::up(["-f", dir, "--data-dir", &example.data_dir(), "--once"]).wait();
        assert!(status.success(), "{stderr}");
        let expected = count_words(&example.read("lines.txt"));
        assert_eq!(last_counts(&example.read("counts.txt")), expected, "{dir}");
    }
}

#[test]
fn does_not_reread_a_moved_or_copied_project() {
    let example = Example::copy("wordcount");
    std::fs::create_dir(example.path("first")).expect("create the directory");
    for name in ["app.yaml", "cluster.yaml", "sink.yaml", "source.yaml", "topics.yaml", "lines.txt"]
    {
        std::fs::rename(example.path(name), example.path("first").join(name))
            .expect("rename the path");
    }
    let run_with = |dir: &str, flags: &[&str]| {
        let dir = example.path(dir).display().to_string();
        let data = format!("{dir}/data");
        Process::up(["-f", &dir, "--data-dir", &data, "--once"].iter().chain(flags)).wait()
    };
    let run = |dir: &str| run_with(dir, &[]);
    assert!(run("first").0.success());
    std::fs::rename(example.path("first"), example.path("second")).expect("rename the path");
    let (status, stderr) = run("second");
    assert!(status.success(), "{stderr}");
    assert!(!example.path("first").exists(), "the sink kept writing to the old directory");
    let expected = count_words(&example.read("second/lines.txt"));
    assert_eq!(last_counts(&example.read("second/counts.txt")), expected, "{stderr}");

    let copy = |from: &str, to: &str| {
        let mut cp = std::process::Command::new("cp");
        assert!(
            cp.arg("-R").args([from, to].map(|it| example.path(it))).status().unwrap().success()
        );
    };
    copy("second", "third");
    assert!(run("third").0.success());
    assert_eq!(last_counts(&example.read("third/counts.txt")), expected);

    // An edit before the offset makes it another file, even if the offset's checksum still matches.
    copy("third", "fourth");
    example.write(
        "fourth/lines.txt",
        &format!("quicksilver {}", &example.read("third/lines.txt")[12..]),
    );
    let (status, stderr) = run("fourth");
    assert!(!status.success() && stderr.contains("lines.txt was edited"), "{stderr}");
    std::fs::remove_file(example.path("fourth/data/inputs.json")).expect("accept the edit");
    assert!(run("fourth").0.success());
    assert_eq!(last_counts(&example.read("fourth/counts.txt"))["quicksilver"], 1);

    let (status, stderr) = run_with("fourth", &["--reset"]);
    assert!(status.success(), "{stderr}");
    let expected = count_words(&example.read("fourth/lines.txt"));
    assert_eq!(last_counts(&example.read("fourth/counts.txt")), expected);
}

#[test]
fn connector_runs_until_removed_from_passed_files() {
    let example = Example::copy("wordcount");
    let data = example.data_dir();
    let args = ["-f", example.dir(), "--data-dir", &data];
    let stop = |up: Process| {
        up.signal(Signal::INT);
        let (status, stderr) = up.wait();
        assert!(status.success(), "{stderr}");
    };
    let up = Process::up(args);
    up.wait_for("all 7 objects ready");
    stop(up);

    let up = Process::up(["--data-dir", &data]);
    let line = up.wait_for("connector read-lines keeps running");
    assert!(line.contains("curl -X DELETE http://127.0.0.1:"), "{line}");
    stop(up);

    std::fs::remove_file(example.path("source.yaml")).expect("remove the file");
    let up = Process::up(args);
    up.wait_for("Connector/read-lines removed");
    up.wait_for("all 6 objects ready");
    assert!(!up.stderr().contains("keeps running as"), "{}", up.stderr());
    stop(up);
}

#[test]
fn recovers_all_records_after_kill() {
    let example = Example::copy("wordcount");
    let text = example.read("lines.txt");
    let args = ["-f", example.dir(), "--data-dir", &example.data_dir()];
    for _ in 0..3 {
        let before = example.read("counts.txt").len();
        let up = Process::up(args);
        // Wait for some output so that the kill interrupts processing.
        example.wait_until(&up, "more counts", |example| example.read("counts.txt").len() > before);
        up.kill();
        example.append("lines.txt", &text);
    }
    let (status, stderr) = Process::up(args.iter().copied().chain(["--once"])).wait();
    assert!(status.success(), "{stderr}");
    // Lines whose offsets were not committed yet are written again, and counted again.
    let found = last_counts(&example.read("counts.txt"));
    let lines = example.read("lines.txt");
    let lost =
        |(word, count): &(&String, &u64)| found.get(*word).is_none_or(|found| found < *count);
    let expected = count_words(&lines);
    assert_eq!(expected.iter().filter(lost).collect::<Vec<_>>(), [], "in {found:?}");
    assert!(found.keys().all(|word| expected.contains_key(word)), "words that no line has");
}

#[test]
fn rejects_second_instance() {
    let example = Example::copy("wordcount");
    let up = Process::up(["--data-dir", &example.data_dir()]);
    up.bootstrap();
    let output = vltava(&[
        "up",
        "--data-dir",
        &example.data_dir(),
        "--kafka-port",
        "0",
        "--connect-port",
        "0",
    ]);
    assert_eq!(output.status.code(), Some(1));
    let stderr = String::from_utf8_lossy(&output.stderr);
    let expected =
        format!("error: {} is in use by another vltava up (process ", example.data_dir());
    assert!(stderr.starts_with(&expected), "{stderr}");
    assert_eq!(stderr.lines().count(), 1, "{stderr}");
}

#[test]
fn reports_port_conflict_once() {
    let occupied = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = occupied.local_addr().expect("bound").port().to_string();
    for flag in ["--kafka-port", "--connect-port"] {
        let other = if flag == "--kafka-port" { "--connect-port" } else { "--kafka-port" };
        let output = vltava(&["up", "--ephemeral", flag, &port, other, "0"]);
        assert_eq!(output.status.code(), Some(1));
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(stderr.lines().count(), 1, "{stderr}");
        assert!(stderr.contains(&port) && stderr.contains("127.0.0.1"), "{stderr}");
        assert!(stderr.contains("in use"), "{stderr}");
    }
}

#[test]
fn ephemeral_data_is_private_and_deleted_on_exit() {
    let home = tempfile::tempdir().expect("create a temporary directory");
    let up = {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_vltava"));
        command.env("TMPDIR", home.path()).args([
            "up",
            "--ephemeral",
            "--kafka-port",
            "0",
            "--connect-port",
            "0",
        ]);
        Process::spawn(command)
    };
    up.bootstrap();
    let entries = std::fs::read_dir(home.path()).expect("listed");
    let shared_bits = entries.map(|entry| entry.unwrap().metadata().unwrap().mode() & 0o077);
    assert_eq!(shared_bits.collect::<Vec<_>>(), [0]);
    up.signal(Signal::TERM);
    assert!(up.wait().0.success());
    assert_eq!(std::fs::read_dir(home.path()).expect("listed").count(), 0);
}
