//! `InsertHeader`: adds the same header to every record.

use connect_api::config::{ConfigDef, Parsed};
use connect_api::logical::{decimal, decimal_from_str, decimal_to_string};
use connect_api::{
    ConnectRecord, DataError, Header, SchemaAndValue, SchemaBuilder, Transformation, Type, Value,
};

use crate::java::number::parse;
use crate::keys;
use crate::plugin::FromConfig;

const HEADER: &str = "header";
const LITERAL: &str = "value.literal";

#[derive(Debug)]
pub(crate) struct InsertHeader(Header);

impl FromConfig for InsertHeader {
    fn def() -> ConfigDef {
        ConfigDef::new()
            .define(keys::text(HEADER, "The name of the header."))
            .define(keys::text(LITERAL, "Its value: a number, true, false, null, or a text."))
    }

    fn new(config: &Parsed) -> Result<InsertHeader, DataError> {
        let key = keys::get(config, HEADER).to_owned().into();
        Ok(InsertHeader(Header { key, value: literal(keys::get(config, LITERAL)) }))
    }
}

impl Transformation for InsertHeader {
    fn apply(
        &self,
        mut record: ConnectRecord,
        _: Option<i64>,
    ) -> Result<Option<ConnectRecord>, DataError> {
        record.headers.push(self.0.clone());
        Ok(Some(record))
    }
}

/// A literal as the narrowest type that holds it.
fn literal(text: &str) -> SchemaAndValue {
    let value = match text {
        "null" => Value::Null,
        "true" | "false" => Value::Boolean(text == "true"),
        _ => number(text).unwrap_or_else(|| Value::string(text)),
    };
    let schema = value.type_().map(|type_| match type_ {
        Type::Bytes => decimal(0).build(),
        other => SchemaBuilder::new(other).build(),
    });
    SchemaAndValue { schema, value }
}

fn number(text: &str) -> Option<Value> {
    if let Some(unscaled) = decimal_from_str(text, 0) {
        let digits = decimal_to_string(&unscaled, 0)?;
        let widths = [Type::Int8, Type::Int16, Type::Int32, Type::Int64];
        let narrowest = widths.into_iter().find_map(|width| parse(&digits, width));
        return narrowest.or(Some(Value::Bytes(unscaled.into())));
    }
    let narrow = text.parse().ok().filter(|number: &f32| number.is_finite()).map(Value::Float32);
    narrow.or_else(|| text.parse().ok().filter(|n: &f64| n.is_finite()).map(Value::Float64))
}
