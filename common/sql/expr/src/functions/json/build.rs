//! Builds values.

use sql_types::{Datum, Error, Jsonb, Result, SqlState, Text, Type};

use crate::functions::{JSONB, array_of};
use crate::table::Category;
use crate::{Args, Param};

pub(super) fn register(category: &mut Category) {
    category
        .add("to_jsonb", "Converts a value to JSON, in which a record is an object.")
        .example("to_jsonb(ROW(1, ARRAY['a']))", r#"{"f1": 1, "f2": ["a"]}"#)
        .scalar(&[Param::AnyElement], JSONB, |args| {
            Ok(Jsonb::from_datum(args[0], &args.exprs[0].ty, args.zone())?.into())
        });
    category
        .add("jsonb_build_array", "Builds an array of the arguments.")
        .example("jsonb_build_array(1, 'a', NULL)", r#"[1, "a", null]"#)
        .scalar(&[], JSONB, build_array)
        .scalar(&[Param::Any], JSONB, build_array)
        .variadic()
        .accepts_null();
    category
        .add("jsonb_build_object", "Builds an object from alternating keys and values.")
        .example("jsonb_build_object('a', 1, 'b', true)", r#"{"a": 1, "b": true}"#)
        .scalar(&[], JSONB, build_object)
        .scalar(&[Param::Any], JSONB, build_object)
        .variadic()
        .accepts_null();
    category
        .add("jsonb_object", "Builds an object from alternating keys and values, or two arrays.")
        .example("jsonb_object('{a,b}', '{1,2}')", r#"{"a": "1", "b": "2"}"#)
        .scalar(&[array_of(Type::Text)], JSONB, object_from_pairs)
        .scalar(&[array_of(Type::Text), array_of(Type::Text)], JSONB, object_from_arrays);
}

fn build_array(args: Args<'_>) -> Result<Datum> {
    let elements = args.typed().map(|(value, ty)| Jsonb::from_datum(value, ty, args.zone()));
    Ok(Jsonb::array(elements.collect::<Result<_>>()?)?.into())
}

fn build_object(args: Args<'_>) -> Result<Datum> {
    if !args.len().is_multiple_of(2) {
        let message = "jsonb_build_object needs an even number of arguments";
        return Err(Error::new(SqlState::InvalidParameterValue, message));
    }
    let mut members = Vec::with_capacity(args.len() / 2);
    let mut typed = args.typed();
    while let (Some((key, _)), Some((value, ty))) = (typed.next(), typed.next()) {
        let key = Jsonb::key_from_datum(key, args.zone())?;
        members.push((key, Jsonb::from_datum(value, ty, args.zone())?));
    }
    Ok(Jsonb::object(members)?.into())
}

fn object_from_pairs(args: Args<'_>) -> Result<Datum> {
    let (pairs, rest) = args[0].as_array()?.as_chunks::<2>();
    if !rest.is_empty() {
        let message = "jsonb_object needs an array with an even number of elements";
        return Err(Error::new(SqlState::ArraySubscriptError, message));
    }
    let members = pairs.iter().map(|[key, value]| text_member(key, value));
    Ok(Jsonb::object(members.collect::<Result<_>>()?)?.into())
}

fn object_from_arrays(args: Args<'_>) -> Result<Datum> {
    let keys = args[0].as_array()?;
    let values = args[1].as_array()?;
    if keys.len() != values.len() {
        let message = "jsonb_object needs as many keys as values";
        return Err(Error::new(SqlState::ArraySubscriptError, message));
    }
    let members = keys.iter().zip(values).map(|(key, value)| text_member(key, value));
    Ok(Jsonb::object(members.collect::<Result<_>>()?)?.into())
}

fn text_member(key: &Datum, value: &Datum) -> Result<(Text, Jsonb)> {
    if key.is_null() {
        let message = "the key of a jsonb object must not be null";
        return Err(Error::new(SqlState::NullValueNotAllowed, message));
    }
    let value = if value.is_null() { Jsonb::null() } else { Jsonb::string(value.as_text()?) };
    Ok((key.as_text()?.into(), value))
}
