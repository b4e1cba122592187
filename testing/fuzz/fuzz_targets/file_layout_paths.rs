//! Fuzzes path segments, file names, `path.format` and record timestamps.
#![no_main]

use connect_file_layout::{Layout, escape, unescape};

#[path = "../../../connect/file-layout/src/tests/parsers.rs"]
mod parsers;

libfuzzer_sys::fuzz_target!(|text: &str| {
    parsers::paths(text);
});
