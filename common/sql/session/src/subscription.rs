//! `SUBSCRIBE`: runs a filter and a projection over the changes of one relation.
//!
//! Such a plan holds no rows, so each of its results derives from the change that the scan is
//! passing on, and has the same weight.

use std::cell::{Cell, RefCell};
use std::iter;
use std::sync::Arc;

use sql::Plan;
use sql::execute::{self, Limits, Scan, Sources};
use sql::plan::Node;
use sql_expr::{Context, Volatility};
use sql_scan::{Change, Scans};
use sql_types::{Datum, Error, Field, Result, Text, Type};

use crate::rows::RowSender;

/// Returns the columns of a subscription to a query with these columns.
pub(crate) fn columns(query: &[Field]) -> Arc<[Field]> {
    iter::once(Field::new("_change", Type::Text)).chain(query.iter().cloned()).collect()
}

/// Rejects a plan that needs state, or that could not reproduce a row to delete it.
pub(crate) fn check(plan: &Plan) -> Result<()> {
    if plan.exprs().iter().any(|expr| expr.volatility() == Volatility::Volatile) {
        let error = Error::unsupported("a volatile function in SUBSCRIBE", "remove the call");
        return Err(error.at(plan.location));
    }
    match &plan.node {
        Node::Scan { relation, .. } if relation.source().is_some() => Ok(()),
        Node::Filter { .. } | Node::Project { .. } | Node::Expand(_) => {
            plan.inputs().into_iter().try_for_each(check)
        }
        _ => {
            let feature = "SUBSCRIBE to more than a filter and a projection of one topic";
            let alternative = "create a materialized view in a StreamsApp, and subscribe to it";
            Err(Error::unsupported(feature, alternative).at(plan.location))
        }
    }
}

/// Sends the changes of the result of `plan` until the statement is cancelled or fails.
///
/// By default, only a table starts with its current rows, because a source can have any number.
pub(crate) fn run(
    plan: &Plan,
    has_snapshot: Option<bool>,
    scans: &Scans,
    context: &Context,
    limits: Limits,
    sender: &RefCell<RowSender>,
) -> Result<()> {
    let changes = Changes { scans, has_snapshot, sender, weight: Cell::new(1) };
    execute::stream(plan, &changes, context, limits, &mut |row| {
        let change = if changes.weight.get() > 0 { "insert" } else { "delete" };
        let change = Datum::Text(Text::new_static(change));
        sender.borrow_mut().push(iter::once(change).chain(row.iter().cloned()).collect())
    })
}

struct Changes<'a> {
    scans: &'a Scans,
    has_snapshot: Option<bool>,
    sender: &'a RefCell<RowSender>,
    /// The weight of the current change.
    weight: Cell<i64>,
}

impl Sources for Changes<'_> {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        let is_table = scan.relation.source().is_some_and(|source| source.primary_key.is_some());
        self.scans.follow(scan, self.has_snapshot.unwrap_or(is_table), &mut |change| match change {
            Change::Row { values, weight } => {
                self.weight.set(weight);
                sink(values)
            }
            Change::CaughtUp => self.sender.borrow_mut().flush(),
        })
    }

    fn check_interrupt(&self) -> Result<()> {
        self.scans.check_interrupt()?;
        self.sender.borrow_mut().flush_delayed()
    }
}
