//! `kafka-broker-api-versions`, `kafka-log-dirs` and `kafka-dump-log`.

use std::net::TcpListener;

use protocol::records::{BatchBuilder, Compression};
use serde_json::{Value, json};

use super::support::{run, run_err, start_broker};
use crate::process::run_ok;

#[test]
fn describes_api_versions_and_log_directories() {
    let dir = tempfile::tempdir().unwrap();
    let (_server, broker) = start_broker(dir.path(), &[]);
    let versions = run(&broker, "kafka-broker-api-versions");
    let start = format!("{broker} (id: 0 rack: null isFenced: false) -> (\n\tProduce(0): ");
    assert!(versions.starts_with(&start) && versions.ends_with("\n)\n"), "{versions}");

    for topic in ["listed", "other"] {
        run_ok(&["produce", topic, "-b", &broker], "a\n");
    }
    let output = run(&broker, "kafka-log-dirs --describe --topic-list listed, --broker-list 0");
    let report: Value = serde_json::from_str(output.lines().nth(2).unwrap()).unwrap();
    let partitions = &report["brokers"][0]["logDirs"][0]["partitions"];
    let size = partitions[0]["size"].as_u64().unwrap();
    assert!(size > 0);
    assert_eq!(
        *partitions,
        json!([{"partition": "listed-0", "size": size, "offsetLag": 0, "isFuture": false}])
    );
    let error = run_err(&broker, "kafka-log-dirs --describe --broker-list 0,7");
    assert!(error.contains("offline brokers: 7"), "{error}");
}

#[test]
fn health_check_fails_if_the_port_is_open_but_no_broker_responds() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || listener.incoming().for_each(drop));
    assert!(run_err(&address, "kafka-broker-api-versions").contains(&address));
}

#[test]
fn dumps_the_records_before_a_torn_batch() {
    let mut builder = BatchBuilder::new(Compression::Gzip);
    builder.set_base_offset(5);
    builder.append(1000, Some(b"k"), Some(b"v"), &[("h".into(), None)]).unwrap();
    builder.append(2000, None, None, &[]).unwrap();
    let batch = builder.build().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let segment = dir.path().join("00000000000000000005.log");
    std::fs::write(&segment, [&batch[..], &batch[..65]].concat()).unwrap();

    let files = segment.to_str().unwrap();
    let output = run_ok(&["kafka-dump-log", "--print-data-log", "--files", files], "");
    let lines: Vec<_> = output.lines().collect();
    assert!(lines[2].starts_with("baseOffset: 5 lastOffset: 6 count: 2 "), "{output}");
    assert!(lines[2].ends_with("isvalid: true"), "{output}");
    assert_eq!(
        lines[3..],
        [
            "| offset: 5 CreateTime: 1000 keySize: 1 valueSize: 1 sequence: -1 headerKeys: [h] \
             key: k payload: v",
            "| offset: 6 CreateTime: 2000 keySize: -1 valueSize: -1 sequence: -1 headerKeys: []",
            "Found 65 invalid bytes at the end of 00000000000000000005.log",
        ]
    );
}
