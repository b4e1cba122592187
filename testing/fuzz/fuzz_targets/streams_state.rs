//! Fuzzes the encodings that Streams derives from records: canonical JSON keys, and the sort keys
//! and accumulators of `summarize`. Values include Connect envelopes with logical types.
#![no_main]

#[expect(dead_code, reason = "`summarize` also moves cursors")]
#[path = "../../../streams/src/operators/summarize/cursor.rs"]
mod cursor;

use std::sync::LazyLock;

use bytes::Bytes;
use cursor::Cursor;
use protocol::{Decoder, Encoder};
use streams::app::compile_app;
use streams::{DriverError, TestDriver, Topology};

const APP: &str = "
sources: [{name: keys, topic: keys, key: json}]
tables: [{name: rows, topic: rows, value: json}]
pipelines:
- name: counts
  from: keys
  steps: [{name: by-key, groupByKey: {}}, {name: count, count: {}}]
  to: {topic: counts}
- name: summaries
  from: rows
  steps:
  - {name: all, groupBy: {key: '0', value: 'has(value.payload) ? value.payload : value.x'}}
  - name: summary
    summarize:
      fields:
      - {name: distinct, countDistinct: value}
      - {name: lowest, collectDistinct: value, limit: 3}
      - {name: sum, sum: value.n, where: type(value) == map}
      - {name: median, median: value.n, where: type(value) == map}
  to: {topic: summaries}
";

static TOPOLOGY: LazyLock<Topology> = LazyLock::new(|| {
    let spec = serde_json::from_value(serde_saphyr::from_str(APP).unwrap()).unwrap();
    compile_app(&spec).unwrap()
});

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let data = Bytes::copy_from_slice(data);
    let mut driver = TestDriver::new(TOPOLOGY.clone()).unwrap();
    check_key(&mut driver, &data);
    // The app stops if an aggregate of a table overflows.
    let outcome = check_rows(&mut driver, &data);
    assert!(matches!(outcome, Ok(()) | Err(DriverError::Process(_))), "{outcome:?}");
    check_cursor(data);
});

/// A key and its canonical form must be in the same group.
fn check_key(driver: &mut TestDriver, key: &Bytes) {
    driver.pipe_bytes("keys", Some(key.clone()), Some("v".into()), 0).unwrap();
    let Some(canonical) = driver.written("counts").last().map(|count| count.key.clone()) else {
        return;
    };
    driver.pipe_bytes("keys", canonical, Some("v".into()), 0).unwrap();
    assert_eq!(driver.rows("count", 2).unwrap().len(), 1);
}

/// Adds each line as a row. Deleting them after a restart must leave only the last group id.
fn check_rows(driver: &mut TestDriver, lines: &Bytes) -> Result<(), DriverError> {
    let rows = lines.split(|byte| *byte == b'\n').enumerate();
    let key = |index: usize| Some(index.to_string().into());
    for (index, row) in rows.clone() {
        driver.pipe_bytes("rows", key(index), Some(lines.slice_ref(row)), 0)?;
    }
    driver.restart()?;
    for (index, _) in rows {
        driver.pipe_bytes("rows", key(index), None, 0)?;
    }
    assert_eq!(driver.rows("summary", 1)?, []);
    assert!(driver.rows("summary-accumulators", 2)?.len() <= 1);
    Ok(())
}

/// The encoding of a stored cursor must be stable.
fn check_cursor(row: Bytes) {
    let encode_again = |row| {
        let mut out = Encoder::new();
        Cursor::decode(&mut Decoder::new(row)).ok()?.encode(&mut out).unwrap();
        out.finish_bytes().ok()
    };
    if let Some(encoded) = encode_again(row) {
        assert_eq!(encode_again(encoded.clone()), Some(encoded));
    }
}
