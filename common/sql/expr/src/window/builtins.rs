//! The functions that exist only as window functions: ranks, and values of other rows.

use sql_types::{Datum, Error, Result, SqlState};

use super::WindowKind;
use super::partition::Partition;
use crate::Expr;

pub(super) fn compute(
    kind: WindowKind,
    args: &[Expr],
    partition: &Partition<'_>,
) -> Result<Vec<Datum>> {
    let call = Call { args, partition };
    let total = partition.rows.len();
    let each = |result: &dyn Fn(usize) -> Result<Datum>| -> Result<Vec<Datum>> {
        (0..total).map(result).collect()
    };
    let ordinal = |index: usize| -> Result<Datum> { Ok(Datum::Int8(index as i64 + 1)) };
    let ratio = |rows: usize, of: usize| -> Result<Datum> {
        Ok(Datum::Float8(rows as f64 / of.max(1) as f64))
    };
    match kind {
        WindowKind::RowNumber => each(&ordinal),
        WindowKind::Rank => each(&|row| ordinal(partition.peers(row).start)),
        WindowKind::DenseRank => each(&|row| ordinal(partition.group(row))),
        WindowKind::PercentRank => each(&|row| ratio(partition.peers(row).start, total - 1)),
        WindowKind::CumeDist => each(&|row| ratio(partition.peers(row).end, total)),
        WindowKind::Ntile => call.ntile(),
        WindowKind::Lag => each(&|row| call.neighbor(row, -1)),
        WindowKind::Lead => each(&|row| call.neighbor(row, 1)),
        WindowKind::FirstValue => each(&|row| call.value(partition.frame(row)?.next())),
        WindowKind::LastValue => each(&|row| call.value(partition.frame(row)?.next_back())),
        WindowKind::NthValue => each(&|row| call.nth_value(row)),
    }
}

struct Call<'a> {
    args: &'a [Expr],
    partition: &'a Partition<'a>,
}

impl Call<'_> {
    /// Evaluates an argument for a row. An argument that was omitted is null.
    fn arg(&self, index: usize, row: usize) -> Result<Datum> {
        self.partition.context.start_row();
        match (self.args.get(index), self.partition.rows.get(row)) {
            (Some(arg), Some(row)) => arg.eval(row, self.partition.context),
            _ => Ok(Datum::Null),
        }
    }

    fn value(&self, row: Option<usize>) -> Result<Datum> {
        row.map_or(Ok(Datum::Null), |row| self.arg(0, row))
    }

    fn neighbor(&self, row: usize, direction: isize) -> Result<Datum> {
        let offset = if self.args.len() > 1 { self.arg(1, row)? } else { Datum::Int4(1) };
        if offset.is_null() {
            return Ok(Datum::Null);
        }
        match row.checked_add_signed(direction.saturating_mul(offset.as_int4()? as isize)) {
            Some(other) if other < self.partition.rows.len() => self.arg(0, other),
            _ => self.arg(2, row),
        }
    }

    fn nth_value(&self, row: usize) -> Result<Datum> {
        let state = SqlState::InvalidArgumentForNthValueFunction;
        match positive(&self.arg(1, row)?, state, "nth_value")? {
            Some(position) => self.value(self.partition.frame(row)?.nth(position - 1)),
            None => Ok(Datum::Null),
        }
    }

    /// As in PostgreSQL, the first argument that is not null decides, and numbering starts there.
    fn ntile(&self) -> Result<Vec<Datum>> {
        let total = self.partition.rows.len();
        let mut results = Vec::with_capacity(total);
        for row in 0..total {
            let state = SqlState::InvalidArgumentForNtileFunction;
            let Some(buckets) = positive(&self.arg(0, row)?, state, "ntile")? else {
                results.push(Datum::Null);
                continue;
            };
            for bucket in 0..buckets.min(total) {
                let size = total / buckets + usize::from(bucket < total % buckets);
                results.resize(results.len() + size, Datum::Int4(bucket as i32 + 1));
            }
            results.truncate(total);
            break;
        }
        Ok(results)
    }
}

fn positive(value: &Datum, state: SqlState, function: &str) -> Result<Option<usize>> {
    if value.is_null() {
        return Ok(None);
    }
    match value.as_int4()? {
        value @ 1.. => Ok(Some(value as usize)),
        _ => Err(Error::new(state, format!("argument of {function} must be greater than zero"))),
    }
}
