use broker_testing::TestBroker;
use broker_testing::certificates::{Authority, with};
use connect::Worker;
use connect::config::properties::parse;
use connect::herder::{PutMode, TargetState};
use tempfile::TempDir;

use super::*;

async fn configured(dir: &TempDir, bootstrap: &str, properties: Config) -> Result<Config, Error> {
    let config = WorkerConfig { properties, ..WorkerConfig::local(bootstrap, dir.path()) };
    configure(&ForeignWorker::new(config)?, 8084, &WorkDir::create(dir.path())?).await?;
    Ok(parse(std::fs::read(dir.path().join("worker.properties")).unwrap()).unwrap())
}

fn secured(more: &[(&str, &str)]) -> Config {
    let certificate = Authority::new("cluster").server("worker").inline();
    with(
        with(certificate, &[("security.protocol", "SSL"), ("rest.authentication", "cluster")]),
        more,
    )
}

#[tokio::test]
async fn gives_every_client_the_workers_identity() {
    let dir = TempDir::new().unwrap();
    let mut settings = secured(&[("producer.linger.ms", "7")]);
    settings.values_mut().for_each(|value| *value = value.replace('\n', " "));
    let java = configured(&dir, "broker:9092", settings).await.unwrap();
    for prefix in ["", "admin.", "consumer.", "producer."] {
        let client = with_prefix(&java, prefix);
        assert_eq!(client["ssl.keystore.type"], "PKCS12");
        assert_eq!(
            transport::tls::own_principal(&client).unwrap().unwrap().as_str(),
            "User:CN=worker"
        );
    }
    assert_eq!(java["producer.linger.ms"], "7");
    assert_eq!(java["listeners"], "http://127.0.0.1:8084");
    assert_eq!(java["rest.advertised.listener"], "https");
}

#[tokio::test]
async fn rejects_settings_that_expose_the_api_or_the_credentials() {
    const PATHS: &str = "config.providers.dir.param.allowed.paths";
    let dir = TempDir::new().unwrap();
    let base = secured(&[
        ("config.providers", "dir"),
        (
            "config.providers.dir.class",
            "org.apache.kafka.common.config.provider.DirectoryConfigProvider",
        ),
        (PATHS, "/mnt/secrets"),
    ]);
    configured(&dir, "broker:9092", base.clone()).await.unwrap();
    for setting in [
        ("listeners", "http://:8084"),
        ("admin.listeners", "http://:8085"),
        ("connect.protocol", "eager"),
        (PATHS, ""),
        (PATHS, "/mnt/secrets,/"),
        (PATHS, "/mnt/.."),
        (PATHS, "/proc/self"),
    ] {
        let result = configured(&dir, "broker:9092", with(base.clone(), &[setting])).await;
        assert!(
            matches!(result, Err(Error::Setting { key, .. }) if key == setting.0),
            "{setting:?}"
        );
    }
    let aliased = with(base, &[("config.providers.dir.class", "Directory"), (PATHS, "/")]);
    let result = configured(&dir, "broker:9092", aliased).await;
    assert!(matches!(result, Err(Error::Setting { key, .. }) if key == PATHS));
}

#[tokio::test]
async fn stops_restored_connectors_once() {
    let dir = TempDir::new().unwrap();
    let broker = TestBroker::start(&[]).await;
    let start = async || {
        let config = WorkerConfig::local(&broker.bootstrap(), dir.path());
        let config = WorkerConfig { offset_partitions: 1, status_partitions: 1, ..config };
        let worker = Worker::start_idle(config).await.unwrap();
        worker.herder().ready().await.unwrap();
        worker
    };
    let mut worker = start().await;
    let sink = with(
        Config::new(),
        &[("connector.class", "FileStreamSink"), ("topics", "t"), ("file", "out")],
    );
    worker.herder().put_config("a", sink, PutMode::Create, None).await.unwrap();
    for expected in [TargetState::Stopped, TargetState::Started] {
        worker.shutdown().await;
        let settings = with(Config::new(), &[("recovery.id", "1")]);
        configured(&dir, &broker.bootstrap(), settings).await.unwrap();
        worker = start().await;
        assert_eq!(worker.herder().target("a").unwrap(), expected);
        worker.herder().resume("a").await.unwrap();
    }
    worker.shutdown().await;
}

#[test]
fn properties_round_trip_any_text() {
    let alphabet: Vec<char> = "au \t\r\n\u{c}\0\\=:#!éč😀".chars().collect();
    let mut random = fastrand::Rng::with_seed(1);
    let mut text =
        || (0..random.usize(1..8)).map(|_| alphabet[random.usize(..alphabet.len())]).collect();
    let config: Config = (0..500).map(|_| (text(), text())).collect();
    let file = properties::text(&config);
    assert!(file.is_ascii());
    assert_eq!(parse(file.into_bytes()).unwrap(), config);
}
