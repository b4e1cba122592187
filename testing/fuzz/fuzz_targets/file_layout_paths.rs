//! Any text as a part of a path, a file's name, a `path.format` and a record's time.
#![no_main]

use connect_file_layout::{Layout, escape, unescape};

#[path = "../../../connect/file-layout/src/tests/parsers.rs"]
mod parsers;

libfuzzer_sys::fuzz_target!(|text: &str| {
    parsers::paths(text);
});
