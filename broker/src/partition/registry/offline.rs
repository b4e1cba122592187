//! What becomes of replicas whose log directory has failed.

use std::sync::Arc;

use super::Partitions;
use super::view::{HostedTopic, PartitionsView, Slot};
use crate::partition::Partition;

impl Partitions {
    /// Takes the replicas offline whose log directory has failed since, so that others take over ([`crate::partition::withdrawals`]).
    /// Where it is the first one the process ends, and does it for all.
    pub(in crate::partition) fn close_failed(&self) {
        self.metrics.offline_log_dirs.set(self.directories.offline() as i64);
        let _applying = self.applied.lock();
        let view = self.view();
        let mut next = PartitionsView::clone(&view);
        let mut count = 0;
        for topic in view.topics() {
            let fails = |slot: &Slot| matches!(slot, Slot::Online(of) if self.has_lost_home(of));
            if !topic.slots.iter().any(fails) {
                continue;
            }
            let slots = topic.slots.iter().map(|slot| match slot {
                Slot::Online(partition) if self.has_lost_home(partition) => {
                    partition.take_offline();
                    count += 1;
                    Slot::Offline
                }
                other => other.clone(),
            });
            let slots = slots.collect();
            next.insert(Arc::new(HostedTopic { name: topic.name.clone(), id: topic.id, slots }));
        }
        if count > 0 {
            tracing::error!(
                replicas = count,
                "replicas are offline: their log directory has failed"
            );
            self.publish(next);
        }
    }

    fn has_lost_home(&self, partition: &Partition) -> bool {
        let home = partition.home();
        home.has_failed() && !Arc::ptr_eq(&home, self.directories.first())
    }
}
