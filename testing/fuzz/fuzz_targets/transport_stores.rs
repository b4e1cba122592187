//! Any bytes as a key or trust store: JKS, PEM, PKCS#12. Begin with a copy of
//! `common/transport/tests/stores` as the corpus.
#![no_main]

#[allow(dead_code, reason = "other targets call the rest")]
#[path = "../../../common/transport/tests/it/parsers.rs"]
mod parsers;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    parsers::store(data);
});
