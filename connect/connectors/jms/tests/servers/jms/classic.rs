//! The connectors against the AMQP port of ActiveMQ Classic, with an OpenWire client between them.

use std::time::Duration;

use anyhow::Result;
use connect_api::Value;
use connect_api::config::Config;
use e2e::install;
use e2e::vltava::{Server, free_address};

use super::worker::{self, field, number, read, record};

const ARTIFACTS: [&str; 2] =
    ["org.apache.activemq:activemq-broker:6.4.1", "org.apache.activemq:activemq-amqp:6.4.1"];

#[tokio::test]
async fn exchanges_messages_with_openwire_clients() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let address = free_address()?;
    let program = install::java_program("Classic", include_str!("Classic.java"), &ARTIFACTS)?;
    let mut java = install::java(&program);
    java.current_dir(&dir);
    java.args(["Classic", &address.port().to_string(), &std::process::id().to_string()]);
    let _broker = Server::start(java, &dir.path().join("log"))?.listens_on(address)?;
    let url = format!("amqp://{address}");
    for (kind, durable) in [("queue", "false"), ("topic", "false"), ("topic", "true")] {
        let config = |name| config(&url, name, kind, ("jms.subscription.durable", durable));
        let mut source = worker::source(&config("out")).await?;
        let mut sink = worker::sink(&config("in")).await?;
        // A topic discards messages until the source has subscribed.
        let sending = async {
            for offset in 0..=i64::MAX {
                sink.put(&[record(offset, Value::Int64(7))]).await.unwrap();
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        };
        let received = tokio::select! {
            records = read(&mut *source, 1) => records?.remove(0),
            () = sending => unreachable!(),
        };
        assert_eq!(number(&received), 7);
        assert_eq!(*field(&received, "destination.name"), Value::string("out"));
        assert_eq!(*field(&received, "destination.destinationType"), Value::string(kind));
    }
    let shared = config(&url, "out", "topic", ("jms.subscription.shared", "true"));
    let error = worker::failure(&mut *worker::source(&shared).await?).await?.to_string();
    assert!(error.contains("does not offer shared subscriptions"), "{error}");
    Ok(())
}

fn config(url: &str, name: &str, kind: &str, subscription: (&str, &str)) -> Config {
    let pairs = [
        ("java.naming.provider.url", url),
        ("jms.destination.name", name),
        ("jms.destination.type", kind),
        subscription,
        ("jms.subscription.name", "a"),
        ("kafka.topic", "numbers"),
    ];
    Config::from(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())))
}
