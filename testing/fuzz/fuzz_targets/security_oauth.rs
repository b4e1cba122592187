//! Fuzzes the JSON Web Token and key set parsers.
#![no_main]

#[allow(dead_code, reason = "other targets call the rest")]
#[path = "../../../common/security/tests/it/parsers.rs"]
mod parsers;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    parsers::token(data);
    parsers::key_set(data);
});
