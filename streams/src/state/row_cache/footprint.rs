//! Decides whether a JSON value can be kept in memory in place of its text.

use crate::Value;
use protocol::{Str, TextKind};

/// Limits of a value that is kept. Both are far below those of the JSON writer.
const MAX_BYTES: usize = 256 * 1024;
const MAX_DEPTH: u32 = 16;
/// Entries in a node of a `BTreeMap`.
const NODE_ENTRIES: usize = 11;
/// The longest escape of one byte, such as `\u001f`.
const MAX_ESCAPE_BYTES: usize = 6;

#[derive(Clone, Copy, Debug)]
pub(super) struct Footprint {
    /// Approximate memory, excluding the buffers that strings are views of.
    pub bytes: usize,
    /// Whether writing the value succeeds, and reading the text returns an identical value.
    round_trips: bool,
}

impl Footprint {
    /// Returns `None` for a value that is too large to keep.
    pub(super) fn of(value: &Value) -> Option<Footprint> {
        let mut footprint = Footprint { bytes: 2 * size_of::<Value>(), round_trips: true };
        footprint.add(value, 0).then_some(footprint)
    }

    /// Returns whether serializing the value later has no observable effect.
    pub(super) fn can_defer(self, max_text_bytes: usize) -> bool {
        self.round_trips && self.bytes * MAX_ESCAPE_BYTES <= max_text_bytes
    }

    fn add_text(&mut self, text: &Str) {
        self.bytes += text.len();
        self.round_trips &= text.kind() == TextKind::Text;
    }

    fn add(&mut self, value: &Value, depth: u32) -> bool {
        let mut is_within_limits = depth < MAX_DEPTH;
        match value {
            Value::Null | Value::Bool(_) | Value::Int(_) => {}
            Value::Double(double) => self.round_trips &= double.is_finite(),
            Value::Bytes(_) => return false,
            Value::String(text) => self.add_text(text),
            Value::List(elements) => {
                self.bytes += (elements.capacity() + 1) * size_of::<Value>();
                is_within_limits =
                    is_within_limits && elements.iter().all(|element| self.add(element, depth + 1));
            }
            Value::Map(map) => {
                self.bytes += (map.len() + NODE_ENTRIES) * size_of::<(Str, Value)>();
                is_within_limits = is_within_limits
                    && map.iter().all(|(name, value)| {
                        self.add_text(name);
                        self.add(value, depth + 1)
                    });
            }
        }
        is_within_limits && self.bytes <= MAX_BYTES
    }
}
