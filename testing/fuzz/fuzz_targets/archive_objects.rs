//! Fuzzes the decoder of the archive's objects, and the scan of a block's batches.
#![no_main]

#[expect(dead_code, reason = "the module also encodes")]
#[path = "../../../broker/archive/src/encoding.rs"]
mod encoding;

libfuzzer_sys::fuzz_target!(|body: &[u8]| {
    // With a valid checksum, so that the input reaches the decompressor.
    let object = [b"VLTA\x01", &encoding::checksum(body).to_be_bytes()[..], body].concat();
    std::hint::black_box(encoding::decode::<archive::Point>(&object).is_ok());
    std::hint::black_box(serde_json::from_slice::<archive::Point>(body).is_ok());
    std::hint::black_box(archive::Run::new(body.to_vec().into()).is_ok());
});
