//! Broker reports of partition sizes, free disk space and traffic.

use std::collections::{BTreeMap, HashMap};

use protocol::Uuid;

use super::traffic::{Rate, Traffic};
use crate::image::MetadataImage;

/// Partition sizes in bytes, by topic id and index. Missing partitions count as empty.
pub type Sizes = HashMap<(Uuid, i32), u64>;

/// Cap on the 10% of a disk that plans leave free. Partitions grow, and a broker with a full disk
/// stops serving.
const MAX_HEADROOM: u64 = 10 * 1024 * 1024 * 1024;

/// One broker's report.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Report {
    /// Its node id.
    pub broker: i32,
    /// Bytes of the replicas that it holds.
    pub sizes: Vec<((Uuid, i32), u64)>,
    /// Total and free bytes of the volume (KIP-827), if known.
    pub disk: Option<(u64, u64)>,
    /// Measured traffic of the partitions it leads. `None` if it did not respond.
    pub traffic: Option<Vec<((Uuid, i32), Rate)>>,
}

/// A broker's disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Disk {
    /// Bytes of the volume.
    pub total: u64,
    /// Bytes that are free.
    pub usable: u64,
    /// Bytes still to be copied to the disk.
    pub coming: u64,
}

impl Disk {
    /// Returns the bytes that a plan leaves free.
    pub fn headroom(&self) -> u64 {
        (self.total / 10).min(MAX_HEADROOM)
    }

    /// Returns the bytes that may be moved here, or `None` if less than the headroom is free.
    pub fn room(&self) -> Option<u64> {
        self.usable.saturating_sub(self.coming).checked_sub(self.headroom())
    }
}

/// The combined reports of all brokers.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Survey {
    /// The size of each partition's largest replica.
    pub sizes: Sizes,
    /// Disks by broker. A missing broker might be full, so it gets no replicas.
    pub disks: BTreeMap<i32, Disk>,
    /// Produce and consume rates.
    pub traffic: Traffic,
}

impl Survey {
    /// Combines broker reports.
    pub fn of(image: &MetadataImage, reports: &[Report]) -> Self {
        let mut sizes = Sizes::new();
        for (partition, bytes) in reports.iter().flat_map(|report| &report.sizes) {
            let size = sizes.entry(*partition).or_default();
            *size = (*size).max(*bytes);
        }
        let disks = reports.iter().filter_map(|report| {
            let (total, usable) = report.disk?;
            let coming = coming(image, &sizes, report);
            Some((report.broker, Disk { total, usable, coming }))
        });
        let disks = disks.collect();
        Self { disks, traffic: Traffic::of(image, reports), sizes }
    }
}

/// Returns the bytes that a broker has yet to copy for its new replicas.
fn coming(image: &MetadataImage, sizes: &Sizes, report: &Report) -> u64 {
    let local_sizes: HashMap<_, _> = report.sizes.iter().copied().collect();
    let mut coming = 0_u64;
    for topic in image.topics().iter() {
        for (index, _) in topic.iter().filter(|(_, p)| p.adding_replicas.contains(&report.broker)) {
            let key = (topic.id, index);
            let total = sizes.get(&key).copied().unwrap_or(0);
            let copied = local_sizes.get(&key).copied().unwrap_or(0);
            coming = coming.saturating_add(total.saturating_sub(copied));
        }
    }
    coming
}

#[cfg(test)]
mod tests {
    use super::super::testing::cluster;
    use super::*;
    use crate::record::{MetadataRecord, PartitionChange};

    #[test]
    fn uses_largest_replica_and_reserves_incoming_bytes() {
        let image = cluster(&[(1, None), (2, None), (3, None)], 1, 2);
        let id = image.topic("t").unwrap().id;
        let adding = PartitionChange {
            replicas: Some(vec![1, 2, 3]),
            adding_replicas: Some(vec![3]),
            ..PartitionChange::of(id, 0)
        };
        let image = image.with(&[MetadataRecord::PartitionChange(adding)]).unwrap();
        let report = |broker, bytes| Report {
            broker,
            sizes: vec![((id, 0), bytes)],
            disk: Some((1_000, 500)),
            traffic: Some(Vec::new()),
        };
        let survey = Survey::of(&image, &[report(1, 90), report(2, 100), report(3, 40)]);
        assert_eq!(survey.sizes[&(id, 0)], 100);
        assert_eq!(survey.disks[&3], Disk { total: 1_000, usable: 500, coming: 60 });
        assert_eq!((survey.disks[&3].room(), survey.disks[&1].room()), (Some(340), Some(400)));
        let silent = Survey::of(&image, &[Report { disk: None, ..report(1, 90) }]);
        assert!(silent.disks.is_empty());
    }

    #[test]
    fn headroom_is_ten_percent_up_to_a_cap() {
        let disk = |total, usable| Disk { total, usable, coming: 0 };
        assert_eq!(disk(1_000, 100).room(), Some(0));
        assert_eq!(disk(1_000, 99).room(), None);
        assert_eq!(disk(1 << 40, 1 << 39).headroom(), MAX_HEADROOM);
    }
}
