//! Step and memory limits for an evaluation.

use super::op::{EvalError, Result};
use super::{MAX_EVALUATION_BYTES, MAX_STEPS};
use crate::Value;
use protocol::Str;
use std::cell::Cell;

/// Entries of one node of a `BTreeMap`, which is allocated whole; it is at least about half full.
const MAP_NODE_ENTRIES: usize = 11;
const COPIED_BYTES_PER_STEP: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct Budget {
    steps: Cell<u32>,
    /// Memory of allocated values that may still be live.
    bytes: Cell<usize>,
}

impl Budget {
    /// Counts one loop iteration.
    #[inline]
    pub(super) fn step(&self) -> Result<()> {
        self.add_steps(1)
    }

    /// Counts the work of copying `args` into a function's engine.
    pub(super) fn charge_arguments(&self, args: &[Value]) -> Result<()> {
        let bytes: usize = args.iter().map(deep_size).sum();
        self.add_steps(u32::try_from(bytes / COPIED_BYTES_PER_STEP).unwrap_or(u32::MAX))
    }

    #[inline]
    fn add_steps(&self, count: u32) -> Result<()> {
        let steps = self.steps.get().saturating_add(count);
        if steps > MAX_STEPS {
            return Err(EvalError::limit(format!("it takes more than {MAX_STEPS} steps")));
        }
        self.steps.set(steps);
        Ok(())
    }

    #[inline]
    pub(super) fn used(&self) -> usize {
        self.bytes.get()
    }

    #[inline]
    pub(super) fn charge(&self, bytes: usize) -> Result<()> {
        let used = self.bytes.get().saturating_add(bytes);
        if used > MAX_EVALUATION_BYTES {
            let text = format!("it makes more than {MAX_EVALUATION_BYTES} bytes of this record");
            return Err(EvalError::limit(text));
        }
        self.bytes.set(used);
        Ok(())
    }

    /// Releases memory charged since [`Budget::used`] returned `before`.
    #[inline]
    pub(super) fn refund(&self, before: usize) {
        self.bytes.set(before);
    }

    /// Charges for `value`, computed from values allocated since `before`. A new string retains
    /// none of them.
    #[inline]
    pub(super) fn charge_result(&self, before: usize, value: &Value) -> Result<()> {
        if matches!(value, Value::String(_) | Value::Bytes(_)) {
            self.refund(before);
        }
        self.charge(shallow_size(value))
    }
}

/// Returns whether a computed value may own heap memory.
#[inline]
pub(super) fn holds_memory(value: &Value) -> bool {
    matches!(value, Value::String(_) | Value::Bytes(_) | Value::List(_) | Value::Map(_))
}

pub(super) fn list_bytes(length: usize) -> usize {
    length.saturating_mul(size_of::<Value>())
}

/// Returns a value's shallow size, excluding its possibly shared elements.
#[inline]
pub(super) fn shallow_size(value: &Value) -> usize {
    match value {
        Value::Null | Value::Bool(_) | Value::Int(_) | Value::Double(_) => 0,
        Value::String(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        Value::List(elements) => list_bytes(elements.len()),
        Value::Map(map) => {
            let nodes = map.len().div_ceil(MAP_NODE_ENTRIES / 2);
            nodes * MAP_NODE_ENTRIES * size_of::<(Str, Value)>()
        }
    }
}

/// Returns a value's deep size.
pub(crate) fn deep_size(value: &Value) -> usize {
    let elements: usize = match value {
        Value::List(elements) => elements.iter().map(deep_size).sum(),
        Value::Map(map) => map.iter().map(|(key, value)| key.len() + deep_size(value)).sum(),
        _ => 0,
    };
    shallow_size(value) + elements
}
