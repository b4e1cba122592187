//! The forms of expressions: the overloads of the function table, the casts, and `syntax.txt`.

use sql_expr::{Body, Function, Param, Table, Volatility, cast};
use sql_types::Type;

use super::values::{Pools, SCALAR_TYPES, parse_type, type_name};

/// PostgreSQL 15 lacks these. Subqueries use `single_row`, and any result of `any_value` is right.
const OWN_FUNCTIONS: [&str; 2] = ["any_value", "single_row"];
/// The number of rows over which an aggregate or a window function is computed.
const INPUT_ROWS: usize = 4;

const POLYMORPHIC: [Param; 6] = [
    Param::Any,
    Param::AnyElement,
    Param::AnyNonArray,
    Param::AnyArray,
    Param::AnyCompatible,
    Param::AnyCompatibleArray,
];

#[derive(Debug)]
pub(super) struct Grammar {
    pub(super) productions: Vec<Production>,
    pub(super) pools: Pools,
}

#[derive(Debug)]
pub(super) struct Production {
    pub(super) label: String,
    pub(super) pieces: Vec<Piece>,
    /// A production without a type is never an operand. It can have many rows and a `FROM` clause.
    pub(super) returns: Option<Param>,
}

#[derive(Debug)]
pub(super) enum Piece {
    Text(String),
    Operand(Param),
    /// A literal from the pool with this name.
    Literal(String),
}

impl Grammar {
    pub(super) fn new() -> Self {
        let mut productions = Vec::new();
        for function in Table::get().entries().iter().flat_map(|entry| &entry.overloads) {
            // The two systems have different clocks, random numbers and catalogs.
            if function.volatility == Volatility::Immutable
                && !function.needs_session
                && !OWN_FUNCTIONS.contains(&function.name)
            {
                productions.extend(calls(function));
            }
        }
        productions.extend(casts());
        productions.extend(row_fields());
        for line in data_lines(include_str!("syntax.txt")) {
            let fields: Vec<_> = line.splitn(3, " | ").collect();
            productions.push(Production::new(fields[1], fields[2], parse_param(fields[0])));
        }
        Self { productions, pools: Pools::new() }
    }
}

impl Production {
    /// Parses a template, in which braces enclose the name of a type or of a pool.
    fn new(label: &str, template: &str, returns: Option<Param>) -> Self {
        let pieces = template.split(['{', '}']).enumerate().map(|(index, text)| {
            if index.is_multiple_of(2) {
                return Piece::Text(text.to_owned());
            }
            parse_param(text).map_or_else(|| Piece::Literal(text.to_owned()), Piece::Operand)
        });
        Self { label: label.to_owned(), pieces: pieces.collect(), returns }
    }

    /// Returns whether the type that the polymorphic parameters share can be an array.
    pub(super) fn accepts_array_element(&self) -> bool {
        let needs_scalar = |param: &Param| {
            matches!(param, Param::AnyArray | Param::AnyCompatibleArray | Param::AnyNonArray)
        };
        let has_operand = |piece: &Piece| matches!(piece, Piece::Operand(it) if needs_scalar(it));
        !self.pieces.iter().any(has_operand) && !self.returns.as_ref().is_some_and(needs_scalar)
    }

    pub(super) fn can_return(&self, ty: &Type) -> bool {
        let is_array = ty.element().is_some();
        match &self.returns {
            None | Some(Param::Any) => false,
            Some(Param::Exact(returned)) => returned == ty,
            Some(Param::AnyArray | Param::AnyCompatibleArray) => is_array,
            Some(Param::AnyElement | Param::AnyNonArray | Param::AnyCompatible) => {
                !is_array || self.accepts_array_element()
            }
        }
    }
}

/// Returns the lines of a data file that are neither empty nor comments.
pub(super) fn data_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
}

fn parse_param(name: &str) -> Option<Param> {
    let polymorphic = POLYMORPHIC.into_iter().find(|param| param.to_string() == name);
    polymorphic.or_else(|| parse_type(name).map(Param::Exact))
}

fn casts() -> Vec<Production> {
    let mut productions = Vec::new();
    for (to_name, to) in &SCALAR_TYPES {
        let label = format!("cast to {to_name}");
        let mut add = |template: &str, returns: Type| {
            productions.push(Production::new(&label, template, Some(Param::Exact(returns))));
        };
        for (from_name, from) in &SCALAR_TYPES {
            // Any type has a cast from text, which fails for most texts.
            if !is_text(from) && from != to && cast::context(from, to).is_some() {
                add(&format!("{{{from_name}}}::{to_name}"), to.clone());
            }
        }
        add(&format!("{{{to_name}}}::text::{to_name}"), to.clone());
        add(&format!("CAST({{any}} AS {to_name})"), to.clone());
        add(&format!("{{{to_name}[]}}::text::{to_name}[]"), to.clone().array());
        add(&format!("({{anyarray}})::{to_name}[]"), to.clone().array());
    }
    productions
}

