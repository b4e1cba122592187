//! The entry point shared by the parsers' property test and fuzz target.

use crate::address::Address;
use crate::protocol::{PartitionDirs, Response, Steps as _, Takeover};

/// Reads `bytes` as a URL, a token, a log of Confluent's connector, an answer of the metastore, and
/// two lines with types or Avro schemas.
pub fn parse_any(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes).into_owned();
    Address::parse("hdfs", &text).ok();
    Takeover::new(PartitionDirs::new("/t", 0), 0).handle_response(Response::Names(vec![text])).ok();
    crate::sink::confluent_wal::last_commit(bytes);
    crate::hive::parse_any(bytes);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    const SAMPLES: [&[u8]; 6] = [
        b"hdfs://[::1]:8020/a",
        b"7-00000000000000ff+6-000000000000000a-2+99+0000000000000010",
        b"\0\0\0\x07\0\0\0\x06\x05BEGIN\0\0\0\0\x05\0\0\0\x04\x03END\0",
        b"\x80\x01\0\x02\0\0\0\x01m\0\0\0\0\x0f\0\x01\x0b\0\0\0\x01\0\0\0\x01a\0",
        b"struct<a:map<string,decimal(9,2)>,b:array<int>>",
        br#"{"type":"record","name":"a.R","fields":[{"name":"b","type":["null",{"type":"map","values":"int"}]}]}"#,
    ];

    proptest! {
        #![proptest_config(crate::seeded())]

        #[test]
        fn corrupt_input_never_panics(at: prop::sample::Index, byte: u8) {
            for sample in SAMPLES {
                let mut corrupt = sample.to_vec();
                *at.get_mut(&mut corrupt) = byte;
                super::parse_any(&corrupt);
                super::parse_any(&[&corrupt, &b"\n"[..], sample].concat());
            }
        }
    }
}
