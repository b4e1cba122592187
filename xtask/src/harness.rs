//! Compiles test executables and runs them without Cargo.
//!
//! Cargo runs one executable at a time, and first waits for the lock on the target directory, which
//! a background job can hold for minutes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::{Read, Seek};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;
use std::{fs, thread};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::process::{self, cargo};
use crate::workspace::{self, Package};

/// The slowest test of one executable overlaps with the tests of the next.
const CONCURRENT_EXECUTABLES: usize = 3;
/// Most tests wait for timers and sockets, so one test per core would leave the CPU idle.
const MIN_TEST_THREADS: usize = 4;
/// These tests have dozens of busy threads, which would starve the `laptop` stage next to them.
const NICENESS: &str = "5";

/// The compiled tests of one Cargo target.
#[derive(Debug, Clone)]
pub(crate) struct Executable {
    pub(crate) package: Package,
    target: String,
    path: PathBuf,
}

impl Executable {
    /// Returns a command with the directory and the package variables that Cargo would set.
    pub(crate) fn command(&self) -> Command {
        self.in_package(Command::new(&self.path))
    }

    fn in_package(&self, mut command: Command) -> Command {
        command
            .current_dir(&self.package.dir)
            .env("CARGO_MANIFEST_DIR", &self.package.dir)
            .env("CARGO_PKG_NAME", &self.package.name);
        command
    }

    /// Runs the tests and then prints their output, so that concurrent runs do not interleave.
    fn run(&self, threads: usize) -> Result<()> {
        let name = format!("{} ({})", self.package.name, self.target);
        println!("starting {name}");
        // A pipe would stay open as long as any process that a failed test left behind.
        let mut log = tempfile::tempfile()?;
        let start = Instant::now();
        let mut command = self.in_package(Command::new("nice"));
        command.args(["-n", NICENESS]).arg(&self.path);
        command.args(["--quiet", &format!("--test-threads={threads}")]).stdin(Stdio::null());
        let status = command.stdout(log.try_clone()?).stderr(log.try_clone()?).status();
        let status = status.with_context(|| format!("cannot start {name}"))?;
        let mut output = Vec::new();
        log.rewind()?;
        log.read_to_end(&mut output)?;
        let output = String::from_utf8_lossy(&output);
        println!("finished {name} in {} s\n{}\n", start.elapsed().as_secs(), output.trim());
        ensure!(status.success(), "{name}: {status}");
        Ok(())
    }
}

/// Compiles the tests that `selection` selects. Only the first call for a selection runs Cargo.
pub(crate) fn compile(selection: &[String]) -> Result<Vec<Executable>> {
    static COMPILED: Mutex<BTreeMap<Vec<String>, Vec<Executable>>> = Mutex::new(BTreeMap::new());
    let mut compiled = COMPILED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(executables) = compiled.get(selection) {
        return Ok(executables.clone());
    }
    let mut build = cargo();
    build.args(["test", "--locked", "--no-run", "--message-format=json-render-diagnostics"]);
    println!("$ cargo test --no-run {}", selection.join(" "));
    let messages = process::output(build.args(selection).stderr(Stdio::inherit()))?;
    let executables = parse_executables(&messages, &workspace::packages(&workspace::root())?)?;
    ensure!(!executables.is_empty(), "Cargo built no tests for {selection:?}");
    compiled.insert(selection.to_vec(), executables.clone());
    Ok(executables)
}

/// Returns the test executables in Cargo's JSON messages.
fn parse_executables(messages: &str, packages: &[Package]) -> Result<Vec<Executable>> {
    let mut executables = Vec::new();
    for line in messages.lines() {
        let message: Value = serde_json::from_str(line)?;
        let is_test = message["profile"]["test"] == true;
        let Some(path) = message["executable"].as_str().filter(|_| is_test) else { continue };
        let package = packages.iter().find(|package| message["package_id"] == package.id);
        executables.push(Executable {
            package: package.with_context(|| format!("{path} belongs to no package"))?.clone(),
            target: message["target"]["name"].as_str().unwrap_or_default().to_owned(),
            path: path.into(),
        });
    }
    Ok(executables)
}

/// Returns the command for a suite of the `e2e` crate. Its tests run serially because each starts
/// several servers.
pub(crate) fn e2e(suite: &str, features: &[&str]) -> Result<Command> {
    let mut selection = vec![format!("--test={suite}")];
    selection.extend(features.iter().map(|feature| format!("--features={feature}")));
    let executables = compile(&selection)?;
    let executable = executables.iter().find(|executable| executable.package.name == "e2e");
    let mut command = executable.with_context(|| format!("e2e has no suite {suite}"))?.command();
    command.args(["--test-threads=1", "--nocapture"]).env("RUST_LIB_BACKTRACE", "0");
    Ok(command)
}

/// Runs all the executables, and fails with a list of those that failed.
pub(crate) fn run_concurrently(mut executables: Vec<Executable>) -> Result<()> {
    let threads = thread::available_parallelism()?.get().max(MIN_TEST_THREADS);
    // Large executables tend to run longest. Starting them first keeps the workers busy to the end.
    executables.sort_by_cached_key(|executable| {
        Reverse(fs::metadata(&executable.path).map_or(0, |file| file.len()))
    });
    let queue = Mutex::new(executables.iter());
    let failures = Mutex::new(Vec::new());
    let next = || queue.lock().unwrap_or_else(PoisonError::into_inner).next();
    thread::scope(|scope| {
        for _ in 0..CONCURRENT_EXECUTABLES {
            scope.spawn(|| {
                for error in std::iter::from_fn(next).filter_map(|tests| tests.run(threads).err()) {
                    let mut failures = failures.lock().unwrap_or_else(PoisonError::into_inner);
                    failures.push(format!("{error:#}"));
                }
            });
        }
    });
    let failures = failures.into_inner().unwrap_or_else(PoisonError::into_inner);
    ensure!(failures.is_empty(), "tests failed in:\n  {}", failures.join("\n  "));
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn selects_test_executables_and_reports_each_failure() -> Result<()> {
        let packages = workspace::packages(&workspace::root())?;
        let artifact = |name: &str, is_test: bool, executable: Option<&str>| {
            json!({
                "package_id": packages[0].id,
                "target": {"name": name},
                "profile": {"test": is_test},
                "executable": executable,
            })
        };
        let messages = [
            artifact("library", false, None),
            artifact("binary", false, Some("false")),
            artifact("first", true, Some("false")),
            artifact("second", true, Some("true")),
            artifact("third", true, Some("false")),
            json!({"reason": "build-finished"}),
        ];
        let executables =
            parse_executables(&messages.map(|it| it.to_string()).join("\n"), &packages)?;
        assert_eq!(executables.len(), 3);
        let error = run_concurrently(executables).unwrap_err().to_string();
        let is_reported = ["(first)", "(second)", "(third)"].map(|name| error.contains(name));
        assert_eq!(is_reported, [true, false, true], "{error}");
        Ok(())
    }
}
