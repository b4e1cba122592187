//! Fuzzes the AMQP, STOMP and broker URL parsers.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    connect_jms::parsers::parse(data);
});
