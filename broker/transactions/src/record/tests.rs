use super::*;

fn transaction() -> Transaction {
    Transaction {
        producer: Producer { id: 5, epoch: 2 },
        previous_producer_id: Some(5),
        next_producer_id: Some(6),
        state: State::PrepareCommit,
        partitions: [("t".into(), 1), ("t".into(), 0), ("u".into(), 3)].into(),
        started_ms: Some(8),
        version: TransactionVersion::V2,
        ..Transaction::new(5, 100, 9)
    }
}

fn read(record: &KeyValue) -> Option<Transaction> {
    match decode(&record.0, record.1.as_ref()).unwrap() {
        Entry::Id { transactional_id, transaction } => {
            assert_eq!(transactional_id, "id");
            transaction
        }
        Entry::Other(kind) => panic!("record of type {kind}"),
    }
}

#[test]
fn transaction_round_trips_in_kafka_format() {
    let record = encode(&"id".into(), Some(&transaction())).unwrap();
    assert_eq!(&record.0[..], b"\0\0\0\x02id");
    let want = [
        &b"\0\x01"[..],                                            // version
        b"\0\0\0\0\0\0\0\x05\0\x02",                               // producer
        b"\0\0\0\x64\x02",                                         // timeout, PrepareCommit
        b"\x03\x02t\x03\0\0\0\0\0\0\0\x01\0\x02u\x02\0\0\0\x03\0", // partitions
        b"\0\0\0\0\0\0\0\x09\0\0\0\0\0\0\0\x08",                   // updated, started
        b"\x03\0\x08\0\0\0\0\0\0\0\x05",                           // previous producer id
        b"\x01\x08\0\0\0\0\0\0\0\x06",                             // next producer id
        b"\x02\x02\0\x02",                                         // version of the client
    ]
    .concat();
    assert_eq!(record.1.as_deref(), Some(&want[..]));
    assert_eq!(read(&record), Some(transaction()));
}

#[test]
fn empty_transaction_encodes_null_partitions() {
    let of = Transaction::new(5, 100, 9);
    let record = encode(&"id".into(), Some(&of)).unwrap();
    let want = b"\0\x01\0\0\0\0\0\0\0\x05\0\0\0\0\0\x64\0\0\0\0\0\0\0\0\0\x09\
        \xff\xff\xff\xff\xff\xff\xff\xff\0";
    assert_eq!(record.1.as_deref(), Some(&want[..]));
    assert_eq!(read(&record), Some(of));
}

#[test]
fn handles_tombstones_and_non_transaction_records() {
    let record = encode(&"id".into(), None).unwrap();
    assert_eq!((read(&record), &record.1), (None, &None));
    let other = Bytes::from_static(b"\0\x05rest");
    assert_eq!(decode(&other, None).unwrap(), Entry::Other(5));
    for broken in [&b""[..], b"\0", b"\0\0", b"\0\0\0\x05g"] {
        assert!(decode(&Bytes::copy_from_slice(broken), None).is_err(), "{broken:?}");
    }
    let mut value = encode(&"id".into(), Some(&transaction())).unwrap().1;
    let mut bytes = value.take().unwrap().to_vec();
    bytes[16] = 7;
    let unknown = decode(&record.0, Some(&bytes.into()));
    assert!(matches!(unknown, Err(EntryError::State(7))), "{unknown:?}");
}
