//! Fuzzes the parsers of database messages, events, statements and values.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    connect_cdc::fuzz::parse(data);
});
