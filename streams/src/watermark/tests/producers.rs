//! Random formats, key spellings and partitioners for an app's input.

use crate::partitioning::PARTITIONERS;
use bytes::Bytes;
use fastrand::Rng;

/// A format for the integers that are an app's keys and values.
#[derive(Clone, Copy, Debug)]
pub(super) enum Encoding {
    Long,
    Text,
    JsonNumber,
    JsonObject,
}

impl Encoding {
    pub(super) const KEYS: [Encoding; 4] =
        [Encoding::Long, Encoding::Text, Encoding::JsonNumber, Encoding::JsonObject];
    pub(super) const VALUES: [Encoding; 2] = [Encoding::Long, Encoding::JsonNumber];

    pub(super) fn format(self) -> &'static str {
        match self {
            Encoding::Long => "long",
            Encoding::Text => "string",
            Encoding::JsonNumber | Encoding::JsonObject => "json",
        }
    }

    /// Returns the expression that turns the expression `int` into a key.
    pub(super) fn key_of(self, int: &str) -> String {
        match self {
            Encoding::Long => format!("int({int})"),
            Encoding::Text => format!("string({int})"),
            Encoding::JsonNumber => format!("dyn({int})"),
            Encoding::JsonObject => format!("dyn({{'zone': 1, 'id': {int}}})"),
        }
    }

    /// Returns the inverse of [`Encoding::key_of`].
    pub(super) fn int_of_key(self) -> &'static str {
        if matches!(self, Encoding::JsonObject) { "int(key.id)" } else { "int(key)" }
    }

    /// Spelling 0 is canonical, 1 and 2 vary the layout, and 3 and 4 also the number.
    pub(super) fn write(self, int: i64, spelling: usize) -> Bytes {
        let number = format!("{int}{}", ["", "", "", ".0", "e0"][spelling]);
        let space = if spelling == 2 { " " } else { "" };
        match self {
            Encoding::Long => Bytes::copy_from_slice(&int.to_be_bytes()),
            Encoding::Text => int.to_string().into(),
            Encoding::JsonNumber => format!("{space}{number}").into(),
            Encoding::JsonObject if spelling == 1 => {
                format!(r#"{{"zone":1,"id":{number}}}"#).into()
            }
            Encoding::JsonObject => format!(r#"{{"id":{space}{number},"zone":1}}"#).into(),
        }
    }
}

/// One of the clients that write a topic.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Producer {
    pub spelling: usize,
    partitioner: usize,
}

impl Producer {
    /// Returns a default producer, or one or two random ones.
    pub(super) fn of_topic(topic: &str, rng: &mut Rng) -> Vec<Producer> {
        // The keys of other topics can be regrouped without a join, which keeps 7.0 and 7 apart.
        let spellings = if matches!(topic, "rows" | "other") { 5 } else { 3 };
        let count = rng.usize(..3);
        let random = |_| Producer {
            spelling: rng.usize(..spellings),
            partitioner: rng.usize(..=PARTITIONERS.len()),
        };
        if count == 0 { vec![Producer::default()] } else { (0..count).map(random).collect() }
    }

    pub(super) fn partition(self, key: &[u8], count: i32, rng: &mut Rng) -> i32 {
        PARTITIONERS
            .get(self.partitioner)
            .map_or_else(|| rng.i32(0..count), |hash| hash(key, count))
    }
}
