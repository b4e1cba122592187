//! Signatures of the built-in functions.

use super::builtins as run;
use super::op::Run;
use super::param::Param;
use super::times::{self, Part};
use super::type_names::type_of;
use super::types::Type;

/// Call syntax.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Style {
    /// `x.f(y)`
    Method,
    /// `f(x, y)`
    Global,
    Both,
}

/// A built-in function. Overloads differ in their number of arguments.
#[derive(Debug)]
pub struct Function {
    pub name: &'static str,
    /// Human-readable usage.
    pub usage: &'static str,
    pub(super) style: Style,
    /// Includes the receiver.
    pub(super) params: &'static [Param],
    pub(super) result: fn(&[Type]) -> Type,
    pub(super) run: Run,
}

const fn function(
    name: &'static str,
    usage: &'static str,
    style: Style,
    params: &'static [Param],
    result: fn(&[Type]) -> Type,
    run: Run,
) -> Function {
    Function { name, usage, style, params, result, run }
}

/// Defines a time component getter with an optional time zone.
const fn getter(name: &'static str, usage: &'static str, run: Run) -> Function {
    function(name, usage, Style::Method, &[Param::Time, Param::Zone], int, run)
}

fn bool(_: &[Type]) -> Type {
    Type::Bool
}
fn int(_: &[Type]) -> Type {
    Type::Int
}
fn double(_: &[Type]) -> Type {
    Type::Double
}
fn timestamp(_: &[Type]) -> Type {
    Type::Timestamp
}
fn duration(_: &[Type]) -> Type {
    Type::Duration
}
fn string(_: &[Type]) -> Type {
    Type::String
}
fn bytes(_: &[Type]) -> Type {
    Type::Bytes
}
fn dynamic(_: &[Type]) -> Type {
    Type::Dyn
}
fn strings(_: &[Type]) -> Type {
    Type::list(Type::String)
}
fn first(args: &[Type]) -> Type {
    args.first().cloned().unwrap_or(Type::Dyn)
}
fn joined(args: &[Type]) -> Type {
    match args {
        [a, b] => a.join(b).unwrap_or_else(|| Type::map(Type::Dyn)),
        _ => Type::Dyn,
    }
}

impl Function {
    /// Returns whether `count` arguments, including the receiver, are valid. A time zone is
    /// optional.
    pub(super) fn takes(&self, count: usize) -> bool {
        let optional = usize::from(self.params.last() == Some(&Param::Zone));
        (self.params.len() - optional..=self.params.len()).contains(&count)
    }
}

