//! Runs programs to completion with stdin, a timeout and captured output.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom, Write};
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

/// Time after which a program is killed. It is shorter than the five minutes of a rebalance
/// timeout, so that a command that waits for one fails.
const TIMEOUT: Duration = Duration::from_mins(3);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A program's exit status and output.
#[derive(Debug)]
pub struct Finished {
    pub status: ExitStatus,
    pub stdout: String,
    pub stderr: String,
}

/// Runs a program with `input` on stdin. Fails with its output on a nonzero exit.
pub fn run(command: &mut Command, input: &str) -> Result<String> {
    run_within(command, input, TIMEOUT)
}

/// Like [`run`], for a program that needs another timeout.
pub fn run_within(command: &mut Command, input: &str, timeout: Duration) -> Result<String> {
    let finished = try_run_within(command, input, timeout)?;
    if !finished.status.success() {
        bail!(
            "{command:?} failed ({})\n{}\n{}",
            finished.status,
            finished.stdout.trim(),
            finished.stderr.trim()
        );
    }
    Ok(finished.stdout)
}

/// Runs a program with `input` on stdin, accepting any exit status. Fails on timeout.
pub fn try_run(command: &mut Command, input: &str) -> Result<Finished> {
    try_run_within(command, input, TIMEOUT)
}

fn try_run_within(command: &mut Command, input: &str, timeout: Duration) -> Result<Finished> {
    // Use files instead of pipes, so that output needs no concurrent reader.
    let mut stdin = tempfile::tempfile()?;
    let mut stdout = tempfile::tempfile()?;
    let mut stderr = tempfile::tempfile()?;
    stdin.write_all(input.as_bytes())?;
    stdin.seek(SeekFrom::Start(0))?;
    let mut child = command
        .stdin(Stdio::from(stdin))
        .stdout(Stdio::from(stdout.try_clone()?))
        .stderr(Stdio::from(stderr.try_clone()?))
        .spawn()
        .with_context(|| format!("cannot start {command:?}"))?;
    let deadline = Instant::now() + timeout;
    let status = loop {
        if let Some(status) = child.try_wait()? {
            break status;
        }
        if Instant::now() > deadline {
            child.kill()?;
            child.wait()?;
            bail!(
                "{command:?} did not end within {} s\n{}\n{}",
                timeout.as_secs(),
                text(&mut stdout)?.trim(),
                text(&mut stderr)?.trim()
            );
        }
        std::thread::sleep(POLL_INTERVAL);
    };
    Ok(Finished { status, stdout: text(&mut stdout)?, stderr: text(&mut stderr)? })
}

fn text(file: &mut File) -> Result<String> {
    file.seek(SeekFrom::Start(0))?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passes_stdin_and_captures_stdout() {
        assert_eq!(run(&mut Command::new("cat"), "a\nb\n").unwrap(), "a\nb\n");
    }

    #[test]
    fn failure_includes_output() {
        let error = run(Command::new("sh").args(["-c", "echo no >&2; exit 3"]), "").unwrap_err();
        assert!(error.to_string().contains("no"), "{error}");
    }
}
