use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use broker_testing::TestBroker;
use bytes::Bytes;
use client::{
    Client, ClientConfig, NewPartitions, NewTopic, Producer, ProducerConfig, ProducerRecord,
    TransactionConfig, TransactionalProducer,
};
use sql::execute::{self, Limits};
use sql::relation::Definition;
use sql::{Catalog, Program, Query, Relation};
use sql_codec::{RegistryCatalog, raw_relation, with_record_columns};
use sql_expr::Context;
use sql_expr::user::UserFunction;
use sql_scan::{Interrupt, KeyIndexes, Options, Reader, Scans, Timeout};
use sql_types::{Datum, Result, Zone, text};
use tokio::runtime::Runtime;

const TIMEOUT: Duration = Duration::from_secs(120);
/// The broker compacts and archives only flushed records.
pub(crate) const FLUSH: (&str, &str) = ("log.flush.before.ack", "true");
pub(crate) const INDEX_BYTES: usize = 1 << 20;

/// These relations read the topic `t`. Any other name is a topic without a schema.
const DECLARATIONS: &str = "
    CREATE SOURCE events (n int NOT NULL, twice int GENERATED ALWAYS AS (n * 2) STORED)
        WITH (topic = 't');
    CREATE TABLE items (id int PRIMARY KEY, n int) WITH (topic = 't');
    CREATE TABLE prices (price numeric PRIMARY KEY) WITH (topic = 't');
    CREATE TABLE view_prices (price numeric PRIMARY KEY) WITH (topic = 't');
    CREATE TABLE captured (id int PRIMARY KEY, n int) WITH (topic = 't', envelope = 'debezium');";

/// A broker, and a reader with its administrator's client.
pub(crate) struct Cluster {
    pub reader: Reader,
    pub indexes: KeyIndexes,
    pub client: Client,
    pub broker: TestBroker,
    pub runtime: Runtime,
}

impl Cluster {
    /// Starts a broker that has the topic `t`.
    pub(crate) fn start(partitions: i32) -> Self {
        let cluster = Self::with_configs(&[]);
        cluster.create(NewTopic::new("t").with_partitions(partitions));
        cluster
    }

    pub(crate) fn with_configs(configs: &[(&str, &str)]) -> Self {
        let runtime = Runtime::new().unwrap();
        let broker = runtime.block_on(TestBroker::start(configs));
        let client = Client::new(ClientConfig::new(&broker.bootstrap()));
        Self::new(runtime, broker, client)
    }

    pub(crate) fn new(runtime: Runtime, broker: TestBroker, client: Client) -> Self {
        let indexes = KeyIndexes::new(INDEX_BYTES);
        let handle = runtime.handle().clone();
        let reader = Reader::new("admin", client.clone(), None, indexes.clone(), handle);
        Self { reader, indexes, client, broker, runtime }
    }

    pub(crate) fn reader_of(&self, user: &str, client: Client) -> Reader {
        Reader::new(user, client, None, self.indexes.clone(), self.runtime.handle().clone())
    }

    pub(crate) fn create(&self, topic: NewTopic) {
        let created = self.runtime.block_on(self.client.admin().create_topics(vec![topic]));
        created.unwrap().remove(0).1.unwrap();
    }

    pub(crate) fn delete(&self) {
        let deleted = self.runtime.block_on(self.client.admin().delete_topics(&["t".to_owned()]));
        deleted.unwrap().remove(0).1.unwrap();
    }

    pub(crate) fn grow(&self, partitions: i32) {
        let request = [NewPartitions::increase_to("t", partitions)];
        self.runtime.block_on(async {
            let admin = self.client.admin();
            let grown = admin.create_partitions_with(&request, Default::default()).await;
            grown.unwrap().remove(0).1.unwrap();
        });
    }

    pub(crate) fn write(&self, records: impl IntoIterator<Item = ProducerRecord>) {
        self.runtime.block_on(async {
            self.client.refresh_topics(&["t".into()]).await;
            let producer = Producer::new(&self.client, ProducerConfig::default());
            let mut deliveries = Vec::new();
            for record in records {
                deliveries.push(producer.send(record).await.unwrap());
            }
            for delivery in deliveries {
                delivery.await.unwrap();
            }
        });
    }

