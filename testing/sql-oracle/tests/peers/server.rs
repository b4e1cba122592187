//! A temporary PostgreSQL server that listens only on a Unix socket.

use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::{Duration, Instant};
use std::{env, thread};

use anyhow::{Context, Result, ensure};
use tokio_postgres::Config;

/// The major version that defines our results.
pub(crate) const VERSION: &str = "15";
/// PostgreSQL cannot run as root.
const NOBODY: u32 = 65534;
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// Stops the server and removes its files on drop.
#[derive(Debug)]
pub(crate) struct Server {
    programs: PathBuf,
    dir: PathBuf,
    user: Option<u32>,
    process: Option<Child>,
}

impl Server {
    pub(crate) fn start() -> Result<Self> {
        let mut programs = PathBuf::from(format!("/usr/lib/postgresql/{VERSION}/bin"));
        if !programs.join("initdb").exists() {
            programs = test_install::conda("postgresql", VERSION)?;
        }
        let dir = env::temp_dir().join(format!("sql-oracle-{:08x}", fastrand::u32(..)));
        fs::create_dir(&dir)?;
        let user = (dir.metadata()?.uid() == 0).then_some(NOBODY);
        let mut server = Self { programs, dir, user, process: None };
        chown(&server.dir, user, user)?;

        let options = "-D data -U admin -A trust -E UTF8 --locale=C.UTF-8 --no-sync";
        let output = server.command("initdb").args(options.split(' ')).output();
        let output = output.context("cannot start initdb")?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "initdb failed: {errors}");

        let log_path = server.dir.join("log");
        let options = "-D data -c listen_addresses= -c fsync=off -c unix_socket_permissions=0700";
        let mut postgres = server.command("postgres");
        postgres.args(options.split(' ')).args(["-p", "5432", "-k"]).arg(&server.dir);
        server.process = Some(postgres.stderr(File::create(&log_path)?).spawn()?);
        let start = Instant::now();
        loop {
            let log = fs::read_to_string(&log_path)?;
            if log.contains("ready to accept connections") {
                return Ok(server);
            }
            ensure!(start.elapsed() < START_TIMEOUT, "PostgreSQL did not start:\n{log}");
            thread::sleep(Duration::from_millis(20));
        }
    }

    pub(crate) fn config(&self) -> Config {
        let mut config = Config::new();
        config.host_path(&self.dir).user("admin").dbname("postgres");
        config
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(self.programs.join(program));
        if let Some(user) = self.user {
            command.uid(user).gid(user);
        }
        command.current_dir(&self.dir);
        command
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Some(mut process) = self.process.take() {
            // Unlike a kill, this also ends the server's children and frees its shared memory.
            drop(self.command("pg_ctl").args(["stop", "-D", "data", "-m", "immediate"]).output());
            drop(process.kill());
            drop(process.wait());
        }
        drop(fs::remove_dir_all(&self.dir));
    }
}
