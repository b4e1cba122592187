//! Converts the values of system tables. Each function has the catalog's name of its type.

use sql_types::Datum;
use sql_types::text::catalog::{unnamed_object, vector};

use crate::functions::Function;

pub(super) use self::{text as name, text as varchar};

pub(super) fn bool(value: bool) -> Datum {
    value.into()
}

pub(super) fn char(value: char) -> Datum {
    if value == '\0' { "".into() } else { value.to_string().into() }
}

pub(super) fn int2(value: i16) -> Datum {
    value.into()
}

pub(super) fn int4(value: impl Into<Option<i32>>) -> Datum {
    value.into().into()
}

pub(super) fn float4(value: f32) -> Datum {
    value.into()
}

pub(super) fn oid(value: impl Into<Option<u32>>) -> Datum {
    value.into().map_or(Datum::Null, Datum::oid)
}

/// Takes a string, or an `Option` of one.
pub(super) fn text(value: impl Into<Datum>) -> Datum {
    value.into()
}

/// Takes the name of a function, or `-` for none.
pub(super) fn regproc(name: &str) -> Datum {
    Function::find(name).map_or_else(|| unnamed_object(0), |it| Datum::object(it.oid, name))
}

pub(super) fn _int2(values: impl Iterator<Item = i16>) -> Datum {
    Datum::Array(values.map(Datum::Int2).collect())
}

pub(super) fn int2vector(values: impl Iterator<Item = i16>) -> Datum {
    vector(values.map(i64::from))
}

pub(super) fn oidvector(values: impl Iterator<Item = u32>) -> Datum {
    vector(values.map(i64::from))
}
