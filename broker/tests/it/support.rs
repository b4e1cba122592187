//! A test broker in a temporary directory, and a client for raw requests of any version.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU16, Ordering};

use broker::{Broker, BrokerConfig, BrokerHandle};
use bytes::Bytes;
use protocol::messages::create_topics_request::CreatableTopic;
use protocol::messages::{CreateTopicsRequest, ProduceRequest};
use protocol::records::{BatchBuilder, Compression};
use protocol::{ErrorCode, Request, Str, frame, latest};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Allocates addresses before binding, from process-specific loopback IPs and non-ephemeral ports.
/// Probing for a free port would race with other tests.
pub(crate) fn reserve_addresses(count: usize) -> Vec<SocketAddr> {
    static NEXT_PORT: AtomicU16 = AtomicU16::new(20_000);
    // Process ids have 22 bits. Avoid the shared 127.0 prefix.
    let [_, a, b, c] = std::process::id().to_be_bytes();
    let address = Ipv4Addr::new(127, 64 | (a & 63), b, c);
    let count = u16::try_from(count).expect("few addresses");
    let first = NEXT_PORT.fetch_add(count, Ordering::Relaxed);
    (first..first + count).map(|port| (address, port).into()).collect()
}

/// A broker that can be restarted on the same directory.
pub(crate) struct TestBroker {
    pub(crate) dir: TempDir,
    properties: Vec<(String, String)>,
    handle: Option<BrokerHandle>,
}

impl TestBroker {
    /// Starts a broker with fast rebalances and few offsets partitions. `properties` override
    /// these.
    pub(crate) async fn start(properties: &[(&str, &str)]) -> Self {
        let defaults =
            [("group.initial.rebalance.delay.ms", "0"), ("offsets.topic.num.partitions", "4")];
        let mut broker = Self {
            dir: TempDir::new().unwrap(),
            properties: defaults
                .iter()
                .chain(properties)
                .map(|(k, v)| ((*k).to_owned(), (*v).to_owned()))
                .collect(),
            handle: None,
        };
        broker.launch().await;
        broker
    }

    async fn launch(&mut self) {
        let mut config = BrokerConfig::local(self.dir.path());
        config.admin_listen = Some((Ipv4Addr::LOCALHOST, 0).into());
        for (key, value) in &self.properties {
            config = config.with(key, value);
        }
        self.handle = Some(Broker::start(config).await.unwrap());
    }

    pub(crate) fn handle(&self) -> &BrokerHandle {
        self.handle.as_ref().unwrap()
    }

    pub(crate) fn cluster_id(&self) -> &str {
        self.handle().cluster_id()
    }

    pub(crate) fn port(&self) -> u16 {
        self.handle().addr().port()
    }

    pub(crate) async fn connect(&self) -> Conn {
        Conn::connect(self.handle().addr()).await
    }

    /// Sets a property, effective from the next start.
    pub(crate) fn set(&mut self, key: &str, value: &str) {
        self.properties.push((key.to_owned(), value.to_owned()));
    }

    pub(crate) async fn restart(&mut self) {
        if let Some(handle) = self.handle.take() {
            handle.shutdown().await.unwrap();
        }
        self.launch().await;
    }

    pub(crate) async fn create(&self, topics: &[(&str, i32)]) {
        let topics = topics.iter().map(|(name, partitions)| CreatableTopic {
            name: Str::copy(name),
            num_partitions: *partitions,
            replication_factor: -1,
            ..Default::default()
        });
        let request = CreateTopicsRequest { topics: topics.collect(), ..Default::default() };
        let response = self.connect().await.call(&request, 7).await;
        for topic in &response.topics {
            assert_eq!(ErrorCode(topic.error_code), ErrorCode::NONE, "{topic:?}");
        }
    }
}

pub(crate) struct Conn {
    stream: TcpStream,
    next: i32,
}

impl Conn {
    pub(crate) async fn connect(addr: SocketAddr) -> Self {
        Self::try_connect(addr).await.unwrap()
    }

    pub(crate) async fn try_connect(addr: SocketAddr) -> io::Result<Self> {
        Ok(Self { stream: TcpStream::connect(addr).await?, next: 0 })
    }

    pub(crate) async fn send<R: Request>(&mut self, request: &R, version: i16) {
        self.try_send(request, version).await.unwrap();
    }

    async fn try_send<R: Request>(&mut self, request: &R, version: i16) -> io::Result<()> {
        self.next += 1;
        let bytes = frame::encode_request(self.next, Some("test"), version, request)
            .unwrap_or_else(|e| panic!("{} v{version}: {e}", R::NAME));
        self.stream.write_all(&bytes).await
    }

    pub(crate) async fn call<R: Request>(&mut self, request: &R, version: i16) -> R::Response {
        self.try_call(request, version).await.unwrap()
    }

    pub(crate) async fn try_call<R: Request>(
        &mut self,
        request: &R,
        version: i16,
    ) -> io::Result<R::Response> {
        self.try_send(request, version).await?;
        let (id, response) =
            frame::decode_response::<R>(self.read_frame().await?, version).unwrap();
        assert_eq!(id, self.next);
        Ok(response)
    }

    pub(crate) async fn call_latest<R: latest::Request>(
        &mut self,
        request: &R,
        version: i16,
    ) -> R::Response {
        let bytes = latest::frame::encode_request(0, Some("test"), version, request).unwrap();
        self.stream.write_all(&bytes).await.unwrap();
        latest::frame::decode_response::<R>(self.read_frame().await.unwrap(), version).unwrap().1
    }

    async fn read_frame(&mut self) -> io::Result<Bytes> {
        let len = self.stream.read_u32().await?;
        let mut frame = vec![0; len as usize];
        self.stream.read_exact(&mut frame).await?;
        Ok(frame.into())
    }

    /// Produces one record with acks=all and returns the error code.
    pub(crate) async fn produce(&mut self, topic: &str, partition: i32, value: &str) -> ErrorCode {
        use protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
        let mut batch = BatchBuilder::new(Compression::None);
        batch.append(0, Some(b"key"), Some(value.as_bytes()), &[]).unwrap();
        let data = PartitionProduceData { index: partition, records: Some(batch.build().unwrap()) };
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 10_000,
            topic_data: vec![TopicProduceData {
                name: Str::copy(topic),
                partition_data: vec![data],
                ..Default::default()
            }],
            ..Default::default()
        };
        let response = self.call(&request, 9).await;
        ErrorCode(response.responses[0].partition_responses[0].error_code)
    }
}
