//! Runs the `console` blocks of a page of the manual.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::process;
use crate::vltava::Server;

/// A shell command and the output that the page shows for it.
#[derive(Debug, Default, PartialEq, Eq)]
struct Step {
    command: String,
    output: String,
}

fn steps(page: &str) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    let blocks = page.split("```").filter_map(|block| block.strip_prefix("console\n"));
    for line in blocks.flat_map(|block| block.split_inclusive('\n')) {
        match (steps.last_mut(), line.strip_prefix("$ ")) {
            (Some(step), _) if is_incomplete(&step.command) => step.command += line,
            (_, Some(command)) => {
                steps.push(Step { command: command.to_owned(), ..Step::default() });
            }
            (Some(step), None) => step.output += line,
            (None, None) => {}
        }
    }
    steps
}

fn is_incomplete(command: &str) -> bool {
    command.ends_with("\\\n") || command.contains("<<'EOF'") && !command.ends_with("\nEOF\n")
}

/// Runs the page's commands in an empty directory, and compares any output that the page shows.
///
/// `vltava up` without `--once` keeps running until the end of the page.
pub fn run(page: &str) -> Result<()> {
    let (dir, steps) = (tempfile::tempdir()?, steps(page));
    ensure!(!steps.is_empty(), "the page has no commands");
    let vltava = crate::vltava::command::<&str>([])?;
    let bin = Path::new(vltava.get_program()).parent().context("VLTAVA has no directory")?;
    let path = format!("{}:{}", bin.display(), std::env::var("PATH")?);
    let shell = |script: &str| {
        let mut shell = Command::new("bash");
        shell.args(["-o", "pipefail", "-c", script]).current_dir(&dir).env("PATH", &path);
        shell
    };
    let mut server = None;
    for Step { command, output } in steps {
        if command.starts_with("vltava up") && !command.contains("--once") {
            let log = dir.path().join("up.log");
            server = Some(
                Server::start(shell(&format!("exec {command}")), &log)?.says("Connect http://")?,
            );
        } else {
            let actual = process::run(&mut shell(&command), "")?;
            ensure!(
                output.is_empty() || actual == output,
                "$ {command}{actual}expected:\n{output}"
            );
        }
    }
    server.map_or(Ok(()), Server::terminate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separates_a_here_document_from_the_output() {
        let page = "```sh\n$ no\n```\n```console\n$ cat <<'EOF'\n$ a\nEOF\nb\n```\n";
        assert_eq!(
            steps(page),
            [Step { command: "cat <<'EOF'\n$ a\nEOF\n".into(), output: "b\n".into() }]
        );
    }
}
