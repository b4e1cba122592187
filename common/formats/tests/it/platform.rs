//! An in-process broker and registry, and a driver that calls converters as the worker does.

use broker_testing::TestBroker;
use bytes::Bytes;
use connect_api::converter::RawHeader;
use connect_api::{Converter, DataError, Plugin, Role, SchemaAndValue};
use registry::{Registry, RegistryConfig, RegistryHandle};

pub(crate) struct Fixture {
    pub(crate) url: String,
    registry: RegistryHandle,
    broker: TestBroker,
}

impl Fixture {
    pub(crate) async fn start() -> Fixture {
        let broker = TestBroker::start(&[]).await;
        let mut config = RegistryConfig::new(&broker.bootstrap());
        config.listen = ([127, 0, 0, 1], 0).into();
        let registry = Registry::start(config).await.unwrap();
        let url = format!("http://{}", registry.addr());
        let ready = async {
            while !transport::http::plain()
                .build()
                .unwrap()
                .get(format!("{url}/subjects"))
                .send()
                .await
                .unwrap()
                .status()
                .is_success()
            {
                tokio::time::sleep(std::time::Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(std::time::Duration::from_secs(60), ready).await.unwrap();
        Fixture { url, registry, broker }
    }

    /// `settings` is a whitespace-separated list of `key=value`.
    pub(crate) fn converter(&self, name: &str, settings: &str) -> Driver {
        make(name, Role::Value, &format!("schema.registry.url={} {settings}", self.url)).unwrap()
    }

    pub(crate) async fn stop(mut self) {
        self.registry.shutdown().await;
        self.broker.stop().await;
    }
}

pub(crate) fn make(name: &str, role: Role, settings: &str) -> Result<Driver, DataError> {
    make_with(name, role, settings.split_whitespace().map(|pair| pair.split_once('=').unwrap()))
}

pub(crate) fn make_with<'a>(
    name: &str,
    role: Role,
    pairs: impl Iterator<Item = (&'a str, &'a str)>,
) -> Result<Driver, DataError> {
    let config = pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    match connect_formats::plugins().into_iter().find(|plugin| plugin.class().contains(name)) {
        Some(Plugin::Converter(_, plugin)) => plugin.make(role, &config).map(Driver),
        other => panic!("{name} is {other:?}"),
    }
}

#[derive(Debug)]
pub(crate) struct Driver(pub(crate) Box<dyn Converter>);

impl Driver {
    pub(crate) async fn write(
        &self,
        topic: &str,
        data: &SchemaAndValue,
    ) -> Result<Bytes, DataError> {
        self.convert(|| self.0.from_connect(topic, data)).await.map(Option::unwrap)
    }

    pub(crate) async fn read(
        &self,
        topic: &str,
        headers: &[RawHeader],
        bytes: &Bytes,
    ) -> Result<SchemaAndValue, DataError> {
        self.convert(|| self.0.to_connect_with(topic, headers, Some(bytes))).await
    }

    async fn convert<T>(&self, once: impl Fn() -> Result<T, DataError>) -> Result<T, DataError> {
        let first = once();
        let Some(what) = first.as_ref().err().and_then(DataError::lacks) else { return first };
        self.0.fetch(what).await?;
        once()
    }
}
