//! The worker's metrics.

use prometheus_client::encoding::{EncodeLabelSet, text};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use crate::herder::TaskId;
use crate::herder::machine::Machine;
use crate::herder::status_record::StatusKey;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct TopicLabel {
    topic: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct TaskLabels {
    connector: String,
    state: &'static str,
}

/// Counts malformed internal topic records that were skipped.
#[derive(Clone, Debug, Default)]
pub(crate) struct Skipped(Family<TopicLabel, Counter>);

impl Skipped {
    /// Returns a topic's counter, registering it at 0.
    pub(crate) fn of(&self, topic: &str) -> Counter {
        self.0.get_or_create(&TopicLabel { topic: topic.to_owned() }).clone()
    }
}

/// Renders the worker's metrics in OpenMetrics text format.
pub(crate) fn render(
    machine: &Machine,
    skipped: &Skipped,
    more: impl FnOnce(&mut Registry),
) -> String {
    let tasks = Family::<TaskLabels, Gauge>::default();
    let is_here = |id: &TaskId| machine.other_owner(&StatusKey::Task(id.clone())).is_none();
    for (id, status) in machine.all_task_statuses().filter(|(id, _)| is_here(id)) {
        let labels = TaskLabels { connector: id.connector.clone(), state: status.state.name() };
        tasks.get_or_create(&labels).inc();
    }
    let mut registry = Registry::with_prefix("vltava_connect");
    registry.register("tasks", "Tasks of each connector by state", tasks);
    registry.register(
        "skipped_records",
        "Records of the worker's own topics that could not be read and were skipped",
        skipped.0.clone(),
    );
    more(&mut registry);
    let mut text = String::new();
    if let Err(error) = text::encode(&mut text, &registry) {
        tracing::warn!(%error, "failed to write metrics");
    }
    text
}
