//! Starts `vltava` and captures its output.

use std::io::{BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};

/// Timeout that only a hung test reaches.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(120);

/// A running `vltava` command.
pub(crate) struct Process {
    child: Child,
    stderr_lines: Arc<(Mutex<Vec<String>>, Condvar)>,
}

impl Process {
    /// Starts `vltava up` on free ports.
    pub(crate) fn up<S: AsRef<std::ffi::OsStr>>(args: impl IntoIterator<Item = S>) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
        command.args(["up", "--kafka-port", "0", "--connect-port", "0"]).args(args);
        Self::spawn(command)
    }

    pub(crate) fn spawn(mut command: Command) -> Self {
        let mut child = command
            .env_remove("RUST_LOG")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the binary starts");
        let stderr_lines = Arc::new((Mutex::new(Vec::new()), Condvar::new()));
        let stderr = child.stderr.take().expect("piped");
        let shared = Arc::clone(&stderr_lines);
        std::thread::spawn(move || {
            for line in BufReader::new(stderr).lines().map_while(Result::ok) {
                shared.0.lock().expect("no panic while locked").push(line);
                shared.1.notify_all();
            }
        });
        Self { child, stderr_lines }
    }

    /// Waits for a line containing `text`, from line `from`. Returns its index and content.
    pub(crate) fn wait_for_from(&self, from: usize, text: &str) -> (usize, String) {
        let deadline = Instant::now() + TIMEOUT;
        let mut lines = self.stderr_lines.0.lock().expect("no panic while locked");
        loop {
            let found = lines.iter().enumerate().skip(from).find(|(_, line)| line.contains(text));
            if let Some((number, line)) = found {
                return (number, line.clone());
            }
            let remaining = deadline.saturating_duration_since(Instant::now());
            assert!(!remaining.is_zero(), "no '{text}' in stderr:\n{}", lines.join("\n"));
            lines = self
                .stderr_lines
                .1
                .wait_timeout(lines, remaining)
                .expect("no panic while locked")
                .0;
        }
    }

    pub(crate) fn wait_for(&self, text: &str) -> String {
        self.wait_for_from(0, text).1
    }

    /// Returns the number of output lines so far.
    pub(crate) fn line_count(&self) -> usize {
        self.stderr_lines.0.lock().expect("no panic while locked").len()
    }

    pub(crate) fn stderr(&self) -> String {
        self.stderr_lines.0.lock().expect("no panic while locked").join("\n")
    }

    pub(crate) fn bootstrap(&self) -> String {
        let line = self.wait_for("Kafka ");
        line.split_whitespace().nth(1).expect("an address").to_owned()
    }

    pub(crate) fn signal(&self, signal: rustix::process::Signal) {
        let pid = i32::try_from(self.child.id()).expect("a process id");
        let pid = rustix::process::Pid::from_raw(pid).expect("not zero");
        rustix::process::kill_process(pid, signal).expect("signal the process");
    }

    /// Sends SIGKILL.
    pub(crate) fn kill(mut self) {
        self.child.kill().expect("kill the process");
        self.child.wait().expect("wait for the process");
    }

    /// Waits for the process to exit.
    pub(crate) fn wait(mut self) -> (ExitStatus, String) {
        let deadline = Instant::now() + TIMEOUT;
        let status = loop {
            if let Some(status) = self.child.try_wait().expect("poll the process") {
                break status;
            }
            assert!(Instant::now() < deadline, "the process did not exit:\n{}", self.stderr());
            std::thread::sleep(Duration::from_millis(20));
        };
        // The reading thread may be a line behind.
        std::thread::sleep(Duration::from_millis(50));
        (status, self.stderr())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Runs `vltava` to completion with `input`.
pub(crate) fn vltava_with_stdin(args: &[&str], input: &str) -> Output {
    let mut child = Command::new(env!("CARGO_BIN_EXE_vltava"))
        .args(args)
        .env_remove("RUST_LOG")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    let mut stdin = child.stdin.take().expect("piped");
    let text = input.to_owned();
    let writer = std::thread::spawn(move || {
        let _ = stdin.write_all(text.as_bytes());
    });
    let output = child.wait_with_output().expect("wait for the process");
    writer.join().expect("no panic");
    output
}

/// Runs `vltava` to completion.
pub(crate) fn vltava(args: &[&str]) -> Output {
    vltava_with_stdin(args, "")
}

/// Runs a command, asserts success and returns its standard output.
pub(crate) fn run_ok(args: &[&str], input: &str) -> String {
    let output = vltava_with_stdin(args, input);
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

/// A directory with a copy of an example.
pub(crate) struct Example {
    dir: tempfile::TempDir,
}

impl Example {
    pub(crate) fn copy(name: &str) -> Self {
        let dir = tempfile::tempdir().expect("create a temporary directory");
        let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples").join(name);
        for entry in std::fs::read_dir(from).expect("an example") {
            let path = entry.expect("an entry").path();
            let extension = path.extension().and_then(|extension| extension.to_str());
            if matches!(extension, Some("yaml" | "txt" | "jsonl")) {
                std::fs::copy(&path, dir.path().join(path.file_name().expect("a name")))
                    .expect("copied");
            }
        }
        // Discard output left by running the example in place.
        for result in ["counts.txt", "regions.txt", "results.txt"] {
            let _ = std::fs::remove_file(dir.path().join(result));
        }
        Self { dir }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn dir(&self) -> &str {
        self.dir.path().to_str().expect("text")
    }

    pub(crate) fn data_dir(&self) -> String {
        self.path("data").display().to_string()
    }

    pub(crate) fn read(&self, name: &str) -> String {
        let mut text = String::new();
        if let Ok(mut file) = std::fs::File::open(self.path(name)) {
            file.read_to_string(&mut text).expect("text");
        }
        text
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path(name), text).expect("write the file");
    }

    pub(crate) fn append(&self, name: &str, text: &str) {
        let mut file =
            std::fs::OpenOptions::new().append(true).open(self.path(name)).expect("opened");
        file.write_all(text.as_bytes()).expect("appended");
    }

    /// Waits until the file holds a line.
    pub(crate) fn wait_for_line(&self, up: &Process, name: &str, line: &str) {
        let condition = |example: &Self| example.read(name).lines().any(|found| found == line);
        self.wait_until(up, &format!("line '{line}' in {name}"), condition);
    }

    pub(crate) fn wait_until(
        &self,
        up: &Process,
        description: &str,
        condition: impl Fn(&Self) -> bool,
    ) {
        let deadline = Instant::now() + TIMEOUT;
        while !condition(self) {
            assert!(Instant::now() < deadline, "no {description}; stderr:\n{}", up.stderr());
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}
