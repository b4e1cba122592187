use connect_api::config::Config;
use connect_api::{Connector, SchemaAndValue, SinkConnector, SinkRecord};
use connect_hdfs::HdfsSinkConnector;
use connect_testing::{SinkUnderTest, check_sink};
use e2e::link::{Carries, Link};
use futures_util::future::BoxFuture;

use super::files::TopicDir;
use super::server::SHARED;
use super::task::{BY_COUNTRY, config, order, record};

const TOPIC: &str = "conformance";

struct Sink(Link, TopicDir);

struct Stall(Link);

impl Drop for Stall {
    fn drop(&mut self) {
        self.0.carry(Carries::Everything);
    }
}

impl SinkUnderTest for Sink {
    fn connector(&self) -> Box<dyn SinkConnector> {
        Box::new(HdfsSinkConnector)
    }

    fn config(&self) -> Config {
        config(self.0.address(), &format!("{BY_COUNTRY};flush.size=1"))
    }

    fn record(&self, offset: i64) -> SinkRecord {
        record(TOPIC, offset, order(offset))
    }

    fn stored(&self) -> BoxFuture<'_, Vec<i64>> {
        Box::pin(async { self.1.numbers().unwrap() })
    }

    fn writes_once(&self) -> bool {
        true
    }

    fn stall(&self) -> BoxFuture<'_, Option<Box<dyn Send>>> {
        self.0.carry(Carries::Nothing);
        Box::pin(async { Some(Box::new(Stall(self.0.clone())) as _) })
    }

    fn max_buffered(&self) -> usize {
        10
    }

    fn bad_record(&self, offset: i64) -> Option<SinkRecord> {
        Some(record(TOPIC, offset, SchemaAndValue::NULL))
    }
}

#[test]
fn sink_conforms() {
    let mut sink = Sink(Link::to(SHARED.address(0)).unwrap(), TopicDir::new(&SHARED, TOPIC));
    tokio::runtime::Runtime::new().unwrap().block_on(check_sink(&mut sink));
}

#[test]
fn validation_checks_hdfs_connectivity() {
    let link = Link::to(SHARED.address(0)).unwrap();
    let check = || HdfsSinkConnector.validate_live(&config(link.address(), ""));
    assert_eq!(check(), []);
    link.carry(Carries::NoAnswers);
    assert_eq!(check()[0].0, "hdfs.url");
}
