//! Exact JSON numbers for declared apps. Rust programs match on `Value::Double`, so they opt in.

use super::{NodeKind, Topic, Topology};

impl Topology {
    /// Applies [`crate::Format::for_app`] to all values that the app reads or stores.
    /// Keys stay plain, because equal keys must have equal bytes.
    pub(crate) fn with_exact_numbers(mut self) -> Topology {
        let nodes = self.nodes.iter().zip(&mut self.details).filter(|(node, _)| {
            !matches!(&node.kind, NodeKind::Sink(sink) if matches!(sink.topic, Topic::External(_)))
        });
        let stores = self.definitions.iter_mut().map(|store| &mut store.value);
        for format in nodes.map(|(_, details)| &mut details.value).chain(stores) {
            *format = format.clone().for_app();
        }
        self
    }
}
