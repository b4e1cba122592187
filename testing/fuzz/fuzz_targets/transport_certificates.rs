//! Any bytes as a certificate. Begin with that of `common/transport/tests/stores/version1.pem`, in
//! DER, as the corpus.
#![no_main]

#[allow(dead_code, reason = "other targets call the rest")]
#[path = "../../../common/transport/tests/it/parsers.rs"]
mod parsers;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    parsers::certificate(data);
});
