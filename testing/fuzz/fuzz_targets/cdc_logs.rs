//! Any bytes as the messages, events, statements and values that a database sends.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    connect_cdc::fuzz::parse(data);
});
