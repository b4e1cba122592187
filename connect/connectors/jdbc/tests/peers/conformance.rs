//! Connector conformance tests.

use connect_api::config::Config;
use connect_api::{SinkConnector, SinkRecord, SourceConnector};
use connect_jdbc::{JdbcSinkConnector, JdbcSourceConnector};
use connect_testing::{SinkUnderTest, SourceUnderTest, check_sink, check_source};
use futures_util::future::BoxFuture;

use crate::database::Database;
use crate::worker::{consumed, item};

on_both!(source_conforms, sink_conforms);

impl SourceUnderTest for Database {
    fn connector(&self) -> Box<dyn SourceConnector> {
        Box::new(JdbcSourceConnector::default())
    }

    fn config(&self) -> Config {
        self.config("mode=incrementing; batch.max.rows=3")
    }

    fn add(&mut self, count: usize) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.run(&format!(
                "INSERT INTO items (name) VALUES {}",
                vec!["('a')"; count].join(",")
            ))
            .await;
        })
    }
}

impl SinkUnderTest for Database {
    fn connector(&self) -> Box<dyn SinkConnector> {
        Box::new(JdbcSinkConnector)
    }

    fn config(&self) -> Config {
        self.config("insert.mode=upsert; pk.mode=record_key; pk.fields=id")
    }

    fn record(&self, offset: i64) -> SinkRecord {
        consumed(item(offset as i32, Some("a")), offset)
    }

    fn stored(&self) -> BoxFuture<'_, Vec<i64>> {
        Box::pin(async {
            self.run("SELECT id FROM items").await.iter().map(|id| id.parse().unwrap()).collect()
        })
    }

    fn writes_once(&self) -> bool {
        true
    }

    fn stall(&self) -> BoxFuture<'_, Option<Box<dyn Send>>> {
        Box::pin(async {
            // The lock ends with this session.
            let mut client = self.client().await;
            client.run(self.either("BEGIN; LOCK TABLE items", "LOCK TABLES items WRITE")).await;
            Some(Box::new(client) as Box<dyn Send>)
        })
    }

    fn bad_record(&self, offset: i64) -> Option<SinkRecord> {
        Some(consumed(item(offset as i32, Some("too long")), offset))
    }
}

async fn source_conforms(mut db: Database) {
    db.run("CREATE TABLE items (id SERIAL_KEY, name text)").await;
    check_source(&mut db).await;
}

async fn sink_conforms(mut db: Database) {
    db.run("CREATE TABLE items (id int PRIMARY KEY, name varchar(3))").await;
    check_sink(&mut db).await;
}