    /// Writes a record in a transaction that stays open.
    pub(crate) fn begin(&self, id: &str, record: ProducerRecord) -> TransactionalProducer {
        self.runtime.block_on(async {
            let config = TransactionConfig::new(id);
            let producer = TransactionalProducer::new(&self.client, Default::default(), config);
            producer.init_transactions().await.unwrap();
            producer.begin_transaction().await.unwrap();
            producer.send(record).await.unwrap();
            producer.flush().await.unwrap();
            producer
        })
    }

    pub(crate) fn query(&self, sql: &str) -> Result<String> {
        query(&self.reader.scans(Options::default()), sql)
    }

    /// Returns the result, and the number of records that were read for it.
    pub(crate) fn measure(&self, sql: &str, options: Options) -> (String, u64) {
        let progress = options.progress.clone();
        (query(&self.reader.scans(options), sql).unwrap(), progress.records())
    }

    pub(crate) fn await_result(&self, sql: &str, expected: &str) {
        eventually(expected, || self.query(sql).unwrap() == expected);
    }
}

struct Declared;

impl Catalog for Declared {
    fn topic(&self, name: &str) -> Result<Option<Relation>> {
        Ok(Some(relation(name)))
    }

    fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

pub(crate) fn with_timeout(duration: Duration) -> Options {
    let timeout = Timeout { duration, name: "timeout" };
    Options { interrupt: Interrupt::new(Default::default(), Some(timeout)), ..Options::default() }
}

pub(crate) fn relation(name: &str) -> Relation {
    let program = Program::compile(DECLARATIONS, &RegistryCatalog::default()).unwrap();
    let declared = program.relations.iter().find(|relation| relation.name == name);
    let Some(mut relation) = declared.map(|it| Relation::clone(it)) else {
        return raw_relation(name);
    };
    if let Definition::Source(source) = &mut relation.definition {
        source.is_view = name == "view_prices";
    }
    with_record_columns(relation)
}

pub(crate) fn stream(
    scans: &Scans,
    sql: &str,
    limits: Limits,
    sink: &mut dyn FnMut(&[Datum]) -> Result<()>,
) -> Result<()> {
    let context = Context::default();
    let query = Query::plan(sql, &Declared, &context, &[]).unwrap();
    execute::stream(&query.plan, scans, &context, limits, sink)
}

/// Returns the rows as `1|a 2|NULL`.
pub(crate) fn query(scans: &Scans, sql: &str) -> Result<String> {
    let mut rows = Vec::new();
    stream(scans, sql, Limits::default(), &mut |row| {
        rows.push(show(row));
        Ok(())
    })?;
    Ok(rows.join(" "))
}

pub(crate) fn show(row: &[Datum]) -> String {
    let texts = row.iter().map(|value| match value {
        Datum::Null => "NULL".to_owned(),
        value => text::to_string(value, Zone::utc()).unwrap(),
    });
    texts.collect::<Vec<_>>().join("|")
}

/// Returns a record of the source `events`.
pub(crate) fn event(partition: i32, n: i64) -> ProducerRecord {
    ProducerRecord {
        partition: Some(partition),
        ..ProducerRecord::new("t", format!("{{\"n\":{n}}}"))
    }
}

/// Returns a change of the table `items`. Without `n`, it is a tombstone.
pub(crate) fn item(partition: i32, id: i64, n: Option<i64>) -> ProducerRecord {
    let value = n.map(|n| Bytes::from(format!("{{\"id\":{id},\"n\":{n}}}")));
    ProducerRecord { value, ..event(partition, 0).with_key(id.to_string()) }
}

pub(crate) fn text(value: &str) -> ProducerRecord {
    ProducerRecord { value: Some(value.to_owned().into()), ..event(0, 0) }
}

pub(crate) fn at(timestamp_ms: i64, record: ProducerRecord) -> ProducerRecord {
    ProducerRecord { timestamp_ms: Some(timestamp_ms), ..record }
}

pub(crate) fn eventually(condition: &str, mut is_met: impl FnMut() -> bool) {
    let started_at = Instant::now();
    while !is_met() {
        assert!(started_at.elapsed() < TIMEOUT, "timed out waiting for {condition}");
        thread::sleep(Duration::from_millis(20));
    }
}