/// Every function, in the order in which the reference lists them.
pub static FUNCTIONS: &[Function] = &[
    function("lower", "text.lower()", Style::Method, &[Param::String], string, run::lower),
    function("upper", "text.upper()", Style::Method, &[Param::String], string, run::upper),
    function("trim", "text.trim()", Style::Method, &[Param::String], string, run::trim),
    function(
        "split",
        "text.split(', ')",
        Style::Method,
        &[Param::String, Param::Separator],
        strings,
        run::split,
    ),
    function(
        "splitText",
        "text.splitText('text')",
        Style::Method,
        &[Param::String, Param::String],
        strings,
        run::split_text,
    ),
    function(
        "splitRegex",
        "text.splitRegex(r'regex')",
        Style::Method,
        &[Param::String, Param::Pattern],
        strings,
        run::split,
    ),
    function(
        "replace",
        "text.replace('from', 'to')",
        Style::Method,
        &[Param::String, Param::String, Param::String],
        string,
        run::replace,
    ),
    function(
        "substring",
        "text.substring(from)",
        Style::Method,
        &[Param::String, Param::Int],
        string,
        run::substring,
    ),
    function(
        "substring",
        "text.substring(from, to)",
        Style::Method,
        &[Param::String, Param::Int, Param::Int],
        string,
        run::substring,
    ),
    function(
        "indexOf",
        "text.indexOf('part')",
        Style::Method,
        &[Param::String, Param::String],
        int,
        run::index_of,
    ),
    function(
        "contains",
        "text.contains('part')",
        Style::Method,
        &[Param::String, Param::String],
        bool,
        run::contains,
    ),
    function(
        "startsWith",
        "text.startsWith('part')",
        Style::Method,
        &[Param::String, Param::String],
        bool,
        run::starts_with,
    ),
    function(
        "endsWith",
        "text.endsWith('part')",
        Style::Method,
        &[Param::String, Param::String],
        bool,
        run::ends_with,
    ),
    function(
        "matches",
        "text.matches(r'regex')",
        Style::Both,
        &[Param::String, Param::Pattern],
        bool,
        run::matches,
    ),
    function(
        "format",
        "'%s has %d'.format([a, b])",
        Style::Method,
        &[Param::String, Param::List],
        string,
        run::format,
    ),
    function("join", "texts.join()", Style::Method, &[Param::Strings], string, run::join),
    function(
        "join",
        "texts.join(', ')",
        Style::Method,
        &[Param::Strings, Param::String],
        string,
        run::join,
    ),
    function("size", "size(x)", Style::Both, &[Param::Sized], int, run::size),
    function("int", "int(x)", Style::Global, &[Param::Any], int, run::to_int),
    function("double", "double(x)", Style::Global, &[Param::Any], double, run::to_double),
    function("string", "string(x)", Style::Global, &[Param::Any], string, run::to_string),
    function("bool", "bool(x)", Style::Global, &[Param::Any], bool, run::to_bool),
    function("bytes", "bytes(text)", Style::Global, &[Param::TextOrBytes], bytes, run::to_bytes),
    function("type", "type(x)", Style::Global, &[Param::Any], string, type_of),
    function(
        "timestamp",
        "timestamp('2009-02-13T23:31:30Z')",
        Style::Global,
        &[Param::Any],
        timestamp,
        times::to_timestamp,
    ),
    function(
        "duration",
        "duration('1h30m')",
        Style::Global,
        &[Param::Any],
        duration,
        times::to_duration,
    ),
    getter("getFullYear", "time.getFullYear()", |a, _| times::part(a, Part::Year)),
    getter("getMonth", "time.getMonth()", |a, _| times::part(a, Part::Month)),
    getter("getDate", "time.getDate()", |a, _| times::part(a, Part::Date)),
    getter("getDayOfMonth", "time.getDayOfMonth()", |a, _| times::part(a, Part::DayOfMonth)),
    getter("getDayOfWeek", "time.getDayOfWeek()", |a, _| times::part(a, Part::DayOfWeek)),
    getter("getDayOfYear", "time.getDayOfYear()", |a, _| times::part(a, Part::DayOfYear)),
    getter("getHours", "time.getHours()", |a, _| times::part(a, Part::Hours)),
    getter("getMinutes", "time.getMinutes()", |a, _| times::part(a, Part::Minutes)),
    getter("getSeconds", "time.getSeconds()", |a, _| times::part(a, Part::Seconds)),
    getter("getMilliseconds", "time.getMilliseconds()", |a, _| times::part(a, Part::Milliseconds)),
    function("dyn", "dyn(x)", Style::Global, &[Param::Any], dynamic, run::to_dyn),
    function(
        "parseJson",
        "parseJson(text)",
        Style::Global,
        &[Param::TextOrBytes],
        dynamic,
        run::parse_json,
    ),
    function("toJson", "toJson(x)", Style::Global, &[Param::Any], string, run::to_json),
    function("abs", "abs(x)", Style::Global, &[Param::Number], first, run::abs),
    function("min", "min(a, b)", Style::Global, &[Param::Any, Param::Same], joined, run::min),
    function("max", "max(a, b)", Style::Global, &[Param::Any, Param::Same], joined, run::max),
    function(
        "merge",
        "map.merge({'field': x})",
        Style::Method,
        &[Param::Map, Param::Map],
        joined,
        run::merge,
    ),
    function(
        "omit",
        "map.omit('field')",
        Style::Method,
        &[Param::Map, Param::String],
        first,
        run::omit,
    ),
];

/// Language macros that use function syntax.
pub(super) const MACROS: &[(&str, &str)] = &[
    ("has", "has(map.field)"),
    ("all", "list.all(x, condition)"),
    ("exists", "list.exists(x, condition)"),
    ("exists_one", "list.exists_one(x, condition)"),
    ("filter", "list.filter(x, condition)"),
    ("map", "list.map(x, expression)"),
];
