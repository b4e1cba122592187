use broker_testing::TestBroker;
use client::{Client, ClientConfig, NewTopic, Producer, ProducerConfig, ProducerRecord};
use sql_session::{Definitions, Engine, Limits, Login, Outcome, Rows, Session, split};
use sql_types::{Datum, Result, Zone, text};

pub(crate) const ORDERS: &str = "CREATE SOURCE orders (id int, amount numeric(6, 2))";

pub(crate) struct Cluster {
    pub(crate) engine: Engine,
    client: Client,
    _broker: TestBroker,
}

impl Cluster {
    /// Starts a broker with three records in the topic `orders`.
    pub(crate) async fn start(limits: Limits) -> Self {
        let broker = TestBroker::start(&[]).await;
        let client = Client::new(ClientConfig::new(&broker.bootstrap()));
        let engine = Engine::new(limits, Definitions::default()).unwrap();
        let cluster = Self { engine, client, _broker: broker };
        cluster.create("orders", "delete").await;
        for (id, amount) in [(1, 10), (2, 20), (3, 30)] {
            let value = format!(r#"{{"id": {id}, "amount": {amount}}}"#);
            cluster.produce("orders", &id.to_string(), &value).await;
        }
        cluster
    }

    pub(crate) async fn create(&self, topic: &str, cleanup_policy: &str) {
        let new = NewTopic::new(topic).with_partitions(1);
        let topics = vec![new.with_config("cleanup.policy", cleanup_policy)];
        let results = self.client.admin().create_topics(topics).await.unwrap();
        assert_eq!(results, [(topic.to_owned(), Ok(()))]);
    }

    pub(crate) async fn produce(&self, topic: &str, key: &str, value: &str) {
        let producer = Producer::new(&self.client, ProducerConfig::default());
        let record = ProducerRecord::new(topic.to_owned(), value.to_owned());
        producer.send(record.with_key(key.to_owned())).await.unwrap().await.unwrap();
    }

    pub(crate) fn session(&self, user: &str) -> Session {
        let client = self.client.clone();
        self.engine.session(Login { user: user.to_owned(), client, registry: None })
    }
}

/// Runs statements, and returns the result of the last one, if it has any.
pub(crate) async fn start(session: &mut Session, text: &str) -> Result<Option<Rows>> {
    let mut last = None;
    for statement in split(text)? {
        last = match session.execute(&statement, Vec::new()).await? {
            Outcome::Rows(rows) => Some(rows),
            _ => None,
        };
    }
    Ok(last)
}

/// Like [`start`], and returns each row as its values, separated by `|`.
pub(crate) async fn run(session: &mut Session, text: &str) -> Result<Vec<String>> {
    match start(session, text).await? {
        Some(mut rows) => take(&mut rows, usize::MAX).await,
        None => Ok(Vec::new()),
    }
}

/// Reads until the result has `count` rows or ends.
pub(crate) async fn take(rows: &mut Rows, count: usize) -> Result<Vec<String>> {
    let value = |value: &Datum| match value {
        Datum::Null => String::new(),
        value => text::to_string(value, Zone::utc()).unwrap(),
    };
    let mut lines = Vec::new();
    while lines.len() < count
        && let Some(batch) = rows.next().await?
    {
        lines.extend(batch.iter().map(|row| row.iter().map(value).collect::<Vec<_>>().join("|")));
    }
    Ok(lines)
}
