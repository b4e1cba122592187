//! Clusters with an endpoint, and clients of it.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use broker_testing::TestBroker;
use broker_testing::certificates::{Authority, Certified, with};
use broker_testing::protected::ProtectedBroker;
use broker_testing::tokens::Signer;
use client::{
    Client, ClientConfig, ClientSecurity, NewTopic, Producer, ProducerConfig, ProducerRecord,
};
use security::Principal;
use security::acl::{Acl, Operation, ResourceType};
use security::sasl::scram::Hash;
use sql::{Catalog, Program, Relation};
use sql_endpoint::{Endpoint, EndpointConfig};
use sql_expr::user::UserFunction;
use sql_session::{Definitions, Engine, Limits};
use tempfile::{NamedTempFile, TempDir};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_postgres::config::SslMode;
use tokio_postgres::{Client as Postgres, Config, Error, NoTls, SimpleQueryMessage};

pub(crate) const PASSWORD: &str = "correct horse battery";
pub(crate) const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

pub(crate) struct Cluster {
    pub(crate) endpoint: Endpoint,
    pub(crate) definitions: Definitions,
    /// A super user.
    pub(crate) kafka: Client,
    pub(crate) broker: TestBroker,
    /// Signs the certificates of a secured cluster.
    pub(crate) authority: Authority,
    files: TempDir,
    _keys: Option<NamedTempFile>,
}

impl Cluster {
    /// Starts a plaintext cluster without logins.
    pub(crate) async fn start(configure: impl FnOnce(&mut EndpointConfig)) -> Self {
        let broker = TestBroker::start(&[]).await;
        let kafka = Client::new(ClientConfig::new(&broker.bootstrap()));
        let mut config = EndpointConfig::new(&broker.bootstrap());
        configure(&mut config);
        Self::serve(config, kafka, broker, Authority::new("unused"), TempDir::new().unwrap()).await
    }

    /// Starts a cluster with TLS and ACLs, whose users log in with `mechanism`.
    pub(crate) async fn secured(
        mechanism: &str,
        broker_configs: &[(&str, &str)],
        configure: impl FnOnce(&mut EndpointConfig),
    ) -> Self {
        let authority = Authority::new("cluster");
        let configs = with(ProtectedBroker::configs(&authority), broker_configs);
        let configs: Vec<_> = configs.iter().map(|(key, value)| (&**key, &**value)).collect();
        let broker = TestBroker::start_with_admin_port(&configs).await;
        let cluster = ProtectedBroker { broker, authority };
        let security = ClientSecurity::from_properties(&cluster.client_configs("admin")).unwrap();
        let kafka = Client::with_security(ClientConfig::new(&cluster.broker.bootstrap()), security);

        let files = TempDir::new().unwrap();
        let mut config = EndpointConfig::new(&cluster.sasl_address());
        config.properties = cluster.sasl_configs(mechanism, "", "");
        config.tls = Some(write_certificate(&files, &cluster.authority.server("sql")));
        configure(&mut config);
        Self::serve(config, kafka, cluster.broker, cluster.authority, files).await
    }

    /// Starts a secured cluster whose users log in with the tokens of `signer`.
    pub(crate) async fn with_tokens(
        signer: &Signer,
        configure: impl FnOnce(&mut EndpointConfig),
    ) -> Self {
        let keys = NamedTempFile::new().unwrap();
        std::fs::write(&keys, signer.key_set()).unwrap();
        let configs = [
            ("sasl.enabled.mechanisms", "OAUTHBEARER,PLAIN"),
            ("sasl.oauthbearer.jwks.endpoint.url", &format!("file:{}", keys.path().display())),
        ];
        let cluster = Self::secured("OAUTHBEARER", &configs, configure).await;
        Self { _keys: Some(keys), ..cluster }
    }

    async fn serve(
        mut config: EndpointConfig,
        kafka: Client,
        broker: TestBroker,
        authority: Authority,
        files: TempDir,
    ) -> Self {
        config.listen = (Ipv4Addr::LOCALHOST, 0).into();
        config.admin_listen = Some(config.listen);
        let definitions = Definitions::default();
        let engine = Engine::new(Limits::default(), definitions.clone()).unwrap();
        let endpoint = Endpoint::start(config, engine).await.unwrap();
        Self { endpoint, definitions, kafka, broker, authority, files, _keys: None }
    }

    pub(crate) fn replace_certificate(&self, certified: &Certified) {
        write_certificate(&self.files, certified);
    }

    /// Gives `user` the SCRAM password [`PASSWORD`].
    pub(crate) async fn add_user(&self, user: &str) {
        let admin = self.kafka.admin();
        admin.upsert_scram_credential(user, Hash::Sha256, 4096, b"salt", PASSWORD).await.unwrap();
    }

    pub(crate) async fn allow(&self, acls: &[Acl]) {
        self.kafka.admin().create_acls(acls).await.unwrap();
    }

