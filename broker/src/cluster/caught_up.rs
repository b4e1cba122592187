//! The wait of a broker that has just registered for the metadata that says so, while its logs are opened.

use quorum::MetadataImage;

use super::Lifecycle;
use crate::image_cell::ImageCell;

/// Offset in the heartbeats of a broker that does not act by any metadata yet: the controller leaves it fenced.
const NOTHING_APPLIED: i64 = -1;

impl Lifecycle {
    /// Waits until this broker acts by metadata that holds its registration. Its logs are opened first, which may take longer than a
    /// session: heartbeats keep the session alive meanwhile, so that the broker goes on leading what nobody else has all records of.
    pub(super) async fn catch_up(&self) {
        let (id, epoch) = (self.cluster.node_id, self.cluster.broker_epoch.load());
        tokio::select! {
            () = wait_for_registration(&self.cluster.image, id, epoch) => {}
            () = self.beat_fenced() => {}
        }
    }

    /// Sends heartbeats that leave this broker fenced. They do not ask for that by `WantFence`, as Kafka's do: one that the controller
    /// handles late would fence a broker that is up by then, and move every partition that it leads.
    async fn beat_fenced(&self) {
        loop {
            tokio::time::sleep(self.heartbeat_interval).await;
            // Where the registration is not known any more, the first heartbeat after the wait finds out.
            if let Err(error) = self.send_heartbeat(NOTHING_APPLIED, false).await {
                tracing::warn!("heartbeat failed while logs are opened: {error}");
            }
        }
    }
}

/// Waits until this broker acts by an image that holds its registration, or until an image shows that the registration was taken back
/// meanwhile: not every image comes here, so there need not be one that holds it. Its first heartbeat is refused then, and it registers
/// again.
async fn wait_for_registration(images: &ImageCell, broker_id: i32, epoch: i64) {
    let registered =
        |image: &MetadataImage| image.broker(broker_id).is_some_and(|broker| broker.epoch >= epoch);
    // The epoch is the offset behind the registration, or an earlier one.
    let unregistered = |image: &MetadataImage| {
        let is_behind = i64::try_from(image.offset()).is_ok_and(|offset| offset >= epoch);
        is_behind && image.broker(broker_id).is_none()
    };
    tokio::select! {
        () = images.wait_for_opened(registered) => {}
        () = images.wait_for(unregistered) => {}
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use protocol::Uuid;
    use quorum::record::{BrokerRecord, MetadataRecord};
    use std::sync::Arc;

    use super::*;

    fn registration(broker_id: i32, broker_epoch: i64) -> MetadataRecord {
        MetadataRecord::RegisterBroker(BrokerRecord {
            broker_id,
            broker_epoch,
            host: "h".to_owned(),
            port: 1,
            fenced: true,
            incarnation_id: Uuid::from_random(1),
            directory_id: Uuid::from_random(2),
            ..BrokerRecord::default()
        })
    }

    #[test]
    fn a_registration_that_is_taken_back_is_not_waited_for() {
        let images = ImageCell::default();
        let is_over = || wait_for_registration(&images, 1, 2).now_or_never().is_some();
        let before = MetadataImage::default().with(&[registration(0, 1)]).unwrap();
        images.publish(Arc::new(before.clone()), false);
        assert!(!is_over(), "it is still to come");
        let registered = before.with(&[registration(1, 2)]).unwrap();
        images.publish(Arc::new(registered.clone()), false);
        assert!(!is_over(), "the partitions are not open yet");
        images.publish(Arc::new(registered.clone()), true);
        assert!(is_over());
        let gone = registered.with(&[MetadataRecord::UnregisterBroker { broker_id: 1 }]).unwrap();
        images.publish(Arc::new(gone), false);
        assert!(is_over());
    }
}
