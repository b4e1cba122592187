//! Signatures of the built-in functions.

use super::builtins as run;
use super::op::Run;
use super::param::Param;
use super::times::{self, Part};
use super::type_names::type_of;
use super::types::Type;
use super::{encodings, format, lists, math, strings, time_text};
use bigdecimal::RoundingMode::{Ceiling, Down, Floor, HalfEven, HalfUp};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY as SHA1, SHA256, SHA512};

const NUMERIC: Param = Param::TextOr(&[Type::Int, Type::Double, Type::Decimal]);
const NUMERIC_OR_TIME: Param =
    Param::TextOr(&[Type::Int, Type::Double, Type::Decimal, Type::Timestamp]);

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

const fn method(
    name: &'static str,
    usage: &'static str,
    params: &'static [Param],
    result: fn(&[Type]) -> Type,
    run: Run,
) -> Function {
    function(name, usage, Style::Method, params, result, run)
}

const fn global(
    name: &'static str,
    usage: &'static str,
    params: &'static [Param],
    result: fn(&[Type]) -> Type,
    run: Run,
) -> Function {
    function(name, usage, Style::Global, params, result, run)
}

/// Like [`getter`], for a component that durations lack.
const fn date_getter(name: &'static str, usage: &'static str, run: Run) -> Function {
    method(name, usage, &[Param::Timestamp, Param::Zone], int, run)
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
fn decimal(_: &[Type]) -> Type {
    Type::Decimal
}
fn ints(_: &[Type]) -> Type {
    Type::list(Type::Int)
}
fn element(args: &[Type]) -> Type {
    if let Type::List(element) = first(args) { *element } else { Type::Dyn }
}
fn flattened(args: &[Type]) -> Type {
    match element(args) {
        inner @ Type::List(_) => inner,
        other => Type::list(other),
    }
}
fn either(args: &[Type]) -> Type {
    args.last().and_then(|last| last.join(&first(args))).unwrap_or(Type::Dyn)
}
fn joined(args: &[Type]) -> Type {
    match args {
        [a, b] => a.join(b).unwrap_or_else(|| Type::map(Type::Dyn)),
        _ => Type::Dyn,
    }
}

impl Function {
    /// Returns whether `count` arguments, including the receiver, are valid.
    pub(super) fn accepts(&self, count: usize) -> bool {
        let optional = usize::from(self.params.last().is_some_and(|last| last.is_optional()));
        (self.params.len() - optional..=self.params.len()).contains(&count)
    }
}

/// Every function. Those of CEL's standard extensions have the same names here.
pub static FUNCTIONS: &[Function] = &[
    method("lower", "text.lower()", &[Param::String], string, run::lower),
    method("upper", "text.upper()", &[Param::String], string, run::upper),
    method("trim", "text.trim()", &[Param::String], string, run::trim),
    method("split", "text.split(', ')", &[Param::String, Param::Separator], strings, run::split),
    method(
        "split",
        "text.split(', ', limit)",
        &[Param::String, Param::Separator, Param::Int],
        strings,
        run::split_at_most,
    ),
    method(
        "splitText",
        "text.splitText('text')",
        &[Param::String, Param::String],
        strings,
        run::split_text,
    ),
    method(
        "splitRegex",
        "text.splitRegex(r'regex')",
        &[Param::String, Param::Pattern],
        strings,
        run::split,
    ),
    method(
        "replace",
        "text.replace('from', 'to')",
        &[Param::String, Param::String, Param::String],
        string,
        run::replace,
    ),
    method(
        "replace",
        "text.replace('from', 'to', limit)",
        &[Param::String, Param::String, Param::String, Param::Int],
        string,
        run::replace,
    ),
    method(
        "substring",
        "text.substring(from)",
        &[Param::String, Param::Int],
        string,
        run::substring,
    ),
    method(
        "substring",
        "text.substring(from, to)",
        &[Param::String, Param::Int, Param::Int],
        string,
        run::substring,
    ),
    method("indexOf", "text.indexOf('part')", &[Param::String, Param::String], int, run::index_of),
    method(
        "indexOf",
        "text.indexOf('part', from)",
        &[Param::String, Param::String, Param::Int],
        int,
        run::index_of,
    ),
    method(
        "contains",
        "text.contains('part')",
        &[Param::String, Param::String],
        bool,
        run::contains,
    ),
    method(
        "startsWith",
        "text.startsWith('part')",
        &[Param::String, Param::String],
        bool,
        run::starts_with,
    ),
    method(
        "endsWith",
        "text.endsWith('part')",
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
    method(
        "format",
        "'%s has %d'.format([a, b])",
        &[Param::String, Param::List],
        string,
        format::format,
    ),
    method("join", "texts.join()", &[Param::Strings], string, run::join),
    method("join", "texts.join(', ')", &[Param::Strings, Param::String], string, run::join),
    function("size", "size(x)", Style::Both, &[Param::Sized], int, run::size),
    global("int", "int(x)", &[NUMERIC_OR_TIME], int, run::to_int),
    global("double", "double(x)", &[NUMERIC], double, run::to_double),
    global("string", "string(x)", &[Param::Any], string, run::to_string),
    global("bool", "bool(x)", &[Param::TextOr(&[Type::Bool])], bool, run::to_bool),
    global("bytes", "bytes(text)", &[Param::TextOrBytes], bytes, run::to_bytes),
    global("type", "type(x)", &[Param::Any], string, type_of),
    global(
        "timestamp",
        "timestamp('2009-02-13T23:31:30Z')",
        &[NUMERIC_OR_TIME, Param::Zone],
        timestamp,
        times::to_timestamp,
    ),
    global(
        "duration",
        "duration('1h30m')",
        &[Param::TextOr(&[Type::Duration])],
        duration,
        times::to_duration,
    ),
    date_getter("getFullYear", "time.getFullYear()", |a, _| times::part(a, Part::Year)),
    date_getter("getMonth", "time.getMonth()", |a, _| times::part(a, Part::Month)),
    date_getter("getDate", "time.getDate()", |a, _| times::part(a, Part::Date)),
    date_getter("getDayOfMonth", "time.getDayOfMonth()", |a, _| times::part(a, Part::DayOfMonth)),
    date_getter("getDayOfWeek", "time.getDayOfWeek()", |a, _| times::part(a, Part::DayOfWeek)),
    date_getter("getDayOfYear", "time.getDayOfYear()", |a, _| times::part(a, Part::DayOfYear)),
    getter("getHours", "time.getHours()", |a, _| times::part(a, Part::Hours)),
    getter("getMinutes", "time.getMinutes()", |a, _| times::part(a, Part::Minutes)),
    getter("getSeconds", "time.getSeconds()", |a, _| times::part(a, Part::Seconds)),
    getter("getMilliseconds", "time.getMilliseconds()", |a, _| times::part(a, Part::Milliseconds)),
    global("dyn", "dyn(x)", &[Param::Any], dynamic, run::to_dyn),
    global("parseJson", "parseJson(text)", &[Param::TextOrBytes], dynamic, run::parse_json),
    global("toJson", "toJson(x)", &[Param::Any], string, run::to_json),
    global("abs", "abs(x)", &[Param::Number], first, math::abs),
    global("min", "min(a, b)", &[Param::Ordered, Param::Same], either, math::least),
    global("max", "max(a, b)", &[Param::Ordered, Param::Same], either, math::greatest),
    method("merge", "map.merge({'field': x})", &[Param::Map, Param::Map], joined, run::merge),
    method("omit", "map.omit('field')", &[Param::Map, Param::String], first, run::omit),
    global("decimal", "decimal(x)", &[NUMERIC], decimal, math::to_decimal),
    global(
        "math.round",
        "math.round(x, places)",
        &[Param::Number, Param::Places],
        first,
        |a, _| math::round(a, HalfUp),
    ),
    global(
        "math.roundHalfEven",
        "math.roundHalfEven(x, places)",
        &[Param::Number, Param::Places],
        first,
        |a, _| math::round(a, HalfEven),
    ),
    global(
        "math.floor",
        "math.floor(x, places)",
        &[Param::Number, Param::Places],
        first,
        |a, _| math::round(a, Floor),
    ),
    global("math.ceil", "math.ceil(x, places)", &[Param::Number, Param::Places], first, |a, _| {
        math::round(a, Ceiling)
    }),
    global(
        "math.trunc",
        "math.trunc(x, places)",
        &[Param::Number, Param::Places],
        first,
        |a, _| math::round(a, Down),
    ),
    global("math.abs", "math.abs(x)", &[Param::Number], first, math::abs),
    global("math.sign", "math.sign(x)", &[Param::Number], first, math::sign),
    global("math.least", "math.least(a, b)", &[Param::Ordered, Param::Same], either, math::least),
    global("math.least", "math.least(list)", &[Param::SortableOrNumber], element, math::least),
    global(
        "math.greatest",
        "math.greatest(a, b)",
        &[Param::Ordered, Param::Same],
        either,
        math::greatest,
    ),
    global(
        "math.greatest",
        "math.greatest(list)",
        &[Param::SortableOrNumber],
        element,
        math::greatest,
    ),
    global("math.sqrt", "math.sqrt(x)", &[Param::Number], double, |a, _| math::unary(a, f64::sqrt)),
    global("math.pow", "math.pow(x, y)", &[Param::Number, Param::Number], double, |a, _| {
        math::binary(a, f64::powf)
    }),
    global("math.exp", "math.exp(x)", &[Param::Number], double, |a, _| math::unary(a, f64::exp)),
    global("math.ln", "math.ln(x)", &[Param::Number], double, |a, _| math::unary(a, f64::ln)),
    global("math.log10", "math.log10(x)", &[Param::Number], double, |a, _| {
        math::unary(a, f64::log10)
    }),
    global("math.sin", "math.sin(x)", &[Param::Number], double, |a, _| math::unary(a, f64::sin)),
    global("math.cos", "math.cos(x)", &[Param::Number], double, |a, _| math::unary(a, f64::cos)),
    global("math.atan2", "math.atan2(y, x)", &[Param::Number, Param::Number], double, |a, _| {
        math::binary(a, f64::atan2)
    }),
    global("math.isNaN", "math.isNaN(x)", &[Param::Number], bool, |a, _| {
        math::unary(a, f64::is_nan)
    }),
    global("math.isInf", "math.isInf(x)", &[Param::Number], bool, |a, _| {
        math::unary(a, f64::is_infinite)
    }),
    global("math.isFinite", "math.isFinite(x)", &[Param::Number], bool, |a, _| {
        math::unary(a, f64::is_finite)
    }),
    method("lowerAscii", "text.lowerAscii()", &[Param::String], string, strings::lower_ascii),
    method("upperAscii", "text.upperAscii()", &[Param::String], string, strings::upper_ascii),
    method(
        "charAt",
        "text.charAt(position)",
        &[Param::String, Param::Int],
        string,
        strings::char_at,
    ),
    method(
        "lastIndexOf",
        "text.lastIndexOf('part')",
        &[Param::String, Param::String],
        int,
        strings::last_index_of,
    ),
    method(
        "lastIndexOf",
        "text.lastIndexOf('part', from)",
        &[Param::String, Param::String, Param::Int],
        int,
        strings::last_index_of,
    ),
    global(
        "regex.replace",
        "regex.replace(text, r'regex', 'to')",
        &[Param::String, Param::Pattern, Param::String],
        string,
        strings::regex_replace,
    ),
    global(
        "regex.extract",
        "regex.extract(text, r'regex')",
        &[Param::String, Param::Pattern],
        string,
        strings::regex_extract,
    ),
    global(
        "regex.extractAll",
        "regex.extractAll(text, r'regex')",
        &[Param::String, Param::Pattern],
        strings,
        strings::regex_extract_all,
    ),
    method("sort", "list.sort()", &[Param::Sortable], first, lists::sort),
    method("reverse", "list.reverse()", &[Param::TextOrList], first, lists::reverse),
    method("distinct", "list.distinct()", &[Param::List], first, lists::distinct),
    method("flatten", "list.flatten()", &[Param::List], flattened, lists::flatten),
    method(
        "slice",
        "list.slice(from, to)",
        &[Param::List, Param::Int, Param::Int],
        first,
        lists::slice,
    ),
    method("first", "list.first()", &[Param::List], element, lists::first),
    method("last", "list.last()", &[Param::List], element, lists::last),
    method("sum", "list.sum()", &[Param::Numbers], element, lists::sum),
    global("lists.range", "lists.range(count)", &[Param::Int], ints, lists::range),
    global("timestampMillis", "timestampMillis(ms)", &[Param::Int], timestamp, times::from_millis),
    method("toMillis", "time.toMillis()", &[Param::Time], int, times::to_millis),
    global(
        "parseTime",
        "parseTime(text, '%d.%m.%Y %H:%M', zone)",
        &[Param::String, Param::TimePattern, Param::Zone],
        timestamp,
        time_text::parse_time,
    ),
    method(
        "formatTime",
        "time.formatTime('%Y-%m-%d', zone)",
        &[Param::Timestamp, Param::TimePattern, Param::Zone],
        string,
        time_text::format_time,
    ),
    global(
        "parseCsv",
        "parseCsv(text, separator)",
        &[Param::String, Param::CsvSeparator],
        strings,
        encodings::parse_csv,
    ),
    global(
        "toCsv",
        "toCsv(list, separator)",
        &[Param::List, Param::CsvSeparator],
        string,
        encodings::to_csv,
    ),
    global(
        "base64.encode",
        "base64.encode(x)",
        &[Param::TextOrBytes],
        string,
        encodings::base64_encode,
    ),
    global(
        "base64.decode",
        "base64.decode(text)",
        &[Param::String],
        bytes,
        encodings::base64_decode,
    ),
    global("md5", "md5(x)", &[Param::TextOrBytes], string, encodings::md5),
    global("sha1", "sha1(x)", &[Param::TextOrBytes], string, |a, _| encodings::sha(a, &SHA1)),
    global("sha256", "sha256(x)", &[Param::TextOrBytes], string, |a, _| encodings::sha(a, &SHA256)),
    global("sha512", "sha512(x)", &[Param::TextOrBytes], string, |a, _| encodings::sha(a, &SHA512)),
    global(
        "hmacSha256",
        "hmacSha256(x, key)",
        &[Param::TextOrBytes, Param::TextOrBytes],
        string,
        encodings::hmac_sha256,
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
    ("sortBy", "list.sortBy(x, key)"),
    ("cel.bind", "cel.bind(x, value, expression)"),
    ("orValue", "map.?field.orValue(default)"),
    ("or", "map.?field.or(map.?other)"),
    ("hasValue", "map.?field.hasValue()"),
];
