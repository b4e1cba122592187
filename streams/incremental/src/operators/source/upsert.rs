//! Keeps the current row of each key of a table, to retract it when the key changes.
//!
//! The changes of one partition apply in their order. After partitions are added to a topic, a key
//! has changes in several, which arrive in any order. The partition with the key's highest record
//! timestamp then decides the row. A deleted key keeps that timestamp, so that an older row does
//! not return. It cannot expire: no watermark covers record timestamps, and the task that reads the
//! other partition can be arbitrarily far behind.

use sql::Plan;
use sql::changes::Stamp;
use sql_types::{Datum, Error, Result};

use crate::encoding::{read_integer, set_key, write_integer};
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Properties, Step, Stream, names};
use crate::state::{Counted, State, Table, Value};
use crate::{Batch, Retention};

/// `input` has the columns of `scan`, and then the partition and the timestamp of the record. It
/// must be partitioned by `key`.
pub(super) fn plan(planner: &mut Planner, scan: &Plan, input: &Stream, key: Vec<usize>) -> Stream {
    let store = planner.store(scan, "table", Retention::Unbounded);
    let details = format!("by ({})", names(&input.columns, &key));
    let kept = input.map(&scan.columns, |column| (column < scan.columns.len()).then_some(column));
    let properties = Properties { unique_key: Some(key.clone()), ..kept };
    let step = Step { title: "Upsert", details, store: Some(store), properties };
    planner.add(&[input], step, move || {
        Box::new(Upsert { columns: key.clone(), rows: Table::new(store, 0), key: Vec::new() })
    })
}

#[derive(Debug)]
struct Upsert {
    columns: Vec<usize>,
    rows: Table<Current>,
    key: Vec<u8>,
}

/// Returns `None` for a record without a timestamp.
#[inline]
fn stamp(partition: &Datum, time: &Datum) -> Result<Option<Stamp>> {
    if time.is_null() {
        return Ok(None);
    }
    Ok(Some(Stamp { time: time.as_timestamp()?.0, partition: partition.as_integer()? }))
}

#[derive(Debug, Default)]
struct Current {
    /// Its count is 0 or 1.
    row: Counted,
    /// The highest stamp so far. Timestamps need not ascend within a partition.
    stamp: Option<Stamp>,
}

impl Value for Current {
    fn is_empty(&self) -> bool {
        self.row.count == 0 && self.stamp.is_none()
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        write_integer(self.stamp.map_or(-1, |stamp| stamp.partition), bytes);
        write_integer(self.stamp.map_or(0, |stamp| stamp.time), bytes);
        self.row.encode(bytes);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        let partition = read_integer(bytes)?;
        let time = read_integer(bytes)?;
        let stamp = (partition >= 0).then_some(Stamp { time, partition });
        Ok(Self { row: Counted::decode(bytes)?, stamp })
    }

    fn heap_size(&self) -> usize {
        self.row.heap_size()
    }
}

impl Operator for Upsert {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            let [values @ .., partition, time] = row.values else {
                return Err(Error::internal("a change of a table has no stamp"));
            };
            if let Err(error) = set_key(&mut self.key, values, &self.columns) {
                cx.failures.row(row, error);
                continue;
            }
            let stamp = stamp(partition, time)?;
            let slot = self.rows.slot(&self.key, cx.storage)?;
            let current = self.rows.get(slot);
            if Stamp::is_outdated(stamp, current.stamp) {
                continue;
            }
            let new = (row.weight > 0).then_some(values);
            let is_unchanged = new == (current.row.count > 0).then_some(&current.row.row[..]);
            if stamp > current.stamp {
                self.rows.get_mut(slot).stamp = stamp;
            }
            if is_unchanged {
                continue;
            }
            let current = &mut self.rows.get_mut(slot).row;
            let old = std::mem::take(current);
            out.push(old.row, -old.count);
            if let Some(new) = new {
                current.add(new, 1);
                out.push_slice(new, 1);
            }
        }
        Ok(())
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.rows]
    }
}
