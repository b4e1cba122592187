//! Tiered storage, backup and restore, with a directory as the store.

mod histories;
mod queues;
mod recovery;
mod restored_producers;
mod restores;
mod scrubbing;
mod standby;
mod succession;
mod tiering;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, UNIX_EPOCH};

use archive_api::{Phase, PointId, RestoreStatus, Status, admin};
use client::{
    AutoOffsetReset, Client, ConfigOp, Consumer, ConsumerConfig, Isolation, NewTopic,
    ProducerConfig, ProducerRecord, TopicPartition, TransactionConfig, TransactionalProducer,
};
use protocol::ErrorCode;
use protocol::messages::ListOffsetsRequest;
use protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use tempfile::TempDir;

use crate::test_cluster::Cluster;

/// Timeout that only a hung test reaches.
const TIMEOUT: Duration = Duration::from_secs(120);
const TIERED: [(&str, &str); 2] = [("remote.storage.enable", "true"), ("local.retention.ms", "1")];

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const EARLIEST_LOCAL: i64 = -4;

/// The offset and value of each record.
type Records = Vec<(i64, String)>;

async fn start(brokers: usize, store: &Path, more: &[(&str, &str)]) -> Cluster {
    let mut configs = vec![
        ("archive.url", store.to_str().unwrap()),
        ("archive.interval.ms", "200"),
        ("archive.chunk.bytes", "8192"),
        ("log.retention.check.interval.ms", "100"),
        ("default.replication.factor", if brokers < 3 { "1" } else { "3" }),
        ("min.insync.replicas", if brokers < 3 { "1" } else { "2" }),
    ];
    configs.extend(more);
    Cluster::start_on(Vec::new(), brokers, brokers, &configs).await
}

