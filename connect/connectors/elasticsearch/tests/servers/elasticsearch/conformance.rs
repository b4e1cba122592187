//! Sink conformance tests.

use connect_api::config::Config;
use connect_api::{SinkConnector, SinkRecord};
use connect_testing::{SinkUnderTest, check_sink};
use e2e::link::{Carries, Link};
use e2e::search::Search;
use futures_util::future::BoxFuture;
use serde_json::json;

use super::sink::{CONFLUENT, config, connector, documents, record};

const TOPIC: &str = "conformance";

struct TestSink<'a>(&'a Search, Link);

struct Stall(Link);

impl Drop for Stall {
    fn drop(&mut self) {
        self.0.carry(Carries::Everything);
    }
}

impl SinkUnderTest for TestSink<'_> {
    fn connector(&self) -> Box<dyn SinkConnector> {
        connector(CONFLUENT)
    }

    fn config(&self) -> Config {
        config(
            &format!("http://{}", self.1.address()),
            "max.buffered.records=100;errors.tolerance=all",
        )
    }

    fn record(&self, offset: i64) -> SinkRecord {
        record(TOPIC, offset, &offset.to_string(), json!({ "n": offset }))
    }

    fn stored(&self) -> BoxFuture<'_, Vec<i64>> {
        Box::pin(async {
            documents(self.0, TOPIC).values().map(|found| found["n"].as_i64().unwrap()).collect()
        })
    }

    fn writes_once(&self) -> bool {
        true
    }

    fn stall(&self) -> BoxFuture<'_, Option<Box<dyn Send>>> {
        self.1.carry(Carries::Nothing);
        Box::pin(async { Some(Box::new(Stall(self.1.clone())) as Box<dyn Send>) })
    }

    fn bad_record(&self, offset: i64) -> Option<SinkRecord> {
        Some(record(TOPIC, offset, "bad", json!({ "n": "no number" })))
    }
}

pub(super) async fn check(search: &Search) {
    check_sink(&mut TestSink(search, Link::to(search.address()).unwrap())).await;
}
