//! Filters and projections.

use sql::Plan;
use sql::plan::Node;
use sql_expr::{Expr, ExprKind, Volatility};
use sql_types::{Datum, Field, Result, Timestamp, Type};

use crate::Batch;
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Step, Stream, list};

/// Plans a projection, a filter, or a projection of a filter as one operator.
pub(crate) fn plan(planner: &mut Planner, plan: &Plan) -> Result<Stream> {
    let (input, exprs) = match &plan.node {
        Node::Project { input, exprs } => (&**input, exprs.clone()),
        _ => (plan, plan.column_exprs()),
    };
    let (input, condition) = match &input.node {
        Node::Filter { input, condition } if condition.volatility() == Volatility::Immutable => {
            (&**input, Some(condition.clone()))
        }
        _ => (input, None),
    };
    let input = planner.plan(input)?;
    Ok(add(planner, &input, condition, exprs, &plan.columns))
}

pub(crate) fn project(
    planner: &mut Planner,
    input: &Stream,
    exprs: Vec<Expr>,
    columns: &[Field],
) -> Stream {
    add(planner, input, None, exprs, columns)
}

pub(crate) fn filter(planner: &mut Planner, input: &Stream, condition: Expr) -> Stream {
    let exprs = (0..input.columns.len()).map(|index| column(input, index)).collect();
    add(planner, input, Some(condition), exprs, &input.columns)
}

pub(crate) fn select(planner: &mut Planner, input: &Stream, columns: &[usize]) -> Stream {
    let exprs = columns.iter().map(|index| column(input, *index)).collect();
    let fields: Vec<_> = columns.iter().map(|index| input.columns[*index].clone()).collect();
    add(planner, input, None, exprs, &fields)
}

fn column(input: &Stream, index: usize) -> Expr {
    Expr::column(index, input.columns[index].ty.clone())
}

fn add(
    planner: &mut Planner,
    input: &Stream,
    condition: Option<Expr>,
    exprs: Vec<Expr>,
    columns: &[Field],
) -> Stream {
    let condition = condition.filter(|condition| *condition != Expr::boolean(true));
    let keeps_columns = exprs.iter().map(Expr::as_column).eq((0..input.columns.len()).map(Some));
    if keeps_columns && condition.is_none() {
        let mut output = input.clone();
        output.properties.columns = columns.to_vec();
        return output;
    }
    let position = |column| exprs.iter().position(|expr| expr.as_column() == Some(column));
    let mut properties = input.map(columns, position);
    let is_utc = planner.zone().name() == "UTC";
    let has_watermark = |index: &usize| {
        monotone_in(&exprs[*index], is_utc).is_some_and(|from| input.watermarks.contains(&from))
    };
    properties.watermarks = (0..exprs.len()).filter(has_watermark).collect();

    let shown = list(exprs.iter().map(|expr| expr.display(&input.columns)));
    let (title, details) = match condition.as_ref().map(|it| it.display(&input.columns)) {
        Some(condition) if keeps_columns => ("Filter", condition.to_string()),
        Some(condition) => ("Project", format!("{shown} where {condition}")),
        None => ("Project", shown),
    };
    let step = Step { title, details, store: None, properties };
    let map = Map { condition, exprs };
    planner.add(&[input], step, move || Box::new(map.clone()))
}

/// Returns the only column that `expr` reads, if its result is a time that never decreases as that
/// column increases. In other zones than UTC, local time can go back.
fn monotone_in(expr: &Expr, is_utc: bool) -> Option<usize> {
    if !matches!(expr.ty, Type::Timestamp | Type::TimestampTz) {
        return None;
    }
    let ignores_zone = is_utc || expr.ty == Type::Timestamp;
    let is_constant = |expr: &Expr| expr.as_literal().is_some_and(|value| !value.is_null());
    // Adding a month maps the last days of January to one day, and so reorders their times.
    let is_shift = |expr: &Expr| {
        matches!(expr.as_literal(), Some(Datum::Interval(shift))
            if shift.months == 0 && (shift.days == 0 || ignores_zone))
    };
    let operand = match &expr.kind {
        ExprKind::Column(index) => return Some(*index),
        ExprKind::Cast { value, .. } if is_utc || value.ty == expr.ty => &**value,
        ExprKind::Call { function, args } => match (function.name, &args[..]) {
            ("+" | "-", [time, shift]) | ("+", [shift, time]) if is_shift(shift) => time,
            ("date_trunc", [unit, time]) if is_constant(unit) && ignores_zone => time,
            ("date_bin", [step, time, origin]) if is_constant(step) && is_constant(origin) => time,
            _ => return None,
        },
        _ => return None,
    };
    monotone_in(operand, is_utc)
}

#[derive(Clone, Debug)]
struct Map {
    condition: Option<Expr>,
    exprs: Vec<Expr>,
}

impl Map {
    #[inline]
    fn apply(&self, row: &[Datum], weight: i64, out: &mut Batch, cx: &Context<'_>) -> Result<()> {
        if let Some(condition) = &self.condition
            && !condition.is_true(row, cx.eval)?
        {
            return Ok(());
        }
        out.try_push(weight, |values| {
            for expr in &self.exprs {
                values.push(match expr.as_column().and_then(|index| row.get(index)) {
                    Some(value) => value.clone(),
                    None => expr.eval(row, cx.eval)?,
                });
            }
            Ok(())
        })
    }
}

impl Operator for Map {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            out.set_origin(row.origin);
            if let Err(error) = self.apply(row.values, row.weight, out, cx) {
                cx.failures.row(row, error);
            }
        }
        Ok(())
    }

    /// Evaluates the column's expression for the watermark of the column that it reads.
    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        let mut expr = self.exprs.get(column)?.clone();
        let watermark = cx.watermark(0, *expr.columns().first()?)?;
        if !watermark.is_finite() {
            return Some(watermark);
        }
        expr.rewrite(&mut |part| {
            if part.as_column().is_some() {
                part.kind = ExprKind::Literal(super::time_datum(&part.ty, watermark));
            }
        });
        expr.eval(&[], cx.eval).and_then(|time| time.as_timestamp()).ok()
    }
}
