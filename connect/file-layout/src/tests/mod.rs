mod directories;
mod parsers;
mod places;
mod rotation;
mod schemas;

use connect_api::config::{Config, ConfigProblem};
use connect_api::{SchemaAndValue, TopicPartition, Value};

use self::parsers::record;
use crate::Layout;

/// From `key=value; key=value`.
fn parse(pairs: &str) -> Result<Layout, Vec<ConfigProblem>> {
    let pairs = ["flush.size=3"].into_iter().chain(pairs.split("; "));
    let pairs = pairs.filter_map(|pair| pair.split_once('='));
    Layout::parse(&pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect::<Config>())
}

fn ms(time: &str) -> i64 {
    time.parse::<jiff::Timestamp>().unwrap().as_millisecond()
}

fn seeded() -> proptest::test_runner::Config {
    let rng_seed = proptest::test_runner::RngSeed::Fixed(1);
    proptest::test_runner::Config { rng_seed, failure_persistence: None, ..Default::default() }
}
