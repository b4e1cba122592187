//! List functions.

use super::MAX_EVALUATION_BYTES;
use super::budget::list_bytes;
use super::builtins::{Args, arg, int, list};
use super::logical;
use super::op::{Arithmetic, EvalError, Result, arithmetic, mismatch, order};
use super::pattern::Pattern;
use crate::Value;
use crate::value::Decimal;
use std::cmp::Ordering;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Collects a list whose length the arguments do not bound.
pub(super) fn bounded_list(elements: impl Iterator<Item = Value>) -> Result<Value> {
    let max_len = MAX_EVALUATION_BYTES / list_bytes(1);
    let elements: Vec<Value> = elements.take(max_len + 1).collect();
    if elements.len() > max_len {
        return Err(EvalError::limit(format!("the list exceeds {max_len} elements")));
    }
    Ok(Value::list(elements))
}

pub(super) fn sort(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    sorted(list(args, 0)?.iter().map(|element| (element.clone(), element.clone())).collect())
}

/// Sorts pairs of a key and an element, stably, and returns the elements.
pub(super) fn sorted(mut keyed: Vec<(Value, Value)>) -> Result<Value> {
    logical::unify_sort_keys(&mut keyed);
    let first = keyed.first().map_or_default(|(key, _)| key.clone());
    if let Some((key, _)) = keyed.iter().find(|(key, _)| order(&first, key).is_none()) {
        return Err(mismatch("<", &first, key));
    }
    keyed.sort_by(|(a, _), (b, _)| total_order(a, b));
    Ok(Value::list(keyed.into_iter().map(|(_, element)| element).collect()))
}

/// [`order`] rounds an int to compare it with a double, which is not transitive.
fn total_order(a: &Value, b: &Value) -> Ordering {
    match a.to_f64().zip(b.to_f64()) {
        Some((x, y)) if x == y => Decimal::of(a).cmp(&Decimal::of(b)),
        Some((x, y)) => x.total_cmp(&y),
        None => order(a, b).unwrap_or(Ordering::Equal),
    }
}

pub(super) fn reverse(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    Ok(match arg(args, 0)?.as_text() {
        Some(text) => text.chars().rev().collect::<String>().into(),
        None => Value::list(list(args, 0)?.iter().rev().cloned().collect()),
    })
}

pub(super) fn distinct(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    let mut seen = HashMap::<u64, Vec<&Value>>::new();
    let mut kept = Vec::new();
    for element in list(args, 0)? {
        let mut hasher = DefaultHasher::new();
        hash(element, &mut hasher);
        let candidates = seen.entry(hasher.finish()).or_default();
        if !candidates.iter().any(|other| other.equals(element)) {
            candidates.push(element);
            kept.push(element.clone());
        }
    }
    Ok(Value::list(kept))
}

/// Hashes consistently with [`Value::equals`].
fn hash(value: &Value, hasher: &mut DefaultHasher) {
    // A decimal of a schema equals its text.
    match (value, value.to_f64().or_else(|| value.as_text()?.parse().ok())) {
        // Minus zero equals zero.
        (_, Some(number)) => number.abs().to_bits().hash(hasher),
        (Value::Bool(flag), _) => flag.hash(hasher),
        (Value::String(text), _) => text.hash(hasher),
        (Value::Bytes(bytes), _) => bytes.hash(hasher),
        (Value::List(elements), _) => elements.iter().for_each(|element| hash(element, hasher)),
        (Value::Map(map), _) => {
            for (name, field) in map.iter() {
                name.hash(hasher);
                hash(field, hasher);
            }
        }
        _ => {}
    }
}

pub(super) fn flatten(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    let parts = list(args, 0)?.iter().flat_map(|element| match element {
        Value::List(inner) => inner.as_slice(),
        other => std::slice::from_ref(other),
    });
    bounded_list(parts.cloned())
}

pub(super) fn slice(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    let elements = list(args, 0)?;
    let from = int(args, 1)?;
    let to = int(args, 2)?;
    let bounds = usize::try_from(from).ok().zip(usize::try_from(to).ok());
    let part = bounds.and_then(|(from, to)| elements.get(from..to)).ok_or_else(|| {
        EvalError::new(format!("slice({from}, {to}) is out of a list of {}", elements.len()))
    })?;
    Ok(Value::list(part.to_vec()))
}

pub(super) fn first(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    Ok(list(args, 0)?.first().cloned().unwrap_or_default())
}

pub(super) fn last(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    Ok(list(args, 0)?.last().cloned().unwrap_or_default())
}

pub(super) fn sum(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    list(args, 0)?
        .iter()
        .try_fold(Value::Int(0), |sum, next| arithmetic(Arithmetic::Add, &sum, next))
}

pub(super) fn range(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    bounded_list((0..int(args, 0)?).map(Value::Int))
}
