//! Explicit casts, typed literals and `COLLATE`.

use sql_expr::cast::CastContext;
use sql_expr::{Expr, ExprKind};
use sql_types::datetime::IntervalField;
use sql_types::{Datum, Error, Interval, Result, SqlState, Type};
use sqlparser::ast::{self, IntervalFields};

use super::coercion::{Category, convert};
use super::data_type::cast_target;
use super::{Context, ExprBinder, call};
use crate::syntax;

/// The names of the only collation. `"C"` has the same order, but other rules for case.
const COLLATIONS: [&str; 3] = ["default", "C.UTF-8", "C.utf8"];

/// The collations that also order text by code point.
const SAME_ORDER: [&str; 3] = ["C", "POSIX", "ucs_basic"];

/// Removes a `COLLATE` that changes nothing for a value that is only sorted or compared.
pub(crate) fn without_same_order(value: &ast::Expr) -> &ast::Expr {
    if let ast::Expr::Collate { expr, collation } = syntax::unnested(value)
        && syntax::fold_parts(collation).pop().is_some_and(|it| SAME_ORDER.contains(&it.as_str()))
    {
        return expr;
    }
    value
}

impl ExprBinder<'_> {
    pub(super) fn cast(&mut self, value: &ast::Expr, target: &ast::DataType) -> Result<Expr> {
        let (ty, modifier) = cast_target(target, self.context())?;
        let value = match (syntax::unnested(value), ty.element(), target) {
            (ast::Expr::Array(array), Some(element), _) => {
                self.typed_array(&array.elem, element)?
            }
            (_, _, ast::DataType::Interval { fields: Some(fields), .. }) => {
                let value = self.bind(value)?;
                restrict_interval(value, *fields, self.context())?
            }
            _ => self.bind(value)?,
        };
        convert(value, &ty, modifier, CastContext::Explicit, self.context())
    }

    /// Binds `ARRAY[..]` under a cast, which applies to each element, so they need no common type.
    fn typed_array(&mut self, items: &[ast::Expr], ty: &Type) -> Result<Expr> {
        let mut elements = Vec::new();
        for value in self.bind_all(items)? {
            if value.ty.element().is_some() {
                return Err(Error::unsupported("a multidimensional array", "use jsonb"));
            }
            elements.push(convert(value, ty, None, CastContext::Explicit, self.context())?);
        }
        Ok(Expr::new(ExprKind::Array(elements), ty.clone().array()))
    }

    pub(super) fn collate(
        &mut self,
        value: &ast::Expr,
        collation: &ast::ObjectName,
    ) -> Result<Expr> {
        let value = self.bind(value)?;
        let ty = value.ty.element().unwrap_or(&value.ty);
        if !matches!(Category::of(ty), Category::String | Category::Unknown) {
            let message = format!("collations are not supported by type {}", value.ty);
            return Err(Error::new(SqlState::DatatypeMismatch, message));
        }
        let name = syntax::fold_parts(collation).pop().unwrap_or_default();
        if !COLLATIONS.contains(&name.as_str()) {
            let alternative = "remove COLLATE, since text is always ordered by code point";
            let error = Error::unsupported(format!("collation \"{name}\""), alternative);
            return Err(error.at(syntax::name_location(collation)));
        }
        Ok(value)
    }
}

/// Converts to an interval with a qualifier such as `DAY TO HOUR`, which discards smaller units.
fn restrict_interval(value: Expr, fields: IntervalFields, context: &Context) -> Result<Expr> {
    use IntervalField::{Day, Hour, Minute, Month, Second, Year};
    let (leading, last, unit) = match fields {
        IntervalFields::Year => (Year, Year, Some("year")),
        IntervalFields::YearToMonth => (Year, Month, Some("month")),
        IntervalFields::Month => (Month, Month, Some("month")),
        IntervalFields::Day => (Day, Day, Some("day")),
        IntervalFields::DayToHour => (Day, Hour, Some("hour")),
        IntervalFields::Hour => (Hour, Hour, Some("hour")),
        IntervalFields::DayToMinute => (Day, Minute, Some("minute")),
        IntervalFields::HourToMinute => (Hour, Minute, Some("minute")),
        IntervalFields::Minute => (Minute, Minute, Some("minute")),
        IntervalFields::DayToSecond => (Day, Second, None),
        IntervalFields::HourToSecond => (Hour, Second, None),
        IntervalFields::MinuteToSecond => (Minute, Second, None),
        IntervalFields::Second => (Second, Second, None),
    };
    if let (Type::Unknown, Some(Datum::Text(text))) = (&value.ty, value.as_literal()) {
        let interval = Interval::parse_with_fields(text, leading, Some(last))?;
        return Ok(Expr::literal(interval, Type::Interval));
    }
    let interval = convert(value, &Type::Interval, None, CastContext::Explicit, context)?;
    match unit {
        Some(unit) => call("date_trunc", vec![Expr::literal(unit, Type::Text), interval], context),
        None => Ok(interval),
    }
}
