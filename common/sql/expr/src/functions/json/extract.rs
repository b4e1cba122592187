//! Extracts parts of a value.

use sql_types::jsonb::Value;
use sql_types::{Datum, Field, Jsonb, Result, Text, Type};

use super::{parse_index, position, to_text, wrong_kind};
use crate::functions::{INT4, JSONB, TEXT, array_of};
use crate::table::Category;
use crate::{Param, Rows};

pub(super) fn register(category: &mut Category) {
    register_paths(category);
    register_sets(category);
}

fn register_paths(category: &mut Category) {
    category
        .add("->", "Returns an object's field, or an array's element counted from 0.")
        .example(r#"'{"a": [1, 2]}'::jsonb -> 'a' -> -1"#, "2")
        .scalar(&[JSONB, TEXT], JSONB, |args| Ok(field(args[0], args[1])?.cloned().into()))
        .scalar(&[JSONB, INT4], JSONB, |args| Ok(element(args[0], args[1])?.cloned().into()));
    category
        .add("->>", "Returns an object's field or an array's element as text.")
        .example(r#"'{"a": "x"}'::jsonb ->> 'a'"#, "x")
        .scalar(&[JSONB, TEXT], TEXT, |args| Ok(field(args[0], args[1])?.map(to_text).into()))
        .scalar(&[JSONB, INT4], TEXT, |args| Ok(element(args[0], args[1])?.map(to_text).into()));
    category
        .add("#>", "Returns the value at a path of keys and indexes.")
        .example(r#"'{"a": ["x"]}'::jsonb #> '{a,0}'"#, r#""x""#)
        .scalar(&[JSONB, array_of(Type::Text)], JSONB, |args| {
            Ok(follow(args[0], args[1].as_array()?.iter())?.cloned().into())
        });
    category
        .add("#>>", "Returns the value at a path of keys and indexes as text.")
        .example(r#"'{"a": ["x"]}'::jsonb #>> '{a,0}'"#, "x")
        .scalar(&[JSONB, array_of(Type::Text)], TEXT, |args| {
            Ok(follow(args[0], args[1].as_array()?.iter())?.map(to_text).into())
        });
    category
        .add("jsonb_extract_path", "Returns the value at the path that the other arguments form.")
        .example(r#"jsonb_extract_path('{"a": ["x"]}', 'a', '0')"#, r#""x""#)
        .scalar(&[JSONB, TEXT], JSONB, |args| {
            Ok(follow(args[0], args[1..].iter().copied())?.cloned().into())
        })
        .variadic();
    category
        .add("jsonb_extract_path_text", "Returns the result of `jsonb_extract_path` as text.")
        .example(r#"jsonb_extract_path_text('{"a": ["x"]}', 'a', '0')"#, "x")
        .scalar(&[JSONB, TEXT], TEXT, |args| {
            Ok(follow(args[0], args[1..].iter().copied())?.map(to_text).into())
        })
        .variadic();
    category
        .add("jsonb_subscript", "Implements `value[step]`.")
        .scalar(&[JSONB, TEXT], JSONB, |args| {
            Ok(child(args[0].as_jsonb()?, args[1].as_text()?).cloned().into())
        })
        .scalar(&[JSONB, INT4], JSONB, |args| {
            Ok(child(args[0].as_jsonb()?, &args[1].as_int4()?.to_string()).cloned().into())
        });
}

fn register_sets(category: &mut Category) {
    category
        .add("jsonb_array_elements", "Returns a row for each element of an array.")
        .example(r#"jsonb_array_elements('[1, "a"]')"#, r#"1, "a""#)
        .set(&[JSONB], JSONB, |args| elements(args[0], |element| element.clone().into()))
        .columns(&[("value", JSONB)]);
    category
        .add("jsonb_array_elements_text", "Returns a row for each element of an array, as text.")
        .example(r#"jsonb_array_elements_text('[1, "a"]')"#, "1, a")
        .set(&[JSONB], TEXT, |args| elements(args[0], to_text))
        .columns(&[("value", TEXT)]);
    category
        .add("jsonb_each", "Returns a row with the key and value of each field of an object.")
        .example(r#"jsonb_each('{"a": 1, "b": true}')"#, "(a,1), (b,true)")
        .set(&[JSONB], member_type(Type::Jsonb), |args| {
            members(args[0], |key, value| member(key, value.clone().into()))
        })
        .columns(&[("key", TEXT), ("value", JSONB)]);
    category
        .add("jsonb_each_text", "Returns the rows of `jsonb_each`, with the values as text.")
        .example(r#"jsonb_each_text('{"a": "x", "b": 2}')"#, "(a,x), (b,2)")
        .set(&[JSONB], member_type(Type::Text), |args| {
            members(args[0], |key, value| member(key, to_text(value)))
        })
        .columns(&[("key", TEXT), ("value", TEXT)]);
    category
        .add("jsonb_object_keys", "Returns a row for each key of an object.")
        .example(r#"jsonb_object_keys('{"a": 1, "b": 2}')"#, "a, b")
        .set(&[JSONB], TEXT, |args| members(args[0], |key, _| key.clone().into()));
}

fn field<'a>(object: &'a Datum, key: &Datum) -> Result<Option<&'a Jsonb>> {
    Ok(object.as_jsonb()?.get(key.as_text()?))
}

/// Unlike a path, `->` treats a scalar as an array of one element.
fn element<'a>(array: &'a Datum, index: &Datum) -> Result<Option<&'a Jsonb>> {
    let array = array.as_jsonb()?;
    let elements = match array.value() {
        Value::Array(elements) => &elements[..],
        Value::Object(_) => return Ok(None),
        _ => std::slice::from_ref(array),
    };
    Ok(position(index.as_int4()?, elements.len()).and_then(|position| elements.get(position)))
}

fn child<'a>(parent: &'a Jsonb, step: &str) -> Option<&'a Jsonb> {
    match parent.value() {
        Value::Array(elements) => elements.get(position(parse_index(step)?, elements.len())?),
        _ => parent.get(step),
    }
}

fn follow<'a, 'b>(
    root: &'a Datum,
    mut path: impl Iterator<Item = &'b Datum>,
) -> Result<Option<&'a Jsonb>> {
    // A null step is not text, and gives null like a missing key.
    Ok(path.try_fold(root.as_jsonb()?, |parent, step| child(parent, step.as_text().ok()?)))
}

fn elements(array: &Datum, to_row: fn(&Jsonb) -> Datum) -> Result<Rows> {
    let array = array.as_jsonb()?;
    let Value::Array(elements) = array.value() else {
        return Err(wrong_kind("extract elements from", array));
    };
    let rows: Vec<_> = elements.iter().map(to_row).collect();
    Ok(Box::new(rows.into_iter().map(Ok)))
}

fn members(object: &Datum, to_row: fn(&Text, &Jsonb) -> Datum) -> Result<Rows> {
    let object = object.as_jsonb()?;
    let Value::Object(members) = object.value() else {
        return Err(wrong_kind("extract fields from", object));
    };
    let rows: Vec<_> = members.iter().map(|(key, value)| to_row(key, value)).collect();
    Ok(Box::new(rows.into_iter().map(Ok)))
}

fn member(key: &Text, value: Datum) -> Datum {
    Datum::Record([Datum::Text(key.clone()), value].into())
}

fn member_type(value: Type) -> Param {
    Param::Exact(Type::Record([Field::new("key", Type::Text), Field::new("value", value)].into()))
}
