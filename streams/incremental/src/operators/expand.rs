//! Set-returning functions, such as `unnest`.
//!
//! Results are emitted as they are computed. If a function fails after some of a row's results,
//! those remain, and the row's retraction removes the same ones.

use std::sync::Arc;

use sql::Plan;
use sql::execute::Expansion;
use sql::plan::Expand;
use sql_types::{Datum, Error, Result, SqlState, Timestamp};

use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Properties, Step, Stream, list};
use crate::{Batch, Row};

/// All results of a row are part of one transaction, which must end before its timeout.
const MAX_RESULTS_PER_ROW: usize = 10_000_000;

pub(crate) fn plan(planner: &mut Planner, plan: &Plan, node: &Expand) -> Result<Stream> {
    let input = planner.plan(&node.input)?;
    let details = list(node.calls.iter().map(|call| {
        let args = list(call.args.iter().map(|arg| arg.display(&input.columns)));
        format!("{}({args})", call.function.name)
    }));
    let properties = Properties { unique_key: None, ..input.map(&plan.columns, Some) };
    let step = Step { title: "Expand", details, store: None, properties };
    let node = Arc::new(node.clone());
    Ok(planner.add(&[&input], step, move || {
        Box::new(ExpandRows { node: node.clone(), current: None, results: 0, added: Vec::new() })
    }))
}

#[derive(Debug)]
struct ExpandRows {
    node: Arc<Expand>,
    /// The expansion of a row whose results did not fit in the last batch.
    current: Option<Expansion>,
    /// The number of results of the current row so far.
    results: usize,
    added: Vec<Datum>,
}

impl ExpandRows {
    /// Emits results of a row until they end or `out` is full.
    fn expand(&mut self, row: Row<'_>, out: &mut Batch, cx: &Context<'_>) -> Result<()> {
        let mut expansion = match self.current.take() {
            Some(expansion) => expansion,
            None => {
                self.results = 0;
                Expansion::new(&self.node, row.values, cx.eval)?
            }
        };
        while !out.is_full() {
            self.added.clear();
            if !expansion.append_next(&mut self.added)? {
                return Ok(());
            }
            self.results += 1;
            if self.results > MAX_RESULTS_PER_ROW {
                let message = format!("a row has more than {MAX_RESULTS_PER_ROW} results");
                return Err(Error::new(SqlState::ProgramLimitExceeded, message));
            }
            out.push(row.values.iter().cloned().chain(self.added.drain(..)), row.weight);
        }
        self.current = Some(expansion);
        Ok(())
    }
}

impl Operator for ExpandRows {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.peek(out) {
            out.set_origin(row.origin);
            if let Err(error) = self.expand(row, out, cx) {
                cx.failures.row(row, error);
            }
            if self.current.is_none() {
                input.advance();
            }
        }
        Ok(())
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        cx.watermark(0, column)
    }
}
