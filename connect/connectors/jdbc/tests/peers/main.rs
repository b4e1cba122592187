//! The connectors against real servers, which the tests start: Debian's `postgresql-15` and
//! `mariadb-server-core`.
//!
//! With `MYSQLD` set to the program of a MySQL 8 server, that takes MariaDB's place.

/// Makes two tests of each of these functions, one for each database.
macro_rules! on_both {
    ($($name:ident),* $(,)?) => {$(
        mod $name {
            #[tokio::test]
            async fn postgres() {
                super::$name(crate::database::Database::postgres().await).await;
            }

            #[tokio::test]
            async fn mysql() {
                super::$name(crate::database::Database::mysql().await).await;
            }
        }
    )*};
}

mod conformance;
mod connecting;
mod database;
mod debezium;
mod example;
mod keys;
mod late_commits;
mod lookup;
mod offsets;
mod outages;
mod server;
mod sink;
mod source;
mod types;
mod unavailable;
mod worker;
