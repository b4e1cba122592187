//! Forwarding encoded records is equivalent to decoding and encoding them.

use bytes::Bytes;
use fastrand::Rng;
use protocol::records::{
    BATCH_OVERHEAD, Batch, BatchBuilder, Compression, EncodedRecords, Retained,
    patch_log_append_time,
};

fn field(random: &mut Rng) -> Option<Bytes> {
    let len = random.choice([0, 1, 5, 70]).unwrap();
    random.bool().then(|| (0..len).map(|_| random.u8(..)).collect())
}

fn builder(random: &mut Rng, codec: Compression) -> BatchBuilder {
    let mut builder = BatchBuilder::new(codec);
    for _ in 0..random.usize(3..12) {
        let headers = Vec::from_iter((0..random.u8(..3)).map(|_| ("h".into(), field(random))));
        let key = field(random);
        let value = field(random);
        builder.append(random.i64(0..99_999), key.as_deref(), value.as_deref(), &headers).unwrap();
    }
    builder
}

fn encoded(batch: &Bytes, max: usize) -> EncodedRecords {
    Batch::parse(batch).unwrap().records().unwrap().next_encoded(max).unwrap().unwrap()
}

#[test]
fn encoded_and_decoded_records_have_equal_contents_and_errors() {
    for seed in 0..3000 {
        let mut random = Rng::with_seed(seed);
        let mut bytes = builder(&mut random, Compression::None).build().unwrap().to_vec();
        for _ in 0..random.u8(..3) {
            let at = random.usize(BATCH_OVERHEAD - 3..bytes.len());
            bytes[at] = random.u8(..);
        }
        let mut records = Batch::parse(&bytes.into()).unwrap().records().unwrap();
        let expected = Vec::from_iter(records.clone());
        let mut found = Vec::new();
        while let Some(part) = records.next_encoded(random.usize(..6)) {
            match part {
                Ok(part) => found.extend(part.iter().map(|record| Ok(record.decode()))),
                Err(error) => found.push(Err(error)),
            }
        }
        assert_eq!(found, expected, "seed {seed}");
    }
}

#[test]
fn copied_and_forwarded_batches_equal_newly_built_ones() {
    for seed in 0..200 {
        let mut random = Rng::with_seed(seed);
        let codec = Compression::from_code(random.i16(0..5)).unwrap();
        let mut original = builder(&mut random, codec);
        let expected = original.clone().build().unwrap();
        original.set_base_offset(70);
        original.set_partition_leader_epoch(3);
        original.set_producer(1, 2, 3);
        original.set_transactional(true);
        let records = encoded(&original.build().unwrap(), usize::MAX);
        assert_eq!(*records.whole_batch().unwrap().for_forwarding(false).bytes(), expected);
        let mut copy = BatchBuilder::new(codec);
        for record in records.iter() {
            copy.append_encoded(record).unwrap();
            let decoded = record.decode();
            let key = decoded.key.as_deref();
            let value = decoded.value.as_deref();
            assert_eq!(record.key_and_value(), (key, value));
            let shared = record.key_and_value().1.map(|value| record.buffer().slice_ref(value));
            assert_eq!(shared, decoded.value);
            assert_eq!(
                record.size_bound(),
                BatchBuilder::record_bound(key, value, &decoded.headers)
            );
            let headers = decoded.headers.iter().map(|(_, value)| (&b"h"[..], value.as_deref()));
            assert!(record.headers().eq(headers));
        }
        assert_eq!(copy.build().unwrap(), expected, "seed {seed}");
    }
}

#[test]
fn altered_batches_are_not_forwarded_whole() {
    let bytes = builder(&mut Rng::with_seed(1), Compression::Lz4).build().unwrap();
    let batch = Batch::parse(&bytes).unwrap();
    assert!(encoded(&bytes, 2).whole_batch().is_none());
    let mut filtered = encoded(&bytes, usize::MAX);
    filtered.retain(|record| record.offset() > 0);
    assert!(filtered.whole_batch().is_none());

    let Ok(Retained::Some(compacted)) = batch.retain(|record| !record.is_tombstone, 0) else {
        panic!("the batch must have both values and tombstones")
    };
    let mut append_time = bytes.to_vec();
    let (header, body) = append_time.split_first_chunk_mut().unwrap();
    patch_log_append_time(header, body, 5);
    let wrong_timestamp = batch.with_max_timestamp(-1).bytes().clone();
    for bytes in [compacted, append_time.into(), wrong_timestamp, batch.with_horizon(9).unwrap()] {
        assert!(encoded(&bytes, usize::MAX).whole_batch().is_none());
    }
}
