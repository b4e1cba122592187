//! Fuzzes `JsonConverter`, with and without envelopes.
#![no_main]

use connect::converters::json::{DecimalFormat, JsonConverter};
use connect_api::Converter;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let bytes = bytes::Bytes::copy_from_slice(data);
    for schemas in [false, true] {
        let converter = JsonConverter::new(schemas, DecimalFormat::Numeric, true);
        let rewrite = |reader: &dyn Converter| {
            converter.from_connect("t", &reader.to_connect("t", Some(&bytes))?)
        };
        let expected = rewrite(&converter);
        // The second read uses the text reader, or the envelope cached by the first.
        let reader = converter.json_text_reader();
        assert_eq!(rewrite(reader.as_deref().unwrap_or(&converter)), expected);
    }
});
