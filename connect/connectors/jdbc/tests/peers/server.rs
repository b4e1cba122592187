//! One server of each kind for all tests.

use std::env::temp_dir;
use std::path::PathBuf;
use std::sync::LazyLock;

pub(crate) use e2e::database::DatabaseServer as Server;

pub(crate) static POSTGRES: LazyLock<Server> =
    LazyLock::new(|| Server::postgres(&temp_dir(), "-c max_prepared_transactions=4").unwrap());

pub(crate) static MYSQL: LazyLock<Server> = LazyLock::new(|| mysql("--skip-log-bin"));

/// A separate server, because the default time zone is global.
pub(crate) static MYSQL_EAST_OF_UTC: LazyLock<Server> =
    LazyLock::new(|| mysql("--skip-log-bin --default-time-zone=+02:00"));

fn mysql(options: &str) -> Server {
    let mysqld = std::env::var_os("MYSQLD").map(PathBuf::from);
    Server::mysql(&temp_dir(), mysqld.as_deref(), options).unwrap()
}
