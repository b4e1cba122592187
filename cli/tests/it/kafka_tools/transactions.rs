//! `kafka-transactions`.

use client::{
    Client, ClientConfig, Connection, ConnectionConfig, ProducerConfig, ProducerRecord,
    TransactionConfig, TransactionalProducer,
};
use protocol::messages::ProduceRequest;
use protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::records::{BatchBuilder, Compression};

use super::support::{rows, run, run_err, start_broker};
use crate::process::{TIMEOUT, run_ok};

const FIND_HANGING: &str = "kafka-transactions find-hanging --broker-id 0";
const ABORT: &str = "kafka-transactions abort --topic t --partition 0";

#[tokio::test(flavor = "multi_thread")]
async fn open_transaction_is_listed_and_can_be_terminated() {
    let dir = tempfile::tempdir().unwrap();
    let (_server, broker) = start_broker(dir.path(), &[]);
    run_ok(&["produce", "t", "-b", &broker], "first\n");
    let client = Client::new(ClientConfig::new(&broker));
    let producer =
        TransactionalProducer::new(&client, ProducerConfig::default(), TransactionConfig::new("a"));
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().await.unwrap();
    let old = ProducerRecord { timestamp_ms: Some(1000), ..ProducerRecord::new("t", "open") };
    producer.send(old).await.unwrap().await.unwrap();

    let listed = run(&broker, "kafka-transactions list");
    // The width of a column depends on the producer id.
    let titles = "TransactionalId\tCoordinator\tProducerId\tTransactionState\t\n";
    assert!(listed.replace(' ', "").starts_with(titles), "{listed}");
    assert_eq!(rows(&listed)[0][3], "Ongoing");
    let filtered = run(&broker, "kafka-transactions list --transactional-id-pattern b.*");
    assert!(rows(&filtered).is_empty(), "{filtered}");
    let described = run(&broker, "kafka-transactions describe --transactional-id a");
    assert_eq!(rows(&described)[0][8], "t-0");
    let producers = run(&broker, "kafka-transactions describe-producers --topic t --partition 0");
    assert!(rows(&producers).iter().any(|row| row[5] == "1"), "{producers}");
    // It is old, but its coordinator will end it.
    assert!(rows(&run(&broker, FIND_HANGING)).is_empty());
    let error = run_err(&broker, &format!("{ABORT} --start-offset 1"));
    assert!(error.contains("is not hanging"), "{error}");

    run(&broker, "kafka-transactions forceTerminateTransaction --transactionalId a");
    assert!(producer.commit_transaction().await.is_err());
    let error = run_err(&broker, "kafka-transactions describe --transactional-id missing");
    assert!(error.contains("TRANSACTIONAL_ID_NOT_FOUND"), "{error}");
    let error = run_err(&broker, "kafka-transactions describe-producers --topic t --partition 9");
    assert!(error.contains("UNKNOWN_TOPIC_OR_PARTITION"), "{error}");
}

/// Writes an old transactional record to `t-0`, without involving a coordinator.
async fn leave_hanging(broker: &str, producer_id: i64) {
    /// Later versions add the partition to the transaction implicitly.
    const PRODUCE_VERSION: i16 = 11;

    let mut batch = BatchBuilder::new(Compression::None);
    batch.set_producer(producer_id, 0, 0);
    batch.set_transactional(true);
    batch.append(1000, None, Some(b"hanging"), &[]).unwrap();
    let partition = PartitionProduceData { index: 0, records: Some(batch.build().unwrap()) };
    let topic = TopicProduceData {
        name: "t".into(),
        partition_data: vec![partition],
        ..Default::default()
    };
    let request = ProduceRequest {
        transactional_id: Some("unknown".into()),
        acks: -1,
        timeout_ms: 60_000,
        topic_data: vec![topic],
    };
    let config = ConnectionConfig {
        client_id: "test".to_owned(),
        connect_timeout: TIMEOUT,
        request_timeout: TIMEOUT,
        max_response_bytes: 1 << 20,
    };
    let connection = Connection::open(broker, config).await.unwrap();
    let response = connection.call_up_to(&request, PRODUCE_VERSION, TIMEOUT).await.unwrap();
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn aborting_a_hanging_transaction_unblocks_consumers() {
    let dir = tempfile::tempdir().unwrap();
    let (_server, broker) =
        start_broker(dir.path(), &["transaction.partition.verification.enable=false"]);
    run_ok(&["produce", "t", "-b", &broker], "before\n");
    leave_hanging(&broker, 4242).await;
    run_ok(&["produce", "t", "-b", &broker], "after\n");
    let consume = || {
        let line = format!(
            "consume t -b {broker} --from-beginning --exit --isolation-level read_committed"
        );
        run_ok(&line.split(' ').collect::<Vec<_>>(), "")
    };
    assert_eq!(consume(), "before\n");
    let found = run(&broker, FIND_HANGING);
    assert_eq!(rows(&found)[0][..7], ["t", "0", "4242", "0", "-1", "1", "1000"]);

    for (options, reason) in [
        ("--start-offset 0", "no open transaction"),
        ("--producer-id 424 --producer-epoch 0 --coordinator-epoch -1", "no open transaction"),
        ("--producer-id 4242 --producer-epoch 1 --coordinator-epoch -1", "other epochs"),
        ("--producer-id 4242 --producer-epoch 0 --coordinator-epoch 9", "other epochs"),
    ] {
        let error = run_err(&broker, &format!("{ABORT} {options}"));
        assert!(error.contains(reason), "{options}: {error}");
    }
    run(&broker, &format!("{ABORT} --start-offset 1"));
    assert!(rows(&run(&broker, FIND_HANGING)).is_empty());
    assert_eq!(consume(), "before\nafter\n");

    leave_hanging(&broker, 4243).await;
    run(&broker, &format!("{ABORT} --producer-id 4243 --producer-epoch 0 --coordinator-epoch -1"));
    assert!(rows(&run(&broker, FIND_HANGING)).is_empty());
}
