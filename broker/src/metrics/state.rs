//! Metrics computed from broker state at scrape time.

use parking_lot::Mutex;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Registry;
use quorum::MetadataImage;

type ByDirectory = Family<[(&'static str, String); 1], Gauge>;

#[derive(Debug, Default)]
pub(crate) struct StateMetrics {
    has_controller: Gauge,
    leaderless: Gauge,
    size: ByDirectory,
    usable: ByDirectory,
    /// Held while the volumes are read, so that a hung file system occupies only one thread.
    reading: Mutex<()>,
}

impl StateMetrics {
    pub(crate) fn new(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        let version = Info::new([("version", env!("CARGO_PKG_VERSION"))]);
        registry.register("build", "The broker's version", version);
        registry.register(
            "has_controller",
            "1 while this node is in contact with an active controller",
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

    /// Refreshes the metrics. `volumes` yields each directory's total and free bytes if it is
    /// online, and may block on the file system.
    pub(crate) fn read<'a>(
        &self,
        has_controller: bool,
        image: &MetadataImage,
        volumes: impl Iterator<Item = (&'a str, Option<(i64, i64)>)>,
    ) {
        self.has_controller.set(i64::from(has_controller));
        let partitions = image.topics().iter().flat_map(|topic| topic.iter());
        let leaderless =
            partitions.filter(|(_, it)| it.leader < 0 && !image.is_followed(it)).count();
        self.leaderless.set(i64::try_from(leaderless).unwrap_or(i64::MAX));
        let Some(_reading) = self.reading.try_lock() else { return };
        for (name, space) in volumes {
            let labels = [("directory", name.replace(['"', '\\', '\n'], "_"))];
            if let Some((size, usable)) = space {
                self.size.get_or_create(&labels).set(size);
                self.usable.get_or_create(&labels).set(usable);
            } else {
                self.size.remove(&labels);
                self.usable.remove(&labels);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_directory_loses_its_series() {
        let metrics = StateMetrics::default();
        let image = MetadataImage::default();
        let labels = [("directory", "data".to_owned())];
        for space in [Some((100, 4)), None] {
            metrics.read(true, &image, [("data", space)].into_iter());
            assert_eq!(metrics.usable.get(&labels).is_some(), space.is_some());
        }
    }
}
