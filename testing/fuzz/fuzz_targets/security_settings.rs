//! Fuzzes the parsers of JAAS configs, mapping rules and initial users.
#![no_main]

#[allow(dead_code, reason = "other targets call the rest")]
#[path = "../../../common/security/tests/it/parsers.rs"]
mod parsers;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    parsers::jaas_text(data);
    parsers::mapping_rules(data);
    parsers::initial_users(data);
});
