//! The MySQL exercise works as written.

use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use e2e::database::DatabaseServer;
use e2e::{process, transcript, wait};

const PAGE: &str = include_str!("../../../docs/quickstart/mysql.md");

#[test]
fn copies_a_table_to_a_topic() -> Result<()> {
    let server = DatabaseServer::mysql(&std::env::temp_dir(), None, "--skip-name-resolve")?;
    let client = format!("mariadb --no-defaults -uroot -h127.0.0.1 -P{}", server.port);
    wait::until("the database", Duration::from_secs(60), || {
        process::run(Command::new("sh").args(["-c", &client]), "SELECT 1")
    })?;
    let page = PAGE.replace(":3306", &format!(":{}", server.port));
    transcript::run(&page.replace("$ mysql", &format!("$ {client}")))
}
