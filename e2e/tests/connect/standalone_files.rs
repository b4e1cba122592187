//! The files and commands of docs/guides/connect/standalone.md.

use std::fs;
use std::io::Write;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::platform::{DEADLINE, get};
use e2e::vltava::{self, Server};
use e2e::{process, wait};
use tempfile::TempDir;

const MANUAL: &str = include_str!("../../../docs/guides/connect/standalone.md");

/// A broker and a directory with the documented files.
struct Quickstart {
    _broker: Server,
    dir: TempDir,
    rest: SocketAddr,
}

impl Quickstart {
    fn start() -> Result<Self> {
        let dir = TempDir::new()?;
        let (broker, bootstrap) = vltava::broker(dir.path())?;
        let quickstart = Self { _broker: broker, dir, rest: vltava::free_address()? };
        for block in blocks("properties") {
            let name = block.lines().next().and_then(|line| line.strip_prefix("# "));
            quickstart.append(name.context("a file's name")?, block)?;
        }
        // The last value of a key wins. After a kill, a sink waits for its predecessor's session to
        // expire.
        let own = format!(
            "bootstrap.servers={bootstrap}\nrest.port={}\noffset.flush.interval.ms=200\nconsumer.session.timeout.ms=6000\n",
            quickstart.rest.port()
        );
        quickstart.append("connect-distributed.properties", &own)?;
        let own = format!("{own}offset.storage.file.filename=connect.offsets\n");
        quickstart.append("connect-standalone.properties", &own)?;
        Ok(quickstart)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn append(&self, name: &str, text: &str) -> Result<()> {
        let mut file = fs::File::options().create(true).append(true).open(self.path(name))?;
        Ok(file.write_all(text.as_bytes())?)
    }

    /// Returns a documented command, optionally invoked through the symlink `link`.
    fn command(&self, name: &str, link: Option<&str>) -> Result<Command> {
        let line = blocks("sh").find(|line| line.contains(name)).context("a command")?;
        let words = line.split_whitespace();
        let mut command = vltava::command(words.clone().skip(1))?;
        if let Some(link) = link {
            std::os::unix::fs::symlink(command.get_program(), self.path(link))?;
            command = Command::new(self.path(link));
            command.args(words.skip(2));
        }
        command.current_dir(self.dir.path());
        Ok(command)
    }

    fn worker(&self, name: &str, link: Option<&str>) -> Result<Server> {
        Server::start(self.command(name, link)?, &self.path("worker.log"))?.listens_on(self.rest)
    }

    /// Waits until the sink has written these lines and no others, and the source has committed
    /// them.
    fn until_copied(&self, lines: &str) -> Result<()> {
        wait::until("the lines", DEADLINE, || {
            let written = fs::read_to_string(self.path("test.sink.txt"))?;
            ensure!(written == lines, "the sink has written {written:?}");
            let offsets = get(self.rest, "/connectors/local-file-source/offsets")?;
            ensure!(offsets["offsets"][0]["offset"]["position"] == lines.len(), "{offsets}");
            Ok(())
        })
    }
}

fn blocks(language: &str) -> impl Iterator<Item = &'static str> {
    MANUAL.split("```").filter_map(move |block| block.strip_prefix(language)?.strip_prefix('\n'))
}

#[test]
fn standalone_worker_resumes_from_offset_file_after_kill() -> Result<()> {
    let quickstart = Quickstart::start()?;
    quickstart.append("test.txt", "foo\nbar\n")?;
    let worker = quickstart.worker("connect-standalone", None)?;
    quickstart.until_copied("foo\nbar\n")?;

    let second = process::run(&mut quickstart.command("connect-standalone", None)?, "");
    let rejection = format!("{:#}", second.err().context("a second worker has run")?);
    ensure!(rejection.contains("another worker uses the offsets"), "{rejection}");

    worker.kill()?;
    quickstart.append("test.txt", "Another line\n")?;
    let worker = quickstart.worker("connect-standalone", Some("connect-standalone.sh"))?;
    quickstart.until_copied("foo\nbar\nAnother line\n")?;
    worker.terminate()
}

#[test]
fn reports_connector_file_error_with_line_before_starting() -> Result<()> {
    let quickstart = Quickstart::start()?;
    quickstart.append("connect-file-sink.properties", "tasks.max=none\n")?;
    let ended = process::run(&mut quickstart.command("connect-standalone", None)?, "");
    let rejection = format!("{:#}", ended.err().context("the worker has run")?);
    ensure!(
        rejection.contains("connect-file-sink.properties:7: Invalid value none"),
        "{rejection}"
    );
    Ok(())
}

#[test]
fn distributed_worker_starts_from_its_file() -> Result<()> {
    let quickstart = Quickstart::start()?;
    let worker = quickstart.worker("connect-distributed", Some("connect-distributed"))?;
    wait::until("the worker", DEADLINE, || get(quickstart.rest, "/connectors"))?;
    worker.terminate()
}