/// Repeats `attempt` until it returns a value.
pub(crate) async fn eventually<T>(
    condition: &str,
    mut attempt: impl AsyncFnMut() -> Option<T>,
) -> T {
    let started = Instant::now();
    loop {
        if let Some(value) = attempt().await {
            return value;
        }
        assert!(started.elapsed() < TIMEOUT, "timed out waiting until {condition}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

pub(crate) async fn create(
    client: &Client,
    name: &str,
    configs: &[(&str, &str)],
) -> Result<(), client::ClientError> {
    let topic = NewTopic::new(name).with_partitions(1);
    let topic = configs.iter().fold(topic, |topic, (key, value)| topic.with_config(*key, *value));
    Ok(client.admin().create_topics(vec![topic]).await?.remove(0).1?)
}

pub(crate) async fn configure(
    client: &Client,
    topic: &str,
    configs: &[(&str, &str)],
) -> Result<(), client::ClientError> {
    let changes = configs.iter().map(|&(key, value)| (key.into(), ConfigOp::Set(value.into())));
    client.admin().alter_topic_configs(topic, changes.collect()).await
}

fn now_ms() -> i64 {
    UNIX_EPOCH.elapsed().unwrap().as_millis() as i64
}

fn value(number: usize) -> String {
    format!("{number:0>100}")
}

/// Writes one batch per record. The timestamp of each is `base_ms` plus its number.
async fn write(client: &Client, topic: &str, numbers: std::ops::Range<usize>, base_ms: i64) {
    let producer = crate::cluster::producer(client);
    for number in numbers {
        let record = ProducerRecord::new(topic.to_owned(), value(number));
        let record = ProducerRecord { timestamp_ms: Some(base_ms + number as i64), ..record };
        producer.send(record).await.unwrap().await.unwrap();
    }
}

fn numbered(numbers: std::ops::Range<usize>) -> Records {
    numbers.map(|number| (number as i64, value(number))).collect()
}

pub(crate) async fn transactional(client: &Client, id: &str) -> TransactionalProducer {
    let config = ProducerConfig { linger_ms: 0, ..ProducerConfig::default() };
    let producer = TransactionalProducer::new(client, config, TransactionConfig::new(id));
    producer.init_transactions().await.unwrap();
    producer
}

/// Begins a transaction that writes `value` to each topic.
pub(crate) async fn begin(producer: &TransactionalProducer, topics: &[&str], value: &str) {
    producer.begin_transaction().await.unwrap();
    for topic in topics {
        producer.send(ProducerRecord::new(topic.to_string(), value.to_owned())).await.unwrap();
    }
    producer.flush().await.unwrap();
}

/// Returns the result of ListOffsets from whichever broker leads the topic's only partition.
async fn offset(cluster: &Cluster, topic: &str, timestamp: i64) -> i64 {
    let partition = ListOffsetsPartition { timestamp, ..Default::default() };
    let topic = ListOffsetsTopic { name: topic.to_owned().into(), partitions: vec![partition] };
    let request = ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..Default::default() };
    eventually("a leader lists the offset", async || {
        for (id, _) in cluster.brokers.iter().enumerate().filter(|(_, it)| it.is_some()) {
            let mut conn = crate::cluster_protocol::connect(cluster, id).await;
            let listed = conn.call(&request, 11).await.topics.remove(0).partitions.remove(0);
            if listed.error_code == ErrorCode::NONE.0 {
                return Some(listed.offset);
            }
        }
        None
    })
    .await
}

/// Reads the committed records of the topic's only partition, up to its high watermark.
pub(crate) async fn read(cluster: &Cluster, topic: &str) -> Records {
    let end = offset(cluster, topic, LATEST).await;
    let partition = TopicPartition::new(topic.to_owned(), 0);
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        isolation: Isolation::ReadCommitted,
        ..ConsumerConfig::default()
    };
    let consumer = Consumer::new(&cluster.client(), config);
    consumer.assign(vec![partition.clone()]);
    let mut records = Vec::new();
    let started = Instant::now();
    while consumer.position(&partition) < Some(end) {
        assert!(started.elapsed() < TIMEOUT, "{topic} is read to {:?} of {end}", records.last());
        for record in consumer.poll(Duration::from_millis(200)).await.unwrap() {
            let value = record.value.unwrap_or_default().to_vec();
            records.push((record.offset, String::from_utf8(value).unwrap()));
        }
    }
    records
}

/// Waits until the leader has only the archive's copy of every record.
async fn offloaded(cluster: &Cluster, topic: &str) {
    let end = offset(cluster, topic, LATEST).await;
    let is_offloaded = async || (offset(cluster, topic, EARLIEST_LOCAL).await >= end).then_some(());
    eventually("all segments are removed", is_offloaded).await;
}

async fn status(client: &Client) -> Option<Status> {
    admin::status(&client.admin().request(None, &admin::describe()).await.ok()?).ok()
}

pub(crate) async fn backup(client: &Client, name: &str) -> PointId {
    admin::check(&client.admin().request(None, &admin::create_backup(name)).await.unwrap())
        .unwrap();
    eventually("the backup has a point", async || *status(client).await?.backups.get(name)?).await
}

async fn finished(client: &Client, name: &str) -> RestoreStatus {
    eventually("the restore ends", async || {
        let restore = status(client).await?.restores.remove(name)?;
        matches!(restore.phase, Phase::Completed | Phase::Failed).then_some(restore)
    })
    .await
}

fn bucket(store: &Path) -> archive::Bucket {
    archive::Bucket::new("", std::sync::Arc::new(archive::DirectoryStore::new(store)))
}

async fn newest_point(store: &Path) -> archive::Point {
    eventually("the point is read", async || bucket(store).newest_after(0).await.ok()?).await
}

fn objects(store: &Path, extension: &str) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(store.join("data")).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.extension() == Some(extension.as_ref())).collect()
}

pub(crate) async fn metric(cluster: &Cluster, broker: usize, series: &str) -> Option<u64> {
    let address = cluster.brokers[broker].as_ref()?.admin_addr()?;
    let text = crate::cluster_protocol::http(address, "GET", "/metrics").await.1;
    let line = text.lines().find(|line| line.starts_with(series))?;
    line.rsplit(' ').next()?.parse().ok()
}
