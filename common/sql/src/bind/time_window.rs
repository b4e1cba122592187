//! `TUMBLE`, `HOP` and `SESSION` in `FROM`.

use sql_expr::cast::CastContext;
use sql_types::{Error, Field, Interval, Result, SqlState, Type};
use sqlparser::ast;

use super::from::{FromItem, default_alias, plan_column};
use super::namespace::{self, Column, Namespace};
use super::scope::Clause;
use super::{Binder, BoundQuery, expr};
use crate::Plan;
use crate::plan::WindowShape;
use crate::syntax::{self, Name, TimeWindowCall, TimeWindowFunction, TimeWindowInput};

/// The number of hopping windows that contain one row.
const MAX_WINDOWS_PER_ROW: i128 = 100_000;
/// The length of a window or a delay, about 1,000 years, so that adding it to a time is safe.
const MAX_DURATION_MICROS: i128 = 365_250 * 86_400_000_000;

const ZERO: Interval = Interval { months: 0, days: 0, micros: 0 };

impl Binder<'_> {
    pub(super) fn time_window(
        &mut self,
        call: &TimeWindowCall<'_>,
        alias: Option<&ast::TableAlias>,
    ) -> Result<FromItem> {
        let (query, name) = match &call.input {
            TimeWindowInput::Relation(name) => (self.relation(name)?, default_alias(name)),
            TimeWindowInput::Query(query) => {
                let visible = Namespace::default();
                (self.in_clause(Clause::From, visible, |binder| binder.query(query))?, None)
            }
        };
        let hidden = query.width..query.width + query.hidden;
        let mut plan = BoundQuery { width: hidden.end, ..query }.unordered();
        let width = plan.width();
        let shape = self.window_shape(call, &plan)?;
        let mut time = position(&plan, &call.time)?;
        let value = plan.column(time);
        match value.ty {
            Type::Timestamp | Type::TimestampTz => {}
            Type::Date => {
                let cast = CastContext::Implicit;
                plan = plan.append([expr::coerce(value, &Type::Timestamp, cast, &self.context)?]);
                time = width;
            }
            _ => {
                let Field { name, ty, .. } = &plan.columns[time];
                let message = format!("time column \"{name}\" must be a timestamp, not type {ty}");
                let error = Error::new(SqlState::DatatypeMismatch, message).at(call.time.location);
                return Err(error.with_hint("declare a generated column with to_timestamp()"));
            }
        }
        let first_bound = plan.width();
        let plan = plan.time_window(time, shape).at(call.location);
        let positions = (0..width).chain(first_bound..plan.width());
        let columns = positions.map(|position| Column {
            is_hidden: hidden.contains(&position),
            ..plan_column(&plan, position)
        });
        let columns = columns.collect();
        self.item(plan, columns, &[], name, alias)
    }

    fn window_shape(&mut self, call: &TimeWindowCall<'_>, input: &Plan) -> Result<WindowShape> {
        let (slide, size, offset) = match (call.function, call.intervals.as_slice()) {
            (TimeWindowFunction::Session, [gap]) => {
                let partition = call.partition.iter().map(|name| position(input, name));
                let partition = partition.collect::<Result<_>>()?;
                let gap = self.positive_duration(gap, "the gap of a session")?;
                return Ok(WindowShape::Session { gap, partition });
            }
            (TimeWindowFunction::Tumble, [size, offset @ ..]) => (None, size, offset.first()),
            (TimeWindowFunction::Hop, [slide, size, offset @ ..]) => {
                (Some(slide), size, offset.first())
            }
            _ => return Err(Error::internal("a time window lacks an interval")),
        };
        let size = self.positive_duration(size, "the size of a window")?;
        let slide = match slide {
            Some(slide) => self.positive_duration(slide, "the slide of a window")?,
            None => size,
        };
        let offset = match offset {
            Some(offset) => self.duration(offset, "the offset of a window")?,
            None => ZERO,
        };
        if size.span() > slide.span() * MAX_WINDOWS_PER_ROW {
            let message = format!("a row would be in more than {MAX_WINDOWS_PER_ROW} windows");
            let error = Error::new(SqlState::ProgramLimitExceeded, message);
            return Err(error.with_hint("use a longer slide"));
        }
        Ok(WindowShape::Fixed { size, slide, offset })
    }

    fn positive_duration(&mut self, value: &ast::Expr, what: &'static str) -> Result<Interval> {
        let duration = self.duration(value, what)?;
        if duration.span() <= 0 {
            let message = format!("{what} must be positive");
            let error = Error::new(SqlState::InvalidParameterValue, message);
            return Err(error.at(syntax::location(value)));
        }
        Ok(duration)
    }

    /// Evaluates a constant interval of a fixed length, which errors call `what`.
    pub(crate) fn duration(&mut self, value: &ast::Expr, what: &'static str) -> Result<Interval> {
        let invalid = |problem: &str| {
            Error::new(SqlState::InvalidParameterValue, format!("{what} {problem}"))
                .at(syntax::location(value))
        };
        let constant = self.constant(value, &Type::Interval, what)?;
        if constant.is_null() {
            // The value of a parameter is not known yet, and does not affect the types.
            if self.context.is_describing() {
                return Ok(Interval::from_micros(1));
            }
            return Err(invalid("must not be null"));
        }
        let duration = constant.as_interval()?;
        if duration.months != 0 {
            let hint = "use days, or group by date_trunc()";
            return Err(invalid("must not have months or years").with_hint(hint));
        }
        if duration.span().abs() > MAX_DURATION_MICROS {
            return Err(invalid("must not exceed 1000 years"));
        }
        Ok(duration)
    }
}

/// Returns the position of the column of `plan` with this name.
fn position(plan: &Plan, name: &Name) -> Result<usize> {
    let columns: Vec<_> = (0..plan.width()).map(|position| plan_column(plan, position)).collect();
    let column = namespace::find(&columns, &name.text).map_err(|error| error.at(name.location))?;
    column.and_then(|column| column.expr.as_column()).ok_or_else(|| {
        let message = format!("column \"{}\" does not exist", name.text);
        let error = Error::new(SqlState::UndefinedColumn, message).at(name.location);
        expr::did_you_mean(error, &name.text, plan.columns.iter().map(|field| &field.name))
    })
}
