//! Fuzzes the parsers for JSON, CSV, decimals, times and logical types in Streams.
#![no_main]

use std::sync::LazyLock;

use streams::cel::{Bindings, Expression, Scope};
use streams::{LogicalType, Type, Value};

/// Each must fail or be true.
static PROPERTIES: LazyLock<[Expression; 4]> = LazyLock::new(|| {
    [
        "parseJson(toJson(parseJson(value))) == parseJson(value)",
        "parseCsv(toCsv(parseCsv(value))) == parseCsv(value)",
        "decimal(string(decimal(value))) == decimal(value)",
        "timestamp(string(timestamp(value))) == timestamp(value)",
    ]
    .map(|source| Expression::compile(source, &Scope::row(Type::Null, Type::String)).unwrap())
});

libfuzzer_sys::fuzz_target!(|text: &str| {
    let bindings = Bindings {
        key: &Value::Null,
        value: &Value::text(text),
        agg: &Value::Null,
        timestamp_ms: 0,
        headers: &Vec::new().into(),
        topic: &protocol::Str::EMPTY,
        partition: 0,
        offset: 0,
    };
    for property in &*PROPERTIES {
        assert_ne!(property.holds(&bindings), Ok(false), "{}", property.source());
    }
    check_logical_types(text);
});

/// The raw form of a typed value must be read as the same value again.
fn check_logical_types(text: &str) {
    let names = ["decimal", "big-decimal", "uint64", "date", "timestamp-nanos", "time-millis"];
    let named = names.map(|name| LogicalType::from_name(name).unwrap());
    let raw = text.parse().map_or_else(|_| Value::text(text), Value::Int);
    for ty in named.into_iter().chain([0, 2, 38].map(LogicalType::base64_decimal)) {
        let Some(typed) = ty.apply(&raw) else { continue };
        assert!(ty.apply(&typed.raw()).is_some_and(|again| again.equals(&typed)), "{ty:?}");
    }
}
