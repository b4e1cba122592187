//! Fuzzes the decoder of the metrics that clients push.
#![no_main]

#[path = "../../../broker/src/telemetry/otlp.rs"]
mod otlp;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    otlp::decode(data, &mut |point| {
        std::hint::black_box((point.name, point.attributes, point.value));
    })
    .ok();
});
