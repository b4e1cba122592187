//! Fuzzes the parsing of record streams and JSON keys.
#![no_main]

#[path = "../../../services/rest-proxy/src/json_text/checks.rs"]
mod checks;
#[allow(dead_code, reason = "the proxy calls the rest")]
#[path = "../../../services/rest-proxy/src/json_text/mod.rs"]
mod json_text;

libfuzzer_sys::fuzz_target!(|data: &[u8]| checks::any_bytes(data));
