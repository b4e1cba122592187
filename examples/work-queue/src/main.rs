//! A worker that squares the numbers in the topic `jobs`, and writes them to `results`. Invalid jobs
//! go to `dlq.jobs`. Start as many workers as you need.

use std::error::Error;
use std::time::Duration;
use std::{env, fs};

use client::{
    AcknowledgeType, Client, ClientConfig, ClientSecurity, ConfigOp, ConsumerRecord, Producer,
    ProducerConfig, ProducerRecord, ShareConsumer, properties,
};
use tokio::signal::unix::{SignalKind, signal};

const GROUP_CONFIGS: [(&str, &str); 4] = [
    ("share.auto.offset.reset", "earliest"),
    ("share.redelivery.backoff.ms", "1000"),
    ("errors.deadletterqueue.topic.name", "dlq.jobs"),
    ("errors.deadletterqueue.copy.record.enable", "true"),
];

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let client = connect()?;
    let group = env::var("KAFKA_APPLICATION_ID").unwrap_or_else(|_| "workers".to_owned());
    let configs = GROUP_CONFIGS.map(|(key, value)| (key.into(), ConfigOp::Set(value.into())));
    client.admin().alter_group_configs(&group, configs.into()).await?;

    let producer = Producer::new(&client, ProducerConfig::default());
    let mut consumer = ShareConsumer::new(&client, &group, &["jobs"]);
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    loop {
        // Taking one job at a time leaves the others to idle workers.
        let jobs = tokio::select! {
            jobs = consumer.poll(1, Duration::MAX) => jobs?,
            _ = terminate.recv() => break,
            _ = interrupt.recv() => break,
        };
        for job in &jobs {
            let outcome = process(&job.record, &producer).await;
            if let Err(error) = consumer.acknowledge([job], outcome).await {
                eprintln!("job {} may run again: {error}", job.record.offset);
            }
        }
    }
    consumer.close().await;
    Ok(())
}

async fn process(job: &ConsumerRecord, producer: &Producer) -> AcknowledgeType {
    let text = String::from_utf8_lossy(job.value.as_deref().unwrap_or_default());
    let Ok(number) = text.parse::<i32>() else {
        // Another attempt would fail too.
        return AcknowledgeType::Reject;
    };
    let result = format!("{number} squared is {}", i64::from(number).pow(2));
    let written = async { producer.send(ProducerRecord::new("results", result)).await?.await };
    match written.await {
        Ok(_) => AcknowledgeType::Accept,
        Err(error) => {
            eprintln!("job {} will be retried: {error}", job.offset);
            AcknowledgeType::Release
        }
    }
}

/// Uses the address and credentials that the operator provides, or else a local broker.
fn connect() -> Result<Client, Box<dyn Error>> {
    let address =
        env::var("KAFKA_BOOTSTRAP_SERVERS").unwrap_or_else(|_| "localhost:9092".to_owned());
    let security = match env::var("KAFKA_CLIENT_PROPERTIES") {
        Ok(path) => ClientSecurity::from_properties(&properties::parse(fs::read(path)?)?)?,
        Err(_) => ClientSecurity::default(),
    };
    Ok(Client::with_security(ClientConfig::new(&address), security))
}
