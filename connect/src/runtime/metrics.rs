//! The metrics of the tasks that run on this worker.

use std::collections::HashMap;
use std::sync::Arc;

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::{Registry, Unit};

use super::progress::Progress;
use crate::config::WorkerSettings;
use connect_group::TaskId;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ConnectorLabel {
    connector: String,
}

/// Adds their values of this moment.
pub(crate) fn register(
    registry: &mut Registry,
    settings: &WorkerSettings,
    tasks: &HashMap<TaskId, Arc<Progress>>,
) {
    let stalled = Family::<ConnectorLabel, Gauge>::default();
    for (id, progress) in tasks {
        let label = ConnectorLabel { connector: id.connector.clone() };
        stalled.get_or_create(&label).inc_by(progress.is_stalled().into());
    }
    registry.register(
        "stalled_tasks",
        "Tasks of each connector that have work and make no progress",
        stalled,
    );
    let held = ConstGauge::new(i64::try_from(settings.tasks.budget.held()).unwrap_or(i64::MAX));
    registry.register_with_unit(
        "task_buffer",
        "What the tasks hold of tasks.buffer.memory",
        Unit::Bytes,
        held,
    );
}
