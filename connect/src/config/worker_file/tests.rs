use super::*;

const GROUP: &str =
    "group.id=g\nconfig.storage.topic=c\noffset.storage.topic=o\nstatus.storage.topic=s\n";

/// A listener that gets no warning.
const LOCAL: &str = "listeners=http://127.0.0.1:8083";

fn assert_warns(worker: &WorkerFile, text: &str) {
    let warnings = &worker.warnings;
    assert!(matches!(&warnings[..], [one] if one.to_string().contains(text)), "{warnings:?}");
}

fn standalone(lines: &str) -> WorkerFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, format!("{lines}\noffset.storage.file.filename=o")).unwrap();
    WorkerFile::standalone(file.path(), Plugins::builtin()).unwrap().0
}

/// Loads a file that starts with `lines`. Strips the directory from errors.
fn distributed(lines: &str) -> Result<WorkerFile, String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("w");
    std::fs::write(&path, format!("{lines}\n{GROUP}")).unwrap();
    let dir_prefix = format!("{}/", dir.path().display());
    WorkerFile::distributed(&path, Plugins::builtin())
        .map_err(|error| error.to_string().replace(&dir_prefix, ""))
}

#[test]
fn reads_cluster_group_and_topics() {
    let lines = "bootstrap.servers=PLAINTEXT://a:1, b:2 \noffset.storage.partitions=-1\nproducer.linger.ms=5";
    let WorkerFile { config, warnings } = distributed(&format!("{lines}\n{LOCAL}")).unwrap();
    assert_eq!((config.bootstrap.as_str(), config.group_id.as_str()), ("a:1,b:2", "g"));
    assert_eq!([config.config_topic, config.offset_topic, config.status_topic], ["c", "o", "s"]);
    assert_eq!((config.offset_partitions, config.status_partitions), (-1, 5));
    assert_eq!(warnings, []);
}

#[test]
fn https_listener_requires_cluster_authentication() {
    let lines = "listeners=https://127.0.0.1:1\nrest.advertised.listener=HTTPS";
    assert!(distributed(lines).unwrap_err().contains("rest.authentication=cluster"));
    let worker = distributed(&format!("{lines}\nrest.authentication=cluster")).unwrap();
    assert_eq!((worker.config.rest_listen.port(), worker.warnings), (1, vec![]));
}

#[test]
fn listener_without_host_binds_to_loopback() {
    for (lines, listen, advertised) in [
        ("", "127.0.0.1:8083", "http://127.0.0.1:8083"),
        ("listeners=HTTP://:1", "127.0.0.1:1", "http://127.0.0.1:1"),
        ("rest.port=2", "127.0.0.1:2", "http://127.0.0.1:2"),
        (
            "rest.host.name=localhost\nrest.advertised.port=9",
            "127.0.0.1:8083",
            "http://localhost:9",
        ),
        ("listeners=http://[::1]:3/", "[::1]:3", "http://[::1]:3"),
        ("listeners=http://0.0.0.0:4\nrest.advertised.host.name=w", "0.0.0.0:4", "http://w:4"),
    ] {
        let WorkerFile { config, warnings } = standalone(lines);
        assert_eq!(config.rest_listen.to_string(), listen);
        assert_eq!((config.advertised_url.unwrap().as_str(), warnings), (advertised, vec![]));
    }
    let config = distributed("admin.listeners=HTTP://:5").unwrap().config;
    assert_eq!(config.properties["admin.listeners"], "http://127.0.0.1:5");
}

#[test]
fn warns_about_ignored_keys() {
    for line in [
        "plugin.path=/a",
        "producer.client.dns.lookup=x",
        "rest.port=1",
        "rest.host.name=localhost",
        "grup.id=a",
    ] {
        assert_warns(&distributed(&format!("{line}\n{LOCAL}")).unwrap(), "w:1: ");
    }
}

#[test]
fn warns_when_unreachable_by_other_workers() {
    let advice = "set listeners=http://0.0.0.0:8083";
    for lines in ["", "listeners=HTTP://:8083", "rest.advertised.host.name=w"] {
        assert_warns(&distributed(lines).unwrap(), advice);
    }
    assert_warns(&standalone("rest.advertised.host.name=w"), advice);
}

#[test]
fn group_and_topic_keys_apply_only_in_distributed_mode() {
    for line in ["session.timeout.ms=20000", "offset.storage.min.insync.replicas=2", "group.id=g"] {
        assert_warns(&standalone(line), "has no effect");
        assert_eq!(distributed(&format!("{line}\n{LOCAL}")).unwrap().warnings, []);
    }
}

#[test]
fn accepts_keys_matching_built_in_behavior() {
    let lines = "security.protocol=plaintext\nssl.endpoint.identification.algorithm=\n\
        internal.key.converter=org.apache.kafka.connect.json.JsonConverter\ninternal.key.converter.schemas.enable=false\n\
        producer.partitioner.ignore.keys=false\nconsumer.interceptor.classes=\n\
        producer.bootstrap.servers=localhost:9092\nconnector.client.config.override.policy=All";
    assert_eq!(distributed(&format!("{lines}\n{LOCAL}")).unwrap().warnings, []);
}

#[test]
fn rejects_unsupported_security_and_invalid_values_with_line() {
    for line in [
        "security.protocol=TLS",
        "consumer.security.protocol=TLS",
        "Security.Protocol=SSL",
        "Producer.sasl.jaas.config=password=s3cret",
        "admin.listeners.https.ssl.key.password=s3cret",
        "bootstrap.servers=SSL://a:1",
        "listeners=http://:1,https://:2",
        "admin.listeners=https://:2",
        "rest.advertised.listener=HTTPS",
        "rest.extension.classes=BasicAuthSecurityRestExtension",
        "connector.client.config.override.policy=com.example.Own",
        "inter.worker.signature.algorithm=HmacSHA512",
        "producer.bootstrap.servers=other:1",
        "internal.value.converter.schemas.enable=true",
        "consumer.group.id=loaders",
        "producer.partitioner.class=RoundRobinPartitioner",
        "producer.partitioner.ignore.keys=TRUE",
        "producer.interceptor.classes=Encrypt",
        "consumer.interceptor.classes=Decrypt",
        "bootstrap.servers=localhost",
        "listeners=:8083",
        "rest.port=80830",
        "offset.storage.replication.factor=0",
        "consumer.max.poll.records=many",
        "value.converter=Xml",
    ] {
        let error = distributed(&format!("# first\r\n\r\n{line}")).unwrap_err();
        let (key, _) = line.split_once('=').unwrap();
        assert!(error.starts_with("w:3: ") && error.contains(key), "{line}: {error}");
        assert!(!error.contains("s3cret") && !error.contains('\n'), "{error}");
    }
}

#[test]
fn errors_hide_provider_values() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("good"), "a:1").unwrap();
    std::fs::write(dir.path().join("bad"), "s3cret").unwrap();
    let with = |name: &str| {
        distributed(&format!(
            "config.providers=d\nconfig.providers.d.class=DirectoryConfigProvider\nbootstrap.servers=${{d:{}:{name}}}",
            dir.path().display()
        ))
    };
    assert_eq!(with("good").unwrap().config.bootstrap, "a:1");
    assert!(!with("bad").unwrap_err().contains("s3cret"));
}

#[test]
fn standalone_rejects_exactly_once_sources() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let lines = "exactly.once.source.support=enabled\noffset.storage.file.filename=o";
    std::fs::write(&file, lines).unwrap();
    let error = WorkerFile::standalone(file.path(), Plugins::builtin()).unwrap_err();
    assert!(error.to_string().contains("it needs distributed mode"), "{error}");
}