    /// Creates a topic with these keys and values.
    pub(crate) async fn create(&self, topic: &str, records: &[(&str, &str)]) {
        let topics = vec![NewTopic::new(topic).with_partitions(1)];
        let results = self.kafka.admin().create_topics(topics).await.unwrap();
        assert_eq!(results, [(topic.to_owned(), Ok(()))]);
        self.produce(topic, records).await;
    }

    pub(crate) async fn produce(&self, topic: &str, records: &[(&str, &str)]) {
        let producer = Producer::new(&self.kafka, ProducerConfig::default());
        let mut deliveries = Vec::new();
        for (key, value) in records {
            let record = ProducerRecord::new(topic.to_owned(), (*value).to_owned());
            deliveries.push(producer.send(record.with_key((*key).to_owned())).await.unwrap());
        }
        for delivery in deliveries {
            delivery.await.unwrap();
        }
    }

    pub(crate) async fn tcp(&self) -> TcpStream {
        TcpStream::connect(self.endpoint.local_addr()).await.unwrap()
    }

    /// Connects without TLS.
    pub(crate) async fn connect(&self) -> Postgres {
        connect(self.tcp().await, "ann", "").await.unwrap()
    }

    /// Connects with an SSLRequest.
    pub(crate) async fn log_in(&self, user: &str, password: &str) -> Result<Postgres, Error> {
        let mut tcp = self.tcp().await;
        tcp.write_all(&SSL_REQUEST).await.unwrap();
        assert_eq!(tcp.read_u8().await.unwrap(), b'S');
        connect(start_tls(tcp, &self.authority).await.unwrap(), user, password).await
    }
}

fn write_certificate(dir: &TempDir, certified: &Certified) -> (PathBuf, PathBuf) {
    let file = PathBuf::from(&certified.files(dir.path())["ssl.keystore.location"]);
    (file.clone(), file)
}

pub(crate) async fn start_tls(tcp: TcpStream, trusted: &Authority) -> Option<transport::Stream> {
    let keys = with(trusted.trust(), &[("security.protocol", "SSL")]);
    let secured = ClientSecurity::from_properties(&keys).unwrap().secure(tcp, "localhost").await;
    Some(secured.ok()?.stream)
}

/// Logs in on a stream, without negotiating TLS.
pub(crate) async fn connect(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    user: &str,
    password: &str,
) -> Result<Postgres, Error> {
    let mut config = Config::new();
    config.user(user).password(password).dbname("vltava").ssl_mode(SslMode::Disable);
    let (client, connection) = config.connect_raw(stream, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

/// Runs a simple query, and returns each row as its values, separated by `|`.
pub(crate) async fn lines(client: &Postgres, query: &str) -> Result<Vec<String>, Error> {
    let messages = client.simple_query(query).await?;
    let rows = messages.iter().filter_map(|message| {
        let SimpleQueryMessage::Row(row) = message else { return None };
        let values: Vec<_> = (0..row.len()).map(|index| row.get(index).unwrap_or("")).collect();
        Some(values.join("|"))
    });
    Ok(rows.collect())
}

/// Returns the SQLSTATE of a failure.
#[track_caller]
pub(crate) fn code<T>(result: Result<T, Error>) -> String {
    let error = result.err().expect("an error");
    error.code().unwrap_or_else(|| panic!("{error:?} has no code")).code().to_owned()
}

pub(crate) fn topic_acl(user: &str, operation: Operation, topic: &str) -> Acl {
    Acl::allow(&Principal::user(user), operation, ResourceType::Topic, topic)
}

/// Waits for a condition. The broker's watchdog ends a test in which it never holds.
pub(crate) async fn eventually(mut condition: impl AsyncFnMut() -> bool) {
    while !condition().await {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Returns the value of the sample that starts with `name`, or 0 if there is none.
pub(crate) async fn metric(address: std::net::SocketAddr, name: &str) -> f64 {
    let http = transport::http::plain().build().unwrap();
    let response = http.get(format!("http://{address}/metrics")).send().await.unwrap();
    let text = response.error_for_status().unwrap().text().await.unwrap();
    let sample = text.lines().find(|line| line.starts_with(name));
    sample.map_or(0.0, |line| line.rsplit(' ').next().unwrap().parse().unwrap())
}

/// Returns the relations that `CREATE` statements declare.
pub(crate) fn relations(statements: &str) -> Vec<Relation> {
    struct Empty;

    impl Catalog for Empty {
        fn topic(&self, _: &str) -> sql_types::Result<Option<Relation>> {
            Ok(None)
        }

        fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
            None
        }

        fn names(&self) -> Vec<String> {
            Vec::new()
        }
    }

    let program = Program::compile(statements, &Empty).unwrap();
    program.relations.iter().map(|relation| Relation::clone(relation)).collect()
}
