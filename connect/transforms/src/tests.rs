//! Intentional differences from Kafka. `tests/peers` compares everything else with Kafka's classes.

use connect_api::config::Config;
use connect_api::logical::{DATE, decimal};
use connect_api::{
    ConnectRecord, DataError, Plugin, Schema, SchemaAndValue, SchemaBuilder, Transformation, Value,
};
use proptest::test_runner::{Config as Cases, RngSeed};

use crate::maps::{Map, schemaless};
use crate::{structs, times};

pub(crate) fn seeded() -> Cases {
    Cases {
        cases: 1000,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Cases::default()
    }
}

pub(crate) fn make(
    class: &str,
    pairs: &[(&str, &str)],
) -> Result<Box<dyn Transformation>, DataError> {
    let config: Config = pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    match crate::plugins().into_iter().find(|plugin| plugin.class().ends_with(class)) {
        Some(Plugin::Transformation(_, plugin)) => plugin.make(&config),
        other => panic!("{other:?}"),
    }
}

fn apply(class: &str, pairs: &[(&str, &str)], value: SchemaAndValue) -> Result<Value, DataError> {
    let record = ConnectRecord { value, ..ConnectRecord::default() };
    Ok(make(class, pairs)?.apply(record, None)?.unwrap().value.value)
}

fn map(name: &str, value: Value) -> SchemaAndValue {
    Map(vec![(Value::string(name), value)]).finish()
}

#[test]
fn casts_date_before_epoch() {
    let day = SchemaAndValue::new(times::schema(DATE).build(), Value::Int32(-1));
    assert_eq!(apply("Cast$Value", &[("spec", "string")], day), Ok(Value::string("1969-12-31")));
}

#[test]
fn masked_decimal_keeps_scale() {
    let schema = SchemaBuilder::structure().field("price", decimal(2).build()).build();
    let priced =
        |cents: u8| structs::make(&schema, vec![Value::Bytes(vec![cents].into())]).unwrap();
    let masked = apply("MaskField$Value", &[("fields", "price"), ("replacement", "1")], priced(7));
    assert_eq!(masked, Ok(priced(100).value));
}

#[test]
fn sets_name_of_any_schema_type() {
    let value = SchemaAndValue::new(Schema::int8(), Value::Int8(1));
    let named = make("SetSchemaMetadata$Value", &[("schema.name", "count")]).unwrap();
    let record = named.apply(ConnectRecord { value, ..ConnectRecord::default() }, None).unwrap();
    assert_eq!(record.unwrap().value.schema.unwrap().name(), Some("count"));
}

#[test]
fn ignores_whitespace_in_renames() {
    let renamed = apply("ReplaceField$Value", &[("renames", "a : b")], map("a", Value::Int8(1)));
    assert_eq!(renamed, Ok(map("b", Value::Int8(1)).value));
}

#[test]
fn rejects_invalid_patterns_at_configuration() {
    assert!(make("RegexRouter", &[("regex", "(a)"), ("replacement", "$2")]).is_err());
    assert!(make("TimestampRouter", &[("timestamp.format", "yyyy-qq")]).is_err());
    let by_week = |target| [("target.type", target), ("format", "YYYY-ww")];
    assert!(make("TimestampConverter$Key", &by_week("unix")).is_err());
    assert!(make("TimestampConverter$Key", &by_week("string")).is_ok());
}

#[test]
fn errors_name_the_field_and_not_its_value() {
    let card = map("card", Value::string("4111-1111"));
    let error = apply("Cast$Value", &[("spec", "card:int64")], card).unwrap_err();
    assert_eq!(error.to_string(), "field \"card\": cannot cast this string to int64");
}

#[test]
fn flatten_enforces_depth_limit() {
    let deep = (0..200).fold(schemaless(Value::Null), |inner, _| map("a", inner.value));
    assert!(apply("Flatten$Value", &[], deep).unwrap_err().to_string().contains("nested"));
}
