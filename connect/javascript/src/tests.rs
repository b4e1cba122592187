use connect_api::{SchemaBuilder, Struct, Type, Value, logical};

use super::*;

fn order() -> ConnectRecord {
    let fields = [
        ("id", SchemaBuilder::new(Type::Int64), Value::Int64(i64::MAX)),
        ("count", SchemaBuilder::new(Type::Int8), Value::Int8(3)),
        ("weight", SchemaBuilder::new(Type::Float32), Value::Float32(0.1)),
        ("price", logical::decimal(2), Value::Bytes(vec![10].into())),
        ("day", SchemaBuilder::new(Type::Int32).name(logical::DATE), Value::Int32(-1)),
        ("at", SchemaBuilder::new(Type::Int64).name(logical::TIMESTAMP), Value::Int64(7)),
        (
            "tags",
            SchemaBuilder::array(Schema::string()),
            Value::Array(vec![Value::string("secret")]),
        ),
    ];
    let mut schema = SchemaBuilder::structure().name("Order");
    let mut values = Vec::new();
    for (name, field, value) in fields {
        schema = schema.field(name, field.build());
        values.push(value);
    }
    let schema = schema.build();
    let value = Value::Struct(Struct::new(schema.clone(), values).unwrap());
    ConnectRecord {
        topic: "orders".into(),
        value: SchemaAndValue::new(schema, value),
        ..ConnectRecord::default()
    }
}

fn apply(
    side: Side,
    config: &[(&str, &str)],
    record: ConnectRecord,
) -> Result<ConnectRecord, DataError> {
    let config = config.iter().map(|&(key, value)| (key.to_owned(), value.to_owned())).collect();
    side.make(&config)?.apply(record, None).map(Option::unwrap)
}

#[test]
fn keeps_the_schema_and_exact_values_by_default() {
    assert_eq!(apply(Side::Value, &[(BODY, "return {...value}")], order()).unwrap(), order());
}

#[test]
fn derives_a_schema_from_the_declared_type() {
    let config = [
        (BODY, "return {total: value.price.times(value.count)}"),
        (RETURNS, "{total: decimal(2), note: string}"),
    ];
    let result = apply(Side::Value, &config, order()).unwrap().value;
    let Value::Struct(record) = result.value else { panic!("{result:?}") };
    assert_eq!(record.values(), [Value::Bytes(vec![30].into()), Value::Null]);
    assert_eq!(logical::decimal_scale(&record.schema().fields()[0].schema), Some(2));
}

#[test]
fn computes_a_key_from_the_record() {
    let record =
        apply(Side::Key, &[(BODY, "return [topic, value.id, timestamp]")], order()).unwrap();
    let value = Value::Array(vec![Value::string("orders"), Value::Int64(i64::MAX), Value::Null]);
    assert_eq!(record, ConnectRecord { key: SchemaAndValue { schema: None, value }, ..order() });
}

#[test]
fn converts_only_the_parts_that_the_body_mentions() {
    let mut record = order();
    record.key.value = Value::Map(vec![(Value::Int8(1), Value::Null)]);
    assert_eq!(apply(Side::Value, &[(BODY, "return value")], record.clone()).unwrap(), record);
    let error = apply(Side::Value, &[(BODY, "return key")], record).unwrap_err();
    assert!(error.to_string().contains("`key` must be a map with string keys"), "{error}");
}

#[test]
fn keeps_and_creates_tombstones() {
    let tombstone = apply(Side::Value, &[(BODY, "return null")], order()).unwrap();
    assert_eq!(tombstone.value, SchemaAndValue::NULL);
    assert_eq!(apply(Side::Value, &[(BODY, "return 1")], tombstone.clone()).unwrap(), tombstone);
}

#[test]
fn errors_name_the_problem_without_record_data() {
    for (config, message) in [
        (
            &[(BODY, "return {...value, count: 128}")][..],
            "`result.count` must be a value exactly representable as int8",
        ),
        (&[(BODY, "return {...value, id: null}")], "`result.id`"),
        (&[(BODY, "return {...value, day: value.at}")], "`result.day`"),
        (&[(BODY, "return {...value, price: value.price.times('0.01')}")], "`result.price`"),
        (&[(BODY, "return {...value, [value.tags[0]]: 1}")], "undeclared field"),
        (&[(BODY, "throw new Error(value.tags[0])")], "uncaught exception at line 1"),
        (&[(BODY, "return value.price"), (RETURNS, "dyn")], "declared in `returns`"),
        (&[(BODY, "\nreturn )")], "body: line 2: SyntaxError"),
        (&[(BODY, "return []"), (RETURNS, "list(dyn)")], "returns: a schema cannot contain dyn"),
    ] {
        let error = apply(Side::Value, config, order()).unwrap_err().to_string();
        assert!(error.contains(message) && !error.contains("secret"), "{error}");
    }
}
