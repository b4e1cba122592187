//! Each change arrives exactly once, while the worker, the network and the server fail.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Context, Result};
use client::{
    AutoOffsetReset, Client, ClientConfig, Consumer, ConsumerConfig, Isolation, TopicPartition,
};
use e2e::database::DatabaseServer;
use e2e::delivery::{self, Promise, Route};
use e2e::disk::Disk;
use e2e::link::Link;
use e2e::platform::{Part, Platform};
use serde_json::{Value, json};

use super::database::{Database, Engine, shared};

on_all!(each_change_arrives_once, new_connector_reports_topics_that_have_records);

pub(crate) const AS_JSON: &str = "key.converter=org.apache.kafka.connect.json.JsonConverter;value.converter=org.apache.kafka.connect.json.JsonConverter";

/// The keys and values of the committed records.
pub(crate) fn records(platform: &Platform, topic: &str) -> Result<Vec<[Value; 2]>> {
    let reading = async {
        let client = Client::new(ClientConfig::new(&platform.address(Part::Broker).to_string()));
        let auto_offset_reset = AutoOffsetReset::Earliest;
        let isolation = Isolation::ReadCommitted;
        let consumer = Consumer::new(
            &client,
            ConsumerConfig { auto_offset_reset, isolation, ..Default::default() },
        );
        let partition = TopicPartition::new(topic.to_owned(), 0);
        let mut records = Vec::new();
        consumer.assign(vec![partition.clone()]);
        while consumer.current_lag(&partition) != Some(0) {
            records.extend(consumer.poll(Duration::from_millis(50)).await?);
        }
        let read = |bytes: Option<bytes::Bytes>| {
            serde_json::from_slice(&bytes.unwrap_or_default()).unwrap_or_default()
        };
        Ok(records.into_iter().map(|record| [record.key, record.value].map(read)).collect())
    };
    connect_databases::block_on(async || {
        tokio::time::timeout(Duration::from_secs(5), reading).await?
    })?
}

/// Waits until the topic has `count` records.
pub(crate) fn wait_for(platform: &Platform, topic: &str, count: usize) -> Vec<[Value; 2]> {
    let found = e2e::wait::until(topic, e2e::platform::DEADLINE, || {
        Some(records(platform, topic)?)
            .filter(|records| records.len() >= count)
            .context("too few records")
    });
    found.unwrap_or_else(|error| panic!("{error}\n{}", platform.log(Part::Worker)))
}

fn new_connector_reports_topics_that_have_records(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.with_table().insert(0..2);
    let topic = db.topic("p");
    let platform = Platform::start().unwrap();
    let problems = |name: &str| {
        let status = platform.get(Part::Worker, &format!("/connectors/{name}/status")).unwrap();
        status["data_problems"]["problems"].clone()
    };
    platform.put_connector("first", &json!(db.config(AS_JSON))).unwrap();
    wait_for(&platform, &topic, 2);

    let own_position = format!("{AS_JSON};slot.name={}_2;database.server.id=987654", db.name);
    platform.put_connector("second", &json!(db.config(&own_position))).unwrap();
    let problem = e2e::wait::until("a data problem", e2e::platform::DEADLINE, || {
        problems("second").get(0).cloned().context("there is none")
    });
    let problem = problem.unwrap();
    assert_eq!([&problem["reason"], &problem["subject"]], ["ChangesNotCaptured", &topic]);
    wait_for(&platform, &topic, 4);
    assert_eq!(problems("first"), Value::Null);
}

struct Capture {
    db: Database,
    server: DatabaseServer,
    link: Link,
    disk: Disk,
}

fn each_change_arrives_once(engine: Engine) {
    let disk = Disk::of_megabytes(250).unwrap();
    let server = engine.start(disk.path());
    let db = Database::create(engine, &server);
    let link = Link::to(([127, 0, 0, 1], server.port).into()).unwrap();
    let pairs = format!(
        "{AS_JSON};value.converter.schemas.enable=false;exactly.once.support=required;max.batch.size=70;database.port={}",
        link.address().port()
    );
    db.run("CREATE TABLE t0 (id int PRIMARY KEY); INSERT INTO t0 VALUES (0)");
    let mut platform = Platform::start().unwrap();
    platform.put_connector("capture", &json!(db.with_table().config(&pairs))).unwrap();
    // The snapshot has ended.
    wait_for(&platform, &format!("{}0", db.topic("p")), 1);
    delivery::check(&mut platform, &mut Capture { db, server, link, disk }, Promise::ExactlyOnce)
        .unwrap();
}

impl Route for Capture {
    fn is_sink(&self) -> bool {
        false
    }

    fn write(&mut self, _: &Platform, numbers: Range<u64>) -> Result<()> {
        self.db.insert(numbers);
        Ok(())
    }

    fn arrived(&mut self, platform: &Platform) -> Result<Vec<u64>> {
        records(platform, &self.db.topic("p"))?
            .iter()
            .map(|[_, value]| value["after"]["id"].as_u64().context("no id"))
            .collect()
    }

    fn link(&self) -> &Link {
        &self.link
    }

    fn disk(&self) -> &Disk {
        &self.disk
    }

    fn kill_server(&mut self) -> Result<()> {
        self.server.kill()
    }

    fn start_server(&mut self) -> Result<()> {
        self.server.start()?;
        self.db.wait_for_server();
        Ok(())
    }

    /// The server may have exited.
    fn recover_from_full_disk(&mut self) -> Result<()> {
        self.kill_server().and_then(|()| self.start_server())
    }
}
