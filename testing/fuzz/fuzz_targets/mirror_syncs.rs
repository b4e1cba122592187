//! Any bytes as the records of a topic of offset syncs.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    connect_mirror::offset_syncs(data);
});
