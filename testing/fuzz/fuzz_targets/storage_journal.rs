//! Fuzzes the parser of the journal's commits.
#![no_main]

#[expect(dead_code, reason = "the module also builds commits")]
#[path = "../../../broker/storage/src/journal/format.rs"]
mod format;

libfuzzer_sys::fuzz_target!(|commit: &[u8]| {
    std::hint::black_box(format::Header::parse(commit).map(|header| header.verify(commit)));
    for entry in format::entries(commit).unwrap_or_default() {
        assert!(!entry.is_for_segment() || entry.relative_path().is_relative());
    }
});
