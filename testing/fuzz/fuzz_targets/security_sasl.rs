//! Fuzzes client and server messages of PLAIN, SCRAM and OAUTHBEARER.
#![no_main]

#[allow(dead_code, reason = "other targets call the rest")]
#[path = "../../../common/security/tests/it/parsers.rs"]
mod parsers;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    parsers::client_messages(data);
    parsers::broker_messages(data);
});
