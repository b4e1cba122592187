//! The built-in functions and operators, one module per section of the reference.

mod aggregates;
mod arrays;
mod binary;
mod conditional;
mod datetime;
mod formatting;
mod json;
mod math;
mod patterns;
mod strings;
mod system;
mod windows;

use sql_types::Type;

use crate::table::Category;
use crate::{Entry, Param};

pub(crate) use self::patterns::RegexCache;

const BOOL: Param = Param::Exact(Type::Bool);
const INT2: Param = Param::Exact(Type::Int2);
const INT4: Param = Param::Exact(Type::Int4);
const INT8: Param = Param::Exact(Type::Int8);
const FLOAT4: Param = Param::Exact(Type::Float4);
const FLOAT8: Param = Param::Exact(Type::Float8);
const NUMERIC: Param = Param::Exact(Type::Numeric);
const TEXT: Param = Param::Exact(Type::Text);
const CHAR: Param = Param::Exact(Type::Char);
const BYTEA: Param = Param::Exact(Type::Bytea);
const DATE: Param = Param::Exact(Type::Date);
const TIME: Param = Param::Exact(Type::Time);
const TIMESTAMP: Param = Param::Exact(Type::Timestamp);
const TIMESTAMPTZ: Param = Param::Exact(Type::TimestampTz);
const INTERVAL: Param = Param::Exact(Type::Interval);
const UUID: Param = Param::Exact(Type::Uuid);
const JSONB: Param = Param::Exact(Type::Jsonb);

fn array_of(element: Type) -> Param {
    Param::Exact(element.array())
}

/// Adds the entries of one category.
type Register = fn(&mut Category);

const CATEGORIES: [(&str, Register); 12] = [
    ("Conditions", conditional::register),
    ("Numbers", math::register),
    ("Text", strings::register),
    ("Patterns", patterns::register),
    ("Bytes and UUIDs", binary::register),
    ("Dates and times", datetime::register),
    ("Formatting", formatting::register),
    ("Arrays", arrays::register),
    ("JSON", json::register),
    ("Aggregates", aggregates::register),
    ("Window functions", windows::register),
    ("System information", system::register),
];

pub(crate) fn all() -> Vec<Entry> {
    let mut entries = Vec::new();
    for (name, register) in CATEGORIES {
        let mut category = Category::new(name);
        register(&mut category);
        entries.append(&mut category.entries);
    }
    entries
}
