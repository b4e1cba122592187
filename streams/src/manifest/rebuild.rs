//! The persisted plan of a rebuild. Every step of it is idempotent, and any worker can take it.

use protocol::Uuid;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// An offset in each partition of a topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TopicOffsets {
    pub topic_id: String,
    pub offsets: Vec<i64>,
}

impl TopicOffsets {
    /// Returns 0 for a partition that was added later.
    pub(crate) fn get(&self, partition: i32) -> i64 {
        let offset = usize::try_from(partition).ok().and_then(|index| self.offsets.get(index));
        offset.copied().unwrap_or(0)
    }
}

/// A rebuild that has begun and is not complete.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Rebuild {
    /// Random. Offsets of `inputs` that were committed without it are ignored.
    pub id: u64,
    pub cause: String,
    /// The ids of the internal topics to delete, by name.
    pub obsolete: BTreeMap<String, String>,
    /// The topics to read again, with the offsets that earlier versions had reached.
    pub inputs: BTreeMap<String, TopicOffsets>,
    /// The inputs that must not lose records during the replay, with their log start offsets.
    pub required: BTreeMap<String, TopicOffsets>,
    /// The outputs that hold rows, with their ends. A row before the end is from an earlier version.
    pub tables: BTreeMap<String, TopicOffsets>,
    /// The outputs that skip the results of replayed records, each with the inputs that it has had.
    pub muted: BTreeMap<String, BTreeSet<String>>,
    /// The topics that are not compacted, and receive results again.
    pub repeated: BTreeSet<String>,
}

impl Rebuild {
    /// Forgets the offsets of topics that the app no longer uses, or that have been recreated.
    pub(crate) fn retain_topics(&mut self, id_of: impl Fn(&str) -> Option<Uuid>) {
        for topics in [&mut self.inputs, &mut self.tables] {
            topics.retain(|name, at| id_of(name).is_some_and(|id| id.to_string() == at.topic_id));
        }
        // A recreated input has lost its records, which `describe_loss` must report.
        self.required.retain(|name, _| id_of(name).is_some());
    }

    /// Returns whether an earlier version has written a record's results to `output`.
    pub(crate) fn has_written(&self, output: &str, input: &str, position: (i32, i64)) -> bool {
        let (partition, offset) = position;
        self.muted.get(output).is_some_and(|inputs| inputs.contains(input))
            && self.inputs.get(input).is_some_and(|reached| offset < reached.get(partition))
    }

    /// Returns the message for the time in which the rebuild runs.
    pub(crate) fn describe(&self) -> String {
        let inputs = list(self.inputs.keys());
        format!("rebuilding state and outputs from {inputs}, because {}", self.cause)
    }

    /// Returns a warning if a required input has lost records since the plan. The rows that the
    /// replay has not written may then be valid. `starts` are the input's log start offsets.
    pub(crate) fn describe_loss(&self, input: &str, starts: &TopicOffsets) -> Option<String> {
        let planned = self.required.get(input)?;
        let is_truncated = (0..).zip(&starts.offsets).any(|(at, start)| *start > planned.get(at));
        (is_truncated || planned.topic_id != starts.topic_id).then(|| {
            format!(
                "the input `{input}` has lost records during a rebuild, so the state may lack them, \
                 and outdated rows stay in the outputs: raise `processing.stateVersion` to rebuild \
                 from the records that remain"
            )
        })
    }

    /// Returns a warning for each topic whose consumers receive results twice.
    pub(crate) fn describe_repetitions(&self) -> impl Iterator<Item = String> {
        self.repeated.iter().map(|topic| {
            format!(
                "a rebuild writes the results of earlier input again, after the records that are \
                 already in `{topic}`: dismiss this problem once its consumers have handled them"
            )
        })
    }
}

fn list<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    names.into_iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ")
}
