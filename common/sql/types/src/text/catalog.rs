//! The text formats of the types that only the system catalog has.

use super::{is_space, parse_integer, reject_nul};
use crate::{Datum, Error, Result, Type, Zone};

/// Parses an `oid`. As in PostgreSQL, a negative `integer` wraps around.
pub fn parse_oid(text: &str) -> Result<u32> {
    let number: i64 = parse_integer(text, &Type::Oid)?;
    u32::try_from(number)
        .or_else(|_| i32::try_from(number).map(i32::cast_unsigned))
        .map_err(|_| Error::out_of_range("oid").with_value(text))
}

/// Returns the value of a type such as `regclass` for an OID that no object has.
pub fn unnamed_object(oid: u32) -> Datum {
    if oid == 0 { Datum::object(oid, "-") } else { Datum::object(oid, oid.to_string()) }
}

/// Parses a `"char"`, which is the first character of the text.
pub(super) fn parse_char(text: &str) -> Result<Datum> {
    let first = reject_nul(text)?.get(..text.len().min(1));
    first.map(Datum::from).ok_or_else(|| {
        Error::unsupported("a character other than ASCII in type \"char\"", "use text")
    })
}

pub(super) fn parse_vector(text: &str, element: &Type) -> Result<Datum> {
    let items = vector_items(text, element)?;
    Ok(vector(items.iter().map(Datum::as_integer).collect::<Result<Vec<_>>>()?))
}

/// Returns an `int2vector` or an `oidvector`.
pub fn vector(items: impl IntoIterator<Item = i64>) -> Datum {
    let items: Vec<_> = items.into_iter().map(|item| item.to_string()).collect();
    items.join(" ").into()
}

/// Returns the elements of an `int2vector` or an `oidvector`.
pub fn vector_items(text: &str, element: &Type) -> Result<Vec<Datum>> {
    let items = text.split(is_space).filter(|item| !item.is_empty());
    super::check_size(items.clone().count() * size_of::<Datum>())?;
    items.map(|item| super::parse(item, element, Zone::utc())).collect()
}
