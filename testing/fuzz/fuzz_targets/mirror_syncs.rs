//! Fuzzes the offset sync parser.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    connect_mirror::offset_syncs(data);
});