/// Returns the selections of a field that can be operands. PostgreSQL loses the collation of a
/// computed field, so they exclude the text types and their arrays.
fn row_fields() -> Vec<Production> {
    let scalars = SCALAR_TYPES.iter().map(|(_, ty)| ty).filter(|ty| !is_text(ty));
    let production = |ty: Type| {
        let name = type_name(&ty);
        let template = format!("(ROW({{any}}, {{{name}}}::{name})).f2");
        Production::new("ROW", &template, Some(Param::Exact(ty)))
    };
    scalars.flat_map(|ty| [ty.clone(), ty.clone().array()]).map(production).collect()
}

fn is_text(ty: &Type) -> bool {
    matches!(ty, Type::Text | Type::Varchar | Type::Char)
}

fn calls(function: &Function) -> Vec<Production> {
    let repetitions: &[usize] = if function.is_variadic { &[0, 1, 3] } else { &[0] };
    let production = |repeated: &usize| {
        let mut args: Vec<_> = (0..function.params.len()).map(|it| slot(function, it)).collect();
        let last = args.last().cloned().unwrap_or_default();
        args.resize(args.len() + *repeated, last);
        let (template, returns) = match function.body {
            Body::Scalar(_) => (call(function.name, &args), Some(function.returns.clone())),
            Body::Set(_) => (call(function.name, &args), None),
            Body::Aggregate(_) => (aggregate(function, &args), None),
            Body::Window(_) => (window(function.name, &args), None),
        };
        Production::new(function.name, &template, returns)
    };
    repetitions.iter().map(production).collect()
}

/// Returns the placeholder of a parameter.
fn slot(function: &Function, index: usize) -> String {
    let name = match &function.params[index] {
        Param::Exact(ty) => pool(function, index, ty).map_or_else(|| type_name(ty), str::to_owned),
        polymorphic => polymorphic.to_string(),
    };
    format!("{{{name}}}")
}

/// Returns the pool of a parameter for which an arbitrary value is almost always invalid.
fn pool(function: &Function, index: usize, ty: &Type) -> Option<&'static str> {
    let name = function.name;
    let Param::Exact(first) = &function.params[0] else { return None };
    if *first == Type::Jsonb && name != "-" && *ty == Type::Text.array() {
        return Some("path");
    }
    // PostgreSQL 15 wraps around where the fields of an interval overflow.
    if name == "make_interval" {
        return Some(if *ty == Type::Float8 { "interval_seconds" } else { "interval_field" });
    }
    if *ty != Type::Text {
        return None;
    }
    let is_regex = name.starts_with("regexp_") || matches!(name, "~" | "!~" | "~*" | "!~*");
    let is_time =
        matches!(first, Type::Timestamp | Type::TimestampTz | Type::Interval | Type::Time);
    Some(match (name, index) {
        _ if *first == Type::Jsonb => "key",
        ("extract" | "date_part" | "date_trunc", 0) => "unit",
        ("date_trunc" | "timezone" | "make_timestamptz", _) => "zone",
        ("to_char", 1) if is_time => "time_format",
        ("to_char", 1) => "number_format",
        ("to_date" | "to_timestamp", 0) => "formatted_time",
        ("to_date" | "to_timestamp", 1) => "input_format",
        ("~~" | "!~~" | "~~*" | "!~~*", 1) | ("like_escape", 0) => "like",
        ("similar_to_escape", 0) => "similar",
        ("like_escape" | "similar_to_escape", 1) | ("substring", 2) => "escape",
        ("substring", 1) if function.params.len() == 3 => "similar",
        ("substring", 1) => "regex",
        ("regexp_replace", 2) => "replacement",
        (_, 1) if is_regex => "regex",
        (_, 2..) if is_regex => "flags",
        ("decode", 0) => "encoded",
        ("encode" | "decode", 1) => "encoding",
        ("convert_to" | "convert_from", 1) => "charset",
        ("format", 0) => "format",
        _ => return None,
    })
}

