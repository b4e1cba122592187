//! Plans the views and the sinks of a program.

use sql::plan::{Node, TimeWindow, WindowShape};
use sql::relation::{Definition, Origin, View};
use sql::{Plan, Program};
use sql_expr::{Expr, Volatility};
use sql_types::{Error, Result, Type, Zone};

use super::{Dataflow, Options, Planner, Stream};
use crate::operators::source::Sources;
use crate::operators::{map, on_close, sink};

const UTC_NAMES: [&str; 4] = ["UTC", "Etc/UTC", "GMT", "Etc/GMT"];

pub(super) fn plan(program: &Program, options: Options) -> Result<Dataflow> {
    let mut planner = Planner::new(program.zone.clone(), options, Sources::new(program));
    for relation in &program.relations {
        let locate = |error: Error| error.at(relation.location);
        match &relation.definition {
            Definition::Source(source) => {
                for origin in &source.origins {
                    if let Origin::Generated(expr) = origin {
                        check_reproducible(expr, false).map_err(locate)?;
                    }
                }
            }
            Definition::System => return Err(Error::internal("an app reads a system table")),
            Definition::View(view) => {
                let plan = |planner: &mut Planner| plan_view(planner, view);
                let stream = planner.scoped(&relation.name, view.emits_on_close, plan);
                planner.views.insert(relation.name.clone(), stream.map_err(locate)?);
            }
        }
    }
    for definition in &program.sinks {
        let plan = |planner: &mut Planner| sink::plan(planner, definition);
        let result = planner.scoped(&definition.name, false, plan);
        result.map_err(|error| error.at(definition.location))?;
    }
    Ok(planner.finish())
}

fn plan_view(planner: &mut Planner, view: &View) -> Result<Stream> {
    check_plan(&view.plan, planner.zone())?;
    if !view.emits_on_close {
        return planner.plan(&view.plan);
    }
    // The last projection may drop the column that closes the window.
    let Node::Project { input, exprs } = &view.plan.node else {
        return plan_closed(planner, &view.plan);
    };
    let closed = plan_closed(planner, input)?;
    Ok(map::project(planner, &closed, exprs.clone(), &view.plan.columns))
}

/// Returns the final rows of a plan, as an append-only stream.
fn plan_closed(planner: &mut Planner, plan: &Plan) -> Result<Stream> {
    let stream = planner.plan(plan)?;
    if stream.is_append_only {
        return Ok(stream);
    }
    let Some(&column) = stream.watermarks.first() else {
        let advice = if plan.any(&mut is_session) {
            "group by window_end too, because only the end of a session has a watermark, and \
             declare WATERMARK FOR on the session's column"
        } else {
            "declare WATERMARK FOR on a source and group by a window over that column"
        };
        return Err(Error::unsupported(
            "EMIT ON WINDOW CLOSE for rows that no watermark makes final",
            format!("{advice}, or remove the clause"),
        ));
    };
    Ok(on_close::plan(planner, plan, &stream, column))
}

fn is_session(plan: &Plan) -> bool {
    matches!(plan.node, Node::TimeWindow(TimeWindow { shape: WindowShape::Session { .. }, .. }))
}

fn check_plan(plan: &Plan, zone: &Zone) -> Result<()> {
    let allows_clock = matches!(plan.node, Node::Filter { .. });
    for expr in plan.exprs() {
        check_reproducible(expr, allows_clock).map_err(|error| error.at(plan.location))?;
    }
    if let Node::TimeWindow(window) = &plan.node {
        check_days(window, zone).map_err(|error| error.at(plan.location))?;
    }
    plan.inputs().into_iter().try_for_each(|input| check_plan(input, zone))
}

/// Rejects windows that look like local days. Windows have a fixed size and are aligned to UTC.
fn check_days(window: &TimeWindow, zone: &Zone) -> Result<()> {
    let WindowShape::Fixed { size, slide, .. } = window.shape else { return Ok(()) };
    let has_days = size.days != 0 || slide.days != 0;
    let is_utc = UTC_NAMES.iter().any(|name| name.eq_ignore_ascii_case(zone.name()));
    let time = &window.input.columns[window.time];
    if !has_days || is_utc || time.ty != Type::TimestampTz {
        return Ok(());
    }
    Err(Error::unsupported(
        "a window of days over timestamptz in a time zone other than UTC",
        format!(
            "for local days, use a generated column `local_time timestamp AS {} AT TIME ZONE \
             '{}'`, with a watermark whose delay covers a change of the clocks; for days of UTC, \
             write INTERVAL '24 hours'",
            time.name,
            zone.name()
        ),
    ))
}

/// Rejects an expression whose value could differ when its row is retracted.
fn check_reproducible(expr: &Expr, allows_clock: bool) -> Result<()> {
    match expr.volatility() {
        Volatility::Immutable => Ok(()),
        Volatility::Clock if allows_clock => Ok(()),
        Volatility::Clock => Err(Error::unsupported(
            "the current time outside a WHERE clause of a view",
            "use the record's timestamp, or a filter such as `created_at > now() - interval '1 hour'`",
        )),
        Volatility::Volatile => Err(Error::unsupported(
            "a volatile function in a view",
            "derive the value from the row, for example with md5()",
        )),
    }
}
