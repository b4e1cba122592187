//! Metrics that are read off the broker's state when somebody asks.

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Registry;

use crate::api::describe_log_dirs::disk_space;
use crate::context::Broker;

type ByDirectory = Family<[(&'static str, String); 1], Gauge>;

#[derive(Debug, Default)]
pub(crate) struct StateMetrics {
    has_controller: Gauge,
    leaderless: Gauge,
    size: ByDirectory,
    usable: ByDirectory,
}

impl StateMetrics {
    pub(crate) fn new(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        let version = Info::new([("version", env!("CARGO_PKG_VERSION"))]);
        registry.register("build", "The broker's version", version);
        registry.register(
            "has_controller",
            "1 while this node knows of an active controller",
            metrics.has_controller.clone(),
        );
        registry.register(
            "leaderless_partitions",
            "Partitions of the whole cluster that have no leader",
            metrics.leaderless.clone(),
        );
        registry.register(
            "log_dir_size_bytes",
            "Size of the volume of each log directory",
            metrics.size.clone(),
        );
        registry.register(
            "log_dir_usable_bytes",
            "Free space on the volume of each log directory",
            metrics.usable.clone(),
        );
        metrics
    }

    /// Brings them up to date. It asks file systems, so it may block.
    pub(crate) fn read(&self, broker: &Broker) {
        self.has_controller.set(i64::from(broker.quorum.leader().node_id.is_some()));
        let image = broker.image();
        let partitions = image.topics().iter().flat_map(|topic| topic.iter());
        let leaderless = partitions.filter(|(_, partition)| partition.leader < 0).count();
        self.leaderless.set(i64::try_from(leaderless).unwrap_or(i64::MAX));
        let directories = broker.partitions.directories();
        for directory in directories.open().iter().filter(|directory| !directory.has_failed()) {
            let Some((size, usable)) = disk_space(directory.log_dir.path()) else { continue };
            let labels = [("directory", directory.name.replace(['"', '\\', '\n'], "_"))];
            self.size.get_or_create(&labels).set(size);
            self.usable.get_or_create(&labels).set(usable);
        }
    }
}
