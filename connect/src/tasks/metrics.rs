//! The metrics of the tasks that run on this worker.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::{Registry, Unit};

use super::progress::Progress;
use crate::settings::WorkerSettings;
use connect_group::TaskId;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ConnectorLabel {
    connector: String,
}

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
        "Part of tasks.buffer.memory that the tasks hold",
        Unit::Bytes,
        held,
    );
    register_gauges(registry, tasks);
}

/// Tasks that name the same gauge share its family.
fn register_gauges(registry: &mut Registry, tasks: &HashMap<TaskId, Arc<Progress>>) {
    type Gauges = Family<Vec<(&'static str, String)>, Gauge<f64, AtomicU64>>;
    let mut families: BTreeMap<&str, (&str, Gauges)> = BTreeMap::new();
    for (id, progress) in tasks {
        for gauge in progress.gauges() {
            let mut labels =
                vec![("connector", id.connector.clone()), ("task", id.task.to_string())];
            labels.extend(gauge.labels);
            let (_, family) =
                families.entry(gauge.name).or_insert_with(|| (gauge.help, Gauges::default()));
            family.get_or_create(&labels).set(gauge.value);
        }
    }
    for (name, (help, family)) in families {
        registry.register(name, help.trim_end_matches('.'), family);
    }
}
