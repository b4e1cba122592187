//! The tools for share groups.

use super::support::{rows, run, run_err, start_broker};
use crate::process::run_ok;

#[test]
fn consumes_describes_and_resets_a_queue() {
    let dir = tempfile::tempdir().unwrap();
    let settings = [
        "share.coordinator.state.topic.num.partitions=1",
        "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1",
    ];
    let (_server, broker) = start_broker(dir.path(), &settings);
    run_ok(&["produce", "jobs", "-b", &broker], "a\nb\nc\n");
    let tool = |options: &str| run(&broker, &format!("kafka-share-groups {options}"));
    let reset = "--reset-offsets --topic jobs --to-earliest --execute --group";
    assert_eq!(rows(&tool(&format!("{reset} workers"))), [["workers", "jobs", "0", "0"]]);
    run(&broker, &format!("kafka-consumer-groups {reset} readers"));

    let consume =
        "kafka-console-share-consumer --topic jobs --group workers --property print.delivery=true";
    assert_eq!(run(&broker, &format!("{consume} --max-messages 1 --release")), "Delivery:1\ta\n");
    assert_eq!(
        run(&broker, &format!("{consume} --max-messages 2")),
        "Delivery:2\ta\nDelivery:1\tb\n"
    );
    let numbers = "--value-deserializer org.apache.kafka.common.serialization.LongDeserializer";
    assert!(run_err(&broker, &format!("{consume} {numbers}")).contains("jobs-0 at offset 2"));
    assert_eq!(rows(&tool("--describe --all-groups")), [["workers", "jobs", "0", "2", "1"]]);
    let described = run_ok(&["group", "describe", "workers", "-b", &broker], "");
    assert_eq!(rows(&described)[1], ["jobs", "0", "2", "3", "1"]);
    assert_eq!(rows(&run(&broker, "kafka-groups --list --share")), [["workers", "Share", "share"]]);

    assert!(tool("--delete-offsets --group workers --topic jobs").contains("Successful"));
    assert!(
        tool("--delete --group workers --group readers").contains("'readers' is not a share group")
    );
    assert_eq!(rows(&run(&broker, "kafka-groups --list")), [["readers", "Classic"]]);
}
