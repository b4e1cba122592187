//! Any bytes as what the HDFS sink reads from HDFS, from Hive's metastore and from its
//! configuration.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| connect_hdfs::parse_any(data));
