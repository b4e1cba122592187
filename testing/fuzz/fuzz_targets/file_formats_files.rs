//! Any bytes as a file of each format. Begin with a few small files of Avro, Parquet and gzipped JSON as the corpus.
#![no_main]

#[path = "../../../connect/file-formats/tests/it/parsers.rs"]
mod parsers;

// The fuzzer's hook would abort at the panics of the crate `parquet`, which the reader catches. Any other panic is still a finding.
libfuzzer_sys::fuzz_target!(init: drop(std::panic::take_hook()), |data: &[u8]| {
    for class in ["Avro", "Parquet", "Json", "String", "ByteArray"] {
        parsers::file(class, data);
    }
});
