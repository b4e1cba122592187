//! Fuzzes the HDFS sink's parsers for HDFS, metastore and configuration input.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| connect_hdfs::parse_any(data));
