//! Fuzzes all file readers. Seed the corpus with small Avro, Parquet and gzipped JSON files.
#![no_main]

#[path = "../../../connect/file-formats/tests/it/parsers.rs"]
mod parsers;

// The fuzzer's hook would abort on `parquet` panics that the reader catches. Other panics still
// fail the run.
libfuzzer_sys::fuzz_target!(init: drop(std::panic::take_hook()), |data: &[u8]| {
    for class in ["Avro", "Parquet", "Json", "String", "ByteArray"] {
        parsers::file(class, data);
    }
});
