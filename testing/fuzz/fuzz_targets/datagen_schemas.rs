//! Fuzzes the data generator's schemas. Validation compiles one and generates a record.
#![no_main]

use connect_api::Plugin;

libfuzzer_sys::fuzz_target!(|schema: &str| {
    let config = [("kafka.topic", "t"), ("schema.string", schema)];
    let config = config.map(|(key, value)| (key.to_owned(), value.to_owned()));
    if let Some(Plugin::Source(_, create)) = connect_datagen::plugins().pop() {
        create().validate(&config.into());
    }
});
