use super::*;

const NOW: i64 = 1_700_000_000_000;

fn batch(codec: Compression, key: Option<&[u8]>, timestamp: i64) -> Bytes {
    let mut builder = BatchBuilder::new(codec);
    for _ in 0..3 {
        builder.append(timestamp, key, Some(b"value"), &[]).unwrap();
    }
    builder.build().unwrap()
}

/// Overwrites the header's max timestamp, as buggy producers do.
fn with_max_timestamp(batch: &Bytes, timestamp: i64) -> Bytes {
    Batch::parse(batch).unwrap().with_max_timestamp(timestamp).bytes().clone()
}

fn version(version: i16) -> Produce {
    Produce { version, ..Produce::default() }
}

fn check(records: &Bytes, settings: &TopicSettings) -> Result<Batch, ErrorCode> {
    produced(Some(records), settings, version(13), NOW).map_err(|error| error.code)
}

#[test]
fn accepts_plain_batch_unchanged() {
    for codec in [Compression::None, Compression::Lz4, Compression::Zstd] {
        let bytes = batch(codec, None, NOW);
        assert_eq!(check(&bytes, &TopicSettings::default()).unwrap().bytes(), &bytes);
    }
}

#[test]
fn requires_exactly_one_batch() {
    let settings = TopicSettings::default();
    let one = batch(Compression::None, None, NOW);
    let two = Bytes::from([&one[..], &one[..]].concat());
    assert_eq!(check(&two, &settings).unwrap_err(), ErrorCode::INVALID_RECORD);
    assert_eq!(check(&Bytes::new(), &settings).unwrap_err(), ErrorCode::INVALID_RECORD);
    assert_eq!(
        produced(None, &settings, version(13), NOW).unwrap_err().code,
        ErrorCode::INVALID_RECORD
    );
    let cut = one.slice(..one.len() - 1);
    assert_eq!(check(&cut, &settings).unwrap_err(), ErrorCode::CORRUPT_MESSAGE);
}

#[test]
fn rejects_any_bit_flip() {
    let one = batch(Compression::None, None, NOW);
    // Skip the base offset and leader epoch, which the broker sets.
    for at in (8..12).chain(16..one.len()) {
        let mut bytes = one.to_vec();
        bytes[at] ^= 1;
        check(&Bytes::from(bytes), &TopicSettings::default()).unwrap_err();
    }
}

#[test]
fn rejects_oversized_future_and_keyless_records() {
    let bytes = batch(Compression::Gzip, None, NOW);
    let small = TopicSettings { max_message_bytes: 50, ..Default::default() };
    assert_eq!(check(&bytes, &small).unwrap_err(), ErrorCode::MESSAGE_TOO_LARGE);

    let future = batch(Compression::None, None, NOW + 3_600_001);
    let settings = TopicSettings::default();
    assert_eq!(check(&future, &settings).unwrap_err(), ErrorCode::INVALID_TIMESTAMP);
    let append = TopicSettings { timestamp_type: TimestampType::LogAppendTime, ..settings };
    check(&future, &append).unwrap();

    let compacted = TopicSettings { compacted: true, ..Default::default() };
    let error = produced(Some(&bytes), &compacted, version(13), NOW).unwrap_err();
    assert_eq!(error.code, ErrorCode::INVALID_RECORD);
    assert_eq!(error.record_errors.len(), 3);
    check(&batch(Compression::Gzip, Some(b"k"), NOW), &compacted).unwrap();

    let old = TopicSettings { timestamp_before_max_ms: 1_000, ..Default::default() };
    let ancient = batch(Compression::Lz4, None, NOW - 1_001);
    assert_eq!(check(&ancient, &old).unwrap_err(), ErrorCode::INVALID_TIMESTAMP);
}

#[test]
fn rejects_zstd_from_old_producers() {
    let bytes = batch(Compression::Zstd, None, NOW);
    let error = produced(Some(&bytes), &TopicSettings::default(), version(6), NOW).unwrap_err();
    assert_eq!(error.code, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE);
}

#[test]
fn recompresses_to_topic_codec() {
    let bytes = batch(Compression::None, Some(b"k"), NOW);
    let settings = TopicSettings { compression: Some(Compression::Zstd), ..Default::default() };
    let out = check(&bytes, &settings).unwrap();
    assert_eq!(out.header().compression(), Ok(Compression::Zstd));
    let before: Vec<_> = Batch::parse(&bytes).unwrap().records().unwrap().collect();
    assert_eq!(out.records().unwrap().collect::<Vec<_>>(), before);
}

#[test]
fn rejects_control_batches_and_transactions_without_id() {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(NOW, None, None, &[]).unwrap();
    builder.set_control(true);
    let control = builder.build().unwrap();
    assert_eq!(check(&control, &TopicSettings::default()).unwrap_err(), ErrorCode::INVALID_RECORD);
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(NOW, None, None, &[]).unwrap();
    builder.set_transactional(true);
    builder.set_producer(7, 0, 0);
    let transactional = builder.build().unwrap();
    let settings = TopicSettings::default();
    let error = check(&transactional, &settings).unwrap_err();
    assert_eq!(error, ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    let with_id = Produce { is_transactional: true, ..version(13) };
    let passed = produced(Some(&transactional), &settings, with_id, NOW).unwrap();
    assert_eq!(passed.bytes(), &transactional);
    let zstd = TopicSettings { compression: Some(Compression::Zstd), ..settings };
    let passed = produced(Some(&transactional), &zstd, with_id, NOW).unwrap();
    assert!(passed.header().is_transactional(), "recompression keeps the transactional flag");
}

#[test]
fn derives_max_timestamp_from_records() {
    let settings = TopicSettings { check_compressed: false, ..TopicSettings::default() };
    for codec in [Compression::None, Compression::Lz4] {
        let right = batch(codec, None, NOW);
        let wrong = with_max_timestamp(&right, -1);
        assert_eq!(check(&wrong, &settings).unwrap().bytes(), &right, "{codec:?}");
    }
    // An uncompressed batch's header is always verified. A plausible compressed one is verified
    // only in strict mode.
    let late = with_max_timestamp(&batch(Compression::None, None, NOW), NOW + 60_000);
    assert_eq!(check(&late, &settings).unwrap().header().max_timestamp, NOW);
    let late = with_max_timestamp(&batch(Compression::Zstd, None, NOW), NOW + 60_000);
    assert_eq!(check(&late, &settings).unwrap().header().max_timestamp, NOW + 60_000);
    let strict = TopicSettings { check_compressed: true, ..settings };
    assert_eq!(check(&late, &strict).unwrap().header().max_timestamp, NOW);
    // A future timestamp is detected even if the header hides it.
    let future = with_max_timestamp(&batch(Compression::None, None, NOW + 3_600_001), NOW);
    assert_eq!(check(&future, &strict).unwrap_err(), ErrorCode::INVALID_TIMESTAMP);
}

#[test]
fn records_without_a_timestamp_are_never_too_old() {
    let settings = TopicSettings { timestamp_before_max_ms: 1_000, ..Default::default() };
    for codec in [Compression::None, Compression::Gzip] {
        let bytes = batch(codec, None, -1);
        assert_eq!(check(&bytes, &settings).unwrap().bytes(), &bytes);
    }
}
