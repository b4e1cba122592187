use connect_api::Connector;
use connect_api::config::Config;

use crate::HdfsSinkConnector;
use crate::settings::Settings;

/// `pairs` are separated by semicolons.
fn config(pairs: &str) -> Config {
    let all = format!("hdfs.url=hdfs://nn:8020;flush.size=3;{pairs}");
    all.split(';')
        .filter_map(|pair| pair.split_once('='))
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}

pub(crate) fn settings(pairs: &str) -> Settings {
    Settings::new(&config(pairs), |path| format!("/files/{path}").into()).unwrap()
}

#[test]
fn errors_name_invalid_key() {
    const HIVE: &str = "hive.integration=true;hive.metastore.uris=thrift://m";
    for (pairs, key) in [
        ("hdfs.url=".to_owned(), "hdfs.url"),
        ("store.url=s3a://bucket".into(), "store.url"),
        ("hdfs.url=hdfs:///a".into(), "hdfs.url"),
        ("hdfs.authentication.kerberos=TRUE".into(), "connect.hdfs.principal"),
        (
            "hdfs.authentication.kerberos=true;connect.hdfs.principal=a".into(),
            "connect.hdfs.keytab",
        ),
        ("format.class=io.confluent.connect.hdfs.orc.OrcFormat".into(), "format.class"),
        ("storage.class=com.shop.Storage".into(), "storage.class"),
        ("topics.dir=${1}".into(), "topics.dir"),
        ("topic.capture.groups.regex=(a);logs.dir=${2}".into(), "logs.dir"),
        ("topic.capture.groups.regex=(".into(), "topic.capture.groups.regex"),
        ("hive.integration=true".into(), "hive.metastore.uris"),
        (format!("{HIVE},m:9083"), "hive.metastore.uris"),
        (format!("{HIVE};format.class=JsonFormat"), "format.class"),
        (format!("{HIVE};hive.table.name=a b"), "hive.table.name"),
    ] {
        let problems = HdfsSinkConnector.validate(&config(&pairs));
        assert_eq!(problems.iter().map(|(key, _)| key).collect::<Vec<_>>(), [key], "{pairs}");
    }
}

#[test]
fn accepts_java_only_keys() {
    let java = "hadoop.home=/opt/hadoop;hadoop.conf.dir=;hive.home=/opt/hive;kerberos.ticket.renew.period.ms=1;\
                storage.class=io.confluent.connect.hdfs.storage.HdfsStorage;hdfs.namenode.principal=nn/_HOST@A";
    assert_eq!(HdfsSinkConnector.validate(&config(java)), []);
}

#[test]
fn directory_can_contain_parts_of_the_topic_name() {
    assert_eq!(settings("").topic_dir("a.b").unwrap(), "/topics/a.b");
    let grouped = settings(
        r"store.url=hdfs://ns/base/;topics.dir=/${2}/${topic}/;topic.capture.groups.regex=(\w+)\.(\w+)",
    );
    assert_eq!(grouped.topic_dir("a.b").unwrap(), "/base/b/a.b/a.b");
    assert_eq!(grouped.logs_dir("a.b").unwrap(), "/base/logs/a.b");
    assert!(grouped.topic_dir("a.b.c").is_err());
}

#[test]
fn uses_kerberos_only_when_enabled() {
    let login = "connect.hdfs.principal=connect/_HOST@A;connect.hdfs.keytab=k";
    assert!(settings(login).cluster.kerberos.is_none());
    let login =
        settings(&format!("{login};hdfs.authentication.kerberos=true")).cluster.kerberos.unwrap();
    assert_eq!(login.keytab.to_str(), Some("/files/k"));
    assert!(login.principal.starts_with("connect/") && !login.principal.contains("_HOST"));
}
