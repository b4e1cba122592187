//! A per-test PostgreSQL server.

use std::net::IpAddr;
use std::os::unix::fs::{MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use tempfile::TempDir;

use crate::process;
use crate::vltava::{Server, free_ports};

/// PostgreSQL cannot run as root.
pub(crate) const NOBODY: u32 = 65534;
/// Its `pg_hba.conf`.
const ACCESS: &str = "host all admin 127.0.0.1/32 trust\nhost all all samenet scram-sha-256\n";

/// A server without fsync that trusts local `admin` and requires passwords from other users.
/// Stopped on drop.
#[derive(Debug)]
pub struct Postgres {
    _server: Server,
    _dir: TempDir,
    programs: PathBuf,
    port: u16,
}

impl Postgres {
    /// Starts the newest version that is installed, on a free port.
    pub fn start() -> Result<Self> {
        Self::launch(programs()?, "C", "127.0.0.1")
    }

    /// Like `start`, but also listens on `address`.
    pub fn start_also_on(address: IpAddr) -> Result<Self> {
        Self::launch(programs()?, "C", &format!("127.0.0.1,{address}"))
    }

    /// Like `start`, with the binaries in `programs` and another locale than `C`.
    pub fn start_from(programs: PathBuf, locale: &str) -> Result<Self> {
        Self::launch(programs, locale, "127.0.0.1")
    }

    fn launch(programs: PathBuf, locale: &str, hosts: &str) -> Result<Self> {
        let dir = TempDir::new()?;
        let user = (dir.path().metadata()?.uid() == 0).then_some(NOBODY);
        chown(dir.path(), user, user)?;
        let command = |name: &str| as_user(user, &programs.join(name), dir.path());
        let options = "-D data -U admin -A trust -E UTF8 --no-sync --locale";
        process::run(command("initdb").args(options.split(' ')).arg(locale), "")?;
        std::fs::write(dir.path().join("data/pg_hba.conf"), ACCESS)?;
        let port = free_ports(1)?;
        let mut server = command("postgres");
        let options = "-D data -c unix_socket_directories= -c fsync=off -c wal_level=logical -c max_connections=300 -p";
        server.args(options.split(' ')).args([&port.to_string(), "-h", hosts]);
        let server = Server::start(server, &dir.path().join("log"))?;
        Ok(Self {
            _server: server.wait_for_log("ready to accept connections")?,
            _dir: dir,
            programs,
            port,
        })
    }

    /// Returns `host:port`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    pub fn port(&self) -> u16 {
        self.port
    }

    /// Runs SQL and returns one `|`-separated line per row.
    pub fn run(&self, database: &str, sql: &str) -> Result<String> {
        let mut psql = Command::new(self.programs.join("psql"));
        psql.args(["-XAtq", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-U", "admin"]);
        process::run(psql.args(["-p", &self.port.to_string(), database]), sql)
    }
}

/// Returns the binary directory of the newest installed version.
pub fn programs() -> Result<PathBuf> {
    let versions = std::fs::read_dir("/usr/lib/postgresql").context("install postgresql")?;
    let programs = versions.flatten().map(|version| version.path().join("bin"));
    programs.filter(|bin| bin.join("initdb").exists()).max().context("install postgresql")
}

pub(crate) fn as_user(user: Option<u32>, program: &Path, dir: &Path) -> Command {
    let mut command = Command::new(program);
    if let Some(user) = user {
        command.uid(user).gid(user);
    }
    command.current_dir(dir);
    command
}
