//! Aggregates that read all of their input values in order.

use std::iter;

use sql_types::{Datum, Error, Jsonb, MAX_VALUE_BYTES, Result, SqlState, Type, Zone};

use super::{AggregateCall, AggregateKind};
use crate::Context;

/// Input values, and the number of rows that have them.
type Entry<'a> = (&'a [Datum], u64);

pub(super) fn finish(
    call: &AggregateCall,
    entries: &[Entry<'_>],
    context: &Context,
) -> Result<Datum> {
    call.check_supported()?;
    let Some((first, _)) = entries.first() else { return Ok(Datum::Null) };
    if entries.iter().any(|(values, count)| values.len() < call.args.len() || *count == 0) {
        return Err(Error::internal("an aggregate's input is incomplete"));
    }
    match (call.kind()?, call.args.as_slice()) {
        (AggregateKind::StringAgg, [_, _]) => concatenate(entries, &call.ty),
        (AggregateKind::ArrayAgg, [_]) => {
            check_elements(entries)?;
            Ok(Datum::Array(expand(entries).map(|values| values[0].clone()).collect()))
        }
        (AggregateKind::JsonbAgg, [value]) => {
            check_elements(entries)?;
            let elements = expand(entries)
                .map(|values| Jsonb::from_datum(&values[0], &value.ty, context.zone()));
            Jsonb::array(elements.collect::<Result<_>>()?).map(Datum::Jsonb)
        }
        (AggregateKind::JsonbObjectAgg, [_, value]) => object(entries, &value.ty, context.zone()),
        (AggregateKind::PercentileCont, [_, _]) => percentiles(&first[0], entries, continuous),
        (AggregateKind::PercentileDisc, [_, _]) => percentiles(&first[0], entries, discrete),
        (AggregateKind::Mode, [_]) => Ok(mode(entries)),
        _ => Err(call.unexpected("an aggregate of sorted values")),
    }
}

/// Returns the values of each row. The caller has limited the number of rows.
fn expand<'a>(entries: &[Entry<'a>]) -> impl Iterator<Item = &'a [Datum]> {
    entries.iter().flat_map(|&(values, count)| iter::repeat_n(values, count as usize))
}

fn row_count(entries: &[Entry<'_>]) -> u64 {
    entries.iter().fold(0, |sum, (_, count)| sum.saturating_add(*count))
}

/// Rejects an array of the first values that would be too large.
fn check_elements(entries: &[Entry<'_>]) -> Result<()> {
    check_size(entries.iter().fold(0, |sum: u64, (values, count)| {
        let size = size_of::<Datum>() + values[0].heap_size();
        sum.saturating_add(count.saturating_mul(size as u64))
    }))
}

fn check_size(bytes: u64) -> Result<()> {
    if bytes > MAX_VALUE_BYTES as u64 {
        let message = format!("the result of an aggregate exceeds {MAX_VALUE_BYTES} bytes");
        return Err(Error::new(SqlState::ProgramLimitExceeded, message));
    }
    Ok(())
}

/// Joins texts or byte strings. Each value but the first follows the delimiter in its row.
fn concatenate(entries: &[Entry<'_>], ty: &Type) -> Result<Datum> {
    let mut joined = Vec::new();
    for (index, &(values, count)) in entries.iter().enumerate() {
        let value = bytes_of(&values[0])?;
        let delimiter = bytes_of(&values[1])?;
        let mut remaining = count;
        if index == 0 {
            joined.extend_from_slice(value);
            remaining -= 1;
        }
        let added = remaining.saturating_mul((delimiter.len() + value.len()) as u64);
        check_size(added.saturating_add(joined.len() as u64))?;
        let end = joined.len() + added as usize;
        while joined.len() < end {
            joined.extend_from_slice(delimiter);
            joined.extend_from_slice(value);
        }
    }
    if *ty == Type::Bytea {
        return Ok(joined.into());
    }
    String::from_utf8(joined).map(Datum::from).map_err(Error::internal)
}

fn bytes_of(value: &Datum) -> Result<&[u8]> {
    match value {
        Datum::Null => Ok(&[]),
        Datum::Bytea(_) => value.as_bytea(),
        _ => value.as_text().map(str::as_bytes),
    }
}

/// Builds an object, in which the last value of a repeated key wins.
fn object(entries: &[Entry<'_>], value_type: &Type, zone: &Zone) -> Result<Datum> {
    let mut members = Vec::with_capacity(entries.len());
    for (values, _) in entries {
        let key = Jsonb::key_from_datum(&values[0], zone)?;
        members.push((key, Jsonb::from_datum(&values[1], value_type, zone)?));
    }
    Jsonb::object(members).map(Datum::Jsonb)
}

/// Returns the most frequent value, and the first of several.
fn mode(entries: &[Entry<'_>]) -> Datum {
    let runs = entries.chunk_by(|(left, _), (right, _)| left[0].sql_cmp(&right[0]).is_eq());
    let longest = runs.rev().max_by_key(|run| row_count(run));
    longest.and_then(|run| run.first()).map_or(Datum::Null, |(values, _)| values[0].clone())
}

/// Returns the percentile of a fraction, or an array with that of each fraction of an array.
fn percentiles(
    fractions: &Datum,
    entries: &[Entry<'_>],
    percentile: fn(f64, &[Entry<'_>]) -> Result<Datum>,
) -> Result<Datum> {
    let one = |fraction: &Datum| match fraction {
        Datum::Null => Ok(Datum::Null),
        Datum::Float8(fraction) if (0.0..=1.0).contains(fraction) => percentile(*fraction, entries),
        _ => {
            let message = "percentile value is not between 0 and 1";
            Err(Error::new(SqlState::NumericValueOutOfRange, message))
        }
    };
    match fractions {
        Datum::Array(fractions) => {
            fractions.iter().map(one).collect::<Result<_>>().map(Datum::Array)
        }
        fraction => one(fraction),
    }
}

fn discrete(fraction: f64, entries: &[Entry<'_>]) -> Result<Datum> {
    let rank = (fraction * row_count(entries) as f64).ceil() as u64;
    value_at(entries, rank.saturating_sub(1)).cloned()
}

fn continuous(fraction: f64, entries: &[Entry<'_>]) -> Result<Datum> {
    let position = fraction * row_count(entries).saturating_sub(1) as f64;
    let low = value_at(entries, position.floor() as u64)?;
    let high = value_at(entries, position.ceil() as u64)?;
    let proportion = position.fract();
    if proportion == 0.0 {
        return Ok(low.clone());
    }
    if let (Datum::Interval(low), Datum::Interval(high)) = (low, high) {
        let distance = high.checked_sub(*low)?.checked_mul(proportion)?;
        return distance.checked_add(*low).map(Datum::Interval);
    }
    let (low, high) = (low.as_float8()?, high.as_float8()?);
    Ok(Datum::Float8(low + proportion * (high - low)))
}

/// Returns the ordered value of a percentile's row. Rows are numbered from 0.
fn value_at<'a>(entries: &[Entry<'a>], mut index: u64) -> Result<&'a Datum> {
    for &(values, count) in entries {
        match index.checked_sub(count) {
            Some(rest) => index = rest,
            None => return Ok(&values[1]),
        }
    }
    Err(Error::internal("a percentile is beyond the last row"))
}
