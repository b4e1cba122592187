//! The description of the steps that batch processors execute.

use super::BatchSupplier;
use crate::Format;
use std::sync::Arc;

/// An index into [`BatchGraph::steps`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StepId(pub usize);

/// An index into [`BatchGraph::stores`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoreId(pub usize);

/// The steps of an app. They determine its topics, tasks, metrics and manifest.
///
/// A *fingerprint* is a hash of everything that determines the contents and the format of a store
/// or a topic. It is persisted. An edit that changes it rebuilds those contents, or is rejected.
#[derive(Clone, Debug)]
pub struct BatchGraph {
    /// Each step follows its inputs.
    pub steps: Vec<Step>,
    pub stores: Vec<Store>,
    pub supplier: Arc<dyn BatchSupplier>,
    /// A description for users.
    pub plan: String,
}

#[derive(Clone, Debug)]
pub struct Step {
    /// Unique in the graph.
    pub name: String,
    /// One line for diagrams.
    pub description: String,
    pub kind: StepKind,
    /// Subtopologies are numbered from 0 without gaps. Each reads one topic, or only exchanges.
    pub subtopology: usize,
    /// Steps of the same subtopology, except that a receiver's input is its sender.
    pub inputs: Vec<StepId>,
    /// A store belongs to one step.
    pub stores: Vec<StoreId>,
}

/// The role of a step.
#[derive(Clone, Debug)]
pub enum StepKind {
    Source {
        /// The name by which tests refer to it.
        declared_name: String,
        topic: ExternalTopic,
        /// Whether results depend on superseded records, so that compaction changes them.
        needs_history: bool,
    },
    /// Reads an exchange. Without an input, the exchange stays empty, and only provides a task.
    Receiver(Exchange),
    Operator,
    /// Writes the exchange with this name.
    Sender(String),
    Sink {
        topic: ExternalTopic,
        fingerprint: u64,
        /// Whether a record replaces the row with its key.
        is_table: bool,
        /// Whether the records have keys, which a compacted topic requires.
        has_key: bool,
        /// Identifies the names, the types and the format of the key's fields.
        key_fingerprint: u64,
    },
}

/// A topic that the user has named. Each pair of formats is for its keys and its values.
#[derive(Clone, Debug)]
pub struct ExternalTopic {
    pub name: String,
    /// The runtime fetches their schemas, but leaves the records as they are.
    pub formats: (Format, Format),
    /// They convert between records and the literals of the app's tests.
    pub test_formats: (Format, Format),
}

/// A repartition topic. All exchanges of a reader have the same number of partitions.
#[derive(Clone, Debug)]
pub struct Exchange {
    pub name: String,
    pub fingerprint: u64,
    pub has_one_partition: bool,
    /// Whether the reader waits for each writer. If the writers read a source, the runtime reports
    /// those whose partition is idle. Other writers receive watermarks, so they are never idle.
    pub has_watermarks: bool,
}

/// An ordered map of bytes, with a changelog.
#[derive(Clone, Debug)]
pub struct Store {
    pub name: String,
    pub fingerprint: u64,
}

impl BatchGraph {
    pub(crate) fn needs_transactions(&self) -> bool {
        let is_receiver = |step: &Step| matches!(step.kind, StepKind::Receiver(_));
        !self.stores.is_empty() || self.steps.iter().any(is_receiver)
    }

    /// Returns the topic that a subtopology reads, unless it reads exchanges.
    pub(crate) fn source_topic(&self, subtopology: usize) -> Option<&str> {
        self.steps.iter().find_map(|step| match &step.kind {
            StepKind::Source { topic, .. } if step.subtopology == subtopology => {
                Some(topic.name.as_str())
            }
            _ => None,
        })
    }
}
