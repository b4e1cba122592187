//! Error handlers that skip a record, or stop the worker.

use crate::support::{Cluster, wait_for};
use client::{ConfigOp, ProducerRecord, TopicPartition};
use std::sync::Arc;
use streams::ErrorHandler::{Skip, Stop};
use streams::record::Record;
use streams::{
    Context, ErrorHandlers, Guarantee, ProcessError, Processor, StreamsBuilder, Topology, Value,
    WorkerState,
};

struct RejectingProcessor;

impl Processor for RejectingProcessor {
    fn process(&mut self, context: &mut Context<'_>, record: Record) -> Result<(), ProcessError> {
        if record.value == Value::Int(-1) {
            return Err(ProcessError::Record("it is negative".to_owned()));
        }
        context.forward(record);
        Ok(())
    }
}

fn copy(guarantee: Guarantee, handlers: ErrorHandlers) -> Arc<Topology> {
    let builder = StreamsBuilder::new();
    let numbers = builder.stream::<Option<String>, i64>("numbers");
    numbers
        .process::<Option<String>, i64>("picky", Arc::new(|| Box::new(RejectingProcessor)), &[])
        .to("copies");
    Arc::new(builder.build().unwrap().with_guarantee(guarantee).with_error_handlers(handlers))
}

async fn assert_each_failure_stops_worker_until_skipped(guarantee: Guarantee) {
    let cluster = Cluster::start().await;
    cluster.create(&[("numbers", 1), ("copies", 1)]).await;
    let compacted = vec![("cleanup.policy".to_owned(), ConfigOp::Set("compact".to_owned()))];
    cluster.admin.alter_topic_configs("copies", compacted).await.unwrap();
    let number = |n: i64| ProducerRecord::new("numbers", n.to_be_bytes().to_vec());
    let unreadable = ProducerRecord::new("numbers", "x");
    // A compacted topic rejects a record without a key.
    let records = [
        number(1).with_key("first"),
        unreadable,
        number(-1),
        number(2),
        number(3).with_key("last"),
    ];
    cluster.produce(records.into()).await;
    let dir = tempfile::tempdir().unwrap();
    let stopping = [(Stop, Skip, Skip), (Skip, Stop, Skip), (Skip, Skip, Stop)];
    for ((deserialization, processing, production), offset) in stopping.into_iter().zip(1..) {
        let handlers = ErrorHandlers::new(deserialization, processing, production);
        let worker = cluster.worker("app", &copy(guarantee, handlers), dir.path()).await;
        let message = wait_for(&worker, |s| s.state == WorkerState::Error).await.message.unwrap();
        let record = format!("offset {offset} of partition 0 of the topic `numbers`");
        assert!(message.contains(&record) && !message.contains("negative"), "{message}");
        worker.shutdown().await;
        let committed = cluster.admin.committed_offsets("app").await.unwrap();
        assert!(
            committed.get(&TopicPartition::new("numbers", 0)).is_none_or(|next| *next <= offset)
        );
        assert!(!cluster.latest("copies").await.0.contains_key("last"));
    }
    let topology = copy(guarantee, ErrorHandlers::new(Skip, Skip, Skip));
    let worker = cluster.worker("app", &topology, dir.path()).await;
    worker.caught_up().await.unwrap();
    let (latest, count) = cluster.latest("copies").await;
    assert_eq!(latest, [("first".to_owned(), 1), ("last".to_owned(), 3)].into());
    assert!(count == 2 || guarantee == Guarantee::AtLeastOnce, "{count} results");
    assert_eq!(worker.dead_letter_topic(), None);
    worker.shutdown().await;
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_stop_the_worker_or_are_skipped_without_transactions() {
    assert_each_failure_stops_worker_until_skipped(Guarantee::AtLeastOnce).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_stop_the_worker_or_are_skipped_in_transactions() {
    assert_each_failure_stops_worker_until_skipped(Guarantee::ExactlyOnceV2).await;
}