fn call(name: &str, args: &[String]) -> String {
    let is_operator = !name.starts_with(|first: char| first.is_ascii_alphabetic());
    match (name, args) {
        (_, [operand]) if is_operator => format!("{name} {operand}"),
        (_, [left, right]) if is_operator => format!("{left} {name} {right}"),
        ("extract", [unit, value]) => format!("extract({unit} FROM {value})"),
        ("position", [haystack, needle]) => format!("position({needle} IN {haystack})"),
        ("overlaps", [start, end, other_start, other_end]) => {
            format!("({start}, {end}) OVERLAPS ({other_start}, {other_end})")
        }
        ("array_subscript" | "jsonb_subscript", [value, index]) => format!("({value})[{index}]"),
        ("array_slice", [array, lower, upper]) => format!("({array})[{lower} : {upper}]"),
        // PostgreSQL returns a `regtype`, which we lack.
        ("pg_typeof", [value]) => format!("pg_typeof({value})::text"),
        _ => format!("{name}({})", args.join(", ")),
    }
}

fn aggregate(function: &Function, args: &[String]) -> String {
    let name = function.name;
    match (name, args) {
        (_, []) => format!("{name}(*) {}", rows(args)),
        ("mode", _) => format!("mode() WITHIN GROUP (ORDER BY x0) {}", untied_rows(args)),
        ("min" | "max", _) => format!("{name}(x0) {}", untied_rows(args)),
        ("percentile_cont" | "percentile_disc", [fraction, values @ ..]) => {
            let fraction = if fraction.contains("[]") { "{fractions}" } else { "{fraction}" };
            format!("{name}({fraction}) WITHIN GROUP (ORDER BY x0) {}", untied_rows(values))
        }
        ("sum" | "avg", [value]) if value == "{interval}" => {
            format!("{name}(x0) {}", rows(&["{interval_term}::interval".to_owned()]))
        }
        ("string_agg", [_, delimiter]) => {
            format!("string_agg(x0, {delimiter} ORDER BY n) {}", rows(&args[..1]))
        }
        _ => {
            let columns: Vec<_> = (0..args.len()).map(|index| format!("x{index}")).collect();
            let order = if name.ends_with("_agg") { " ORDER BY n" } else { "" };
            let call = format!("{name}({}{order})", columns.join(", "));
            let is_float = matches!(function.returns, Param::Exact(Type::Float4 | Type::Float8));
            let is_sum =
                matches!(name, "sum" | "avg") || name.starts_with("var") || name.starts_with("std");
            if !is_float && is_sum {
                // An operand of a related type must not turn the column into floats.
                return format!(
                    "{call} {}",
                    rows(&[format!("{}::{}", args[0], function.params[0])])
                );
            }
            if !is_float {
                return format!("{call} {}", rows(args));
            }
            // The rounding errors of a floating-point sum depend on the order of its terms, which
            // is undefined. Use terms that add exactly, and round the final division.
            let terms: Vec<_> =
                function.params.iter().map(|ty| format!("{{term}}::{ty}")).collect();
            format!("ROW(pg_typeof({call})::text, round({call}::numeric, 6)) {}", rows(&terms))
        }
    }
}

fn window(name: &str, args: &[String]) -> String {
    match args {
        [] => format!("{name}() OVER (ORDER BY x0) {} ORDER BY n", rows(&["{int4}".to_owned()])),
        [count] if name == "ntile" => {
            format!("ntile({count}) OVER (ORDER BY n) {} ORDER BY n", rows(&[]))
        }
        [_, constants @ ..] => {
            let constants: String = constants.iter().flat_map(|it| [", ", it.as_str()]).collect();
            format!("{name}(x0{constants}) OVER (ORDER BY n) {} ORDER BY n", rows(&args[..1]))
        }
    }
}

/// Returns a `FROM` clause whose rows have their number `n` and the columns `x0`, `x1` and so on.
fn rows(slots: &[String]) -> String {
    let mut names = "n".to_owned();
    let mut values = String::new();
    for (index, slot) in slots.iter().enumerate() {
        names += &format!(", x{index}");
        values += &format!(", {slot}");
    }
    let rows: Vec<_> = (1..=INPUT_ROWS).map(|number| format!("({number}{values})")).collect();
    format!("FROM (VALUES {}) AS t ({names})", rows.join(", "))
}

/// Returns rows of one column `x0` in which equal values are identical. Whether an aggregate picks
/// `1.0` or `1.00` depends on the order in which PostgreSQL reads them, which is undefined.
fn untied_rows(slots: &[String]) -> String {
    let first = "first_value(x0) OVER (PARTITION BY x0 ORDER BY n)";
    format!("FROM (SELECT {first} AS x0 {}) AS t", rows(slots))
}
