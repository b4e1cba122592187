//! Any bytes as an AMQP message, as frames of AMQP and of STOMP, and as a broker's URL.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    connect_jms::parsers::parse(data);
});
