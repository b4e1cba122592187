//! Pre-aggregation: replaces the rows of each group since the last flush by one summary.
//!
//! Every flush empties it, so it needs no store. A summary is always inserted with the weight 1,
//! even if it stands for retractions.

use std::sync::Arc;

use indexmap::IndexMap;
use sql::plan::Aggregate;
use sql_types::{Datum, Error, Result, Timestamp};

use super::calls::{Calls, Inputs};
use super::summary::Summary;
use crate::encoding::{row_size, set_key};
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Properties, Step, Stream};
use crate::state::{Key, Value};
use crate::{Batch, Progress};

/// Returns rows of the keys and a [`Summary`]. The calls must have no collections.
pub(super) fn plan(
    planner: &mut Planner,
    input: &Stream,
    node: &Aggregate,
    calls: &Arc<Calls>,
) -> Stream {
    let columns = node.keys.clone();
    let mut fields: Vec<_> = columns.iter().map(|column| input.columns[*column].clone()).collect();
    fields.extend(Summary::fields(calls));
    let kept = input.map(&fields, |column| columns.iter().position(|key| *key == column));
    let properties = Properties { is_append_only: true, unique_key: None, ..kept };
    let details = super::details(node);
    let step = Step { title: "Pre-aggregate", details, store: None, properties };
    let calls = Arc::clone(calls);
    planner.add(&[input], step, move || {
        Box::new(PreAggregator {
            calls: Arc::clone(&calls),
            columns: columns.clone(),
            summaries: IndexMap::default(),
            keys: Vec::new(),
            bytes: 0,
            inputs: Inputs::default(),
            buffer: Vec::new(),
        })
    })
}

#[derive(Debug)]
struct PreAggregator {
    calls: Arc<Calls>,
    /// The input's key columns.
    columns: Vec<usize>,
    summaries: IndexMap<Key, Summary, foldhash::fast::RandomState>,
    /// The key values of all summaries, in the same order.
    keys: Vec<Datum>,
    /// The memory of the groups, each measured after its first row.
    bytes: usize,
    inputs: Inputs,
    buffer: Vec<u8>,
}

impl PreAggregator {
    /// Starts the group whose key is in `buffer`.
    fn insert(&mut self, values: &[Datum]) -> Result<()> {
        let key = Key::from(self.buffer.as_slice());
        let mut summary = Summary::new(&self.calls);
        summary.add(&self.calls, &self.inputs)?;
        let start = self.keys.len();
        self.keys.extend(self.columns.iter().map(|column| values[*column].clone()));
        self.bytes += size_of::<(Key, Summary)>() + key.heap_size() + summary.heap_size();
        self.bytes += row_size(&self.keys[start..]);
        self.summaries.insert(key, summary);
        Ok(())
    }
}

impl Operator for PreAggregator {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            let evaluated = self
                .inputs
                .evaluate(&self.calls, row.values, row.weight, cx.eval)
                .and_then(|()| set_key(&mut self.buffer, row.values, &self.columns));
            if let Err(error) = evaluated {
                cx.failures.row(row, error);
                continue;
            }
            match self.summaries.get_mut(self.buffer.as_slice()) {
                Some(summary) => summary.add(&self.calls, &self.inputs)?,
                None => self.insert(row.values)?,
            }
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, _cx: &mut Context<'_>) -> Result<Progress> {
        while let Some((_, summary)) = self.summaries.pop() {
            let keys = self.keys.drain(self.summaries.len() * self.columns.len()..);
            if summary.is_empty() {
                continue;
            }
            out.try_push(1, |row| {
                row.extend(keys);
                summary.append_to(row, &self.calls, &mut self.buffer);
                Ok::<(), Error>(())
            })?;
            if out.is_full() {
                return Ok(Progress::More);
            }
        }
        self.bytes = 0;
        Ok(Progress::Done)
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        cx.watermark(0, *self.columns.get(column)?)
    }

    fn buffered_bytes(&self) -> usize {
        self.bytes
    }
}
