//! Scalar keywords: enumerations, numbers, strings and sizes.

use serde_json::Value;

use super::compare::Walk;
use super::conditions::check_unchanged;
use super::node::{Node, type_of};

/// Whether the reader's `enum` or `const`, if it has one, has every value that is written.
pub(super) fn values(walk: &mut Walk, reader: Node<'_>, writer: Node<'_>, path: &str) -> bool {
    let Some(accepted) = reader.values() else { return true };
    let accepted: std::collections::HashSet<&Value> = accepted.iter().collect();
    let message = match writer.values() {
        None => "the reader accepts listed values only, and the writer has no list".to_owned(),
        Some(written) => {
            let is_rejected = |v: &&Value| !accepted.contains(v) && writer.allows(type_of(v));
            let Some(rejected) = written.iter().find(is_rejected) else { return true };
            format!("the value {rejected} is written and not accepted")
        }
    };
    walk.report("ENUM_ARRAY_NARROWED", path, message);
    false
}

pub(super) fn numbers(walk: &mut Walk, reader: Node<'_>, writer: Node<'_>, path: &str) {
    for (keyword, exclusive, sign, kind) in [
        ("maximum", "exclusiveMaximum", 1.0, "MAXIMUM_DECREASED"),
        ("minimum", "exclusiveMinimum", -1.0, "MINIMUM_INCREASED"),
    ] {
        // Normalize to (upper bound, inclusive), so that the smaller pair is stricter.
        let bound = |node: Node<'_>| {
            let is_allowed = node.get(exclusive) != Some(&Value::Bool(true));
            let plain =
                node.number(keyword).map_or((f64::INFINITY, true), |n| (n * sign, is_allowed));
            let strict = node.number(exclusive).map(|n| (n * sign, false));
            strict.filter(|strict| *strict < plain).unwrap_or(plain)
        };
        if bound(reader) < bound(writer) {
            let message =
                format!("numbers beyond {} are written and not accepted", bound(reader).0 * sign);
            walk.report(kind, &format!("{path}/{keyword}"), message);
        }
    }
    if let Some(divisor) = reader.number("multipleOf") {
        let step = writer.number("multipleOf").or((!writer.allows("number")).then_some(1.0));
        // Decimal fractions are not exact.
        let is_whole = |n: f64| n.round() >= 1.0 && (n - n.round()).abs() < 1e-9;
        if !step.is_some_and(|step| is_whole(step / divisor)) {
            let message = format!("numbers are written that are not multiples of {divisor}");
            walk.report("MULTIPLE_OF_CHANGED", &format!("{path}/multipleOf"), message);
        }
    }
}

pub(super) fn strings(walk: &mut Walk, reader: Node<'_>, writer: Node<'_>, path: &str) {
    sizes(walk, "Length", reader, writer, path);
    check_unchanged(walk, "pattern", reader.keyword("pattern"), writer.keyword("pattern"), path);
}

/// Compares `min…` and `max…` of `Length`, `Items` or `Properties`.
pub(super) fn sizes(walk: &mut Walk, suffix: &str, reader: Node<'_>, writer: Node<'_>, path: &str) {
    for (prefix, sign, default) in [("min", -1.0, 0.0), ("max", 1.0, f64::INFINITY)] {
        let keyword = format!("{prefix}{suffix}");
        let limit = |node: Node<'_>| node.number(&keyword).unwrap_or(default);
        if limit(reader) * sign < limit(writer) * sign {
            let message =
                format!("the reader's limit is {}, the writer's {}", limit(reader), limit(writer));
            walk.report("SIZE_NARROWED", &format!("{path}/{keyword}"), message);
        }
    }
}
