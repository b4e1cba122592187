//! The broker lifecycle: registration, catch-up, unfencing, heartbeats and controlled shutdown.
//!
//! ```text
//! start ──► registering ──► catching up ──► active ──► stopping ──► may stop
//!                ▲                             │
//!                └──── registration unknown ───┘
//! ```

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use protocol::messages::broker_registration_request::{Feature, Listener};
use protocol::messages::{
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest,
};
use protocol::{ErrorCode, Str, Uuid};
use quorum::MetadataImage;
use quorum::controller::Entropy;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::metadata::LatestImage;
use super::{Cluster, to_controller};
use crate::entropy::SystemEntropy;
use crate::image_cell::ImageCell;
use crate::listener::Listeners;
use crate::partition::Partitions;

/// How long one registration or heartbeat may take, a change of controller included.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Delay before retrying a rejected registration. A duplicate's session may expire.
const REGISTER_BACKOFF: Duration = Duration::from_millis(500);
/// Heartbeat interval while waiting for a state change.
const FAST_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(20);
/// Shutdown timeout if no controller responds. Leadership cannot move without a quorum.
const UNREACHABLE_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
/// Shutdown timeout for moving leaderships.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) struct Registration {
    pub(crate) directory_id: Uuid,
    pub(crate) cluster_id: Str,
    pub(crate) rack: Option<Str>,
    /// The epoch stored in the data directory, or -1.
    pub(crate) previous_broker_epoch: i64,
}

#[derive(Debug)]
pub(crate) struct Lifecycle {
    registration: Registration,
    latest_image: Arc<LatestImage>,
    pub(super) heartbeat_interval: Duration,
    pub(super) cluster: Arc<Cluster>,
    listeners: Arc<Listeners>,
    partitions: Arc<Partitions>,
    /// Set once the broker is first unfenced and serves clients.
    serving: AtomicBool,
    state: watch::Sender<State>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Starting,
    Serving,
    MayStop,
}

/// Heartbeat offset for "no metadata applied", which keeps the broker fenced.
const NOTHING_APPLIED: i64 = -1;

impl Lifecycle {
    pub(crate) fn new(
        registration: Registration,
        latest_image: Arc<LatestImage>,
        cluster: Arc<Cluster>,
        listeners: Arc<Listeners>,
        partitions: Arc<Partitions>,
        heartbeat_interval: Duration,
    ) -> Self {
        let state = watch::Sender::new(State::Starting);
        let serving = AtomicBool::new(false);
        Self {
            registration,
            latest_image,
            heartbeat_interval,
            cluster,
            listeners,
            partitions,
            serving,
            state,
        }
    }

    /// Starts serving immediately on a dedicated controller, which never registers.
    pub(crate) fn start_as_controller(&self) {
        self.serving.store(true, Ordering::Release);
        self.state.send_replace(State::MayStop);
    }

    /// Whether clients are served. They wait before that.
    pub(crate) fn is_serving(&self) -> bool {
        self.serving.load(Ordering::Acquire)
    }

    /// Waits until clients are served.
    pub(crate) async fn serving(&self) {
        let mut state = self.state.subscribe();
        // Cannot fail, because `self` owns the sender.
        state.wait_for(|state| *state != State::Starting).await.ok();
    }

    /// Runs until `stop`, then performs a controlled shutdown. `shutdown` skips that.
    pub(crate) async fn run(self: Arc<Self>, stop: CancellationToken, shutdown: CancellationToken) {
        let running = self.run_until_stopped(&stop);
        if shutdown.run_until_cancelled(running).await.is_some() {
            self.state.send_replace(State::MayStop);
        }
    }

    async fn run_until_stopped(&self, stop: &CancellationToken) {
        let registered = async {
            loop {
                let incarnation_id = SystemEntropy.uuid();
                self.register(incarnation_id).await;
                self.catch_up().await;
                tokio::select! {
                    () = self.heartbeat_loop() => {}
                    () = self.add_endpoints(incarnation_id) => {}
                }
                tracing::warn!(
                    "the controller no longer has this broker's registration; registering again"
                );
            }
        };
        tokio::select! {
            () = registered => {}
            () = stop.cancelled() => {}
        }
        self.controlled_shutdown().await;
    }

    /// Waits until the controlled shutdown completes or fails.
    pub(crate) async fn wait_for_controlled_shutdown(&self) {
        let mut state = self.state.subscribe();
        state.wait_for(|state| *state == State::MayStop).await.ok();
    }

    /// Registers, retrying indefinitely.
    async fn register(&self, incarnation_id: Uuid) {
        loop {
            let request = self.request(incarnation_id);
            match to_controller::call(&self.cluster, &request, REQUEST_TIMEOUT).await {
                Ok(response) if response.error_code == ErrorCode::NONE.0 => {
                    let epoch = response.broker_epoch;
                    self.cluster.broker_epoch.set(epoch);
                    self.latest_image.registered(epoch);
                    let rack = self.registration.rack.as_deref();
                    tracing::info!(broker_epoch = epoch, rack, "registered with the controller");
                    return;
                }
                Ok(response)
                    if response.error_code == ErrorCode::DUPLICATE_BROKER_REGISTRATION.0 =>
                {
                    tracing::warn!(
                        "this node id is already registered; retrying until that session expires. \
                         If another broker uses the id, change --node-id"
                    );
                }
                Ok(_) if self.lacks_archive() => tracing::warn!(
                    "this broker cannot register, because the cluster has tiered topics or a \
                     running restore: set archive.url"
                ),
                Ok(response) => {
                    let reason = ErrorCode(response.error_code).message();
                    tracing::warn!("the controller rejected this broker's registration: {reason}");
                }
                Err(error) => tracing::warn!("this broker is not registered yet: {error}"),
            }
            tokio::time::sleep(REGISTER_BACKOFF).await;
        }
    }

    fn lacks_archive(&self) -> bool {
        let level = self.cluster.image().feature_level(quorum::features::ARCHIVE);
        level > 0 && !self.cluster.configs.has_archive()
    }

    /// A controller of the first release keeps only the first endpoint. The same registration is
    /// sent again until a newer one has added the others. Never returns.
    async fn add_endpoints(&self, incarnation_id: Uuid) {
        while self.listeners.iter().count() > 1 {
            let image = self.cluster.image();
            let registered = image.broker(self.cluster.node_id);
            match registered.filter(|registered| registered.incarnation_id == incarnation_id) {
                Some(registered) if !image.endpoints().of(registered).is_empty() => break,
                Some(_) => {
                    let request = self.request(incarnation_id);
                    // The image shows whether it has worked.
                    to_controller::call(&self.cluster, &request, REQUEST_TIMEOUT).await.ok();
                }
                None => {}
            }
            drop(image);
            tokio::time::sleep(self.heartbeat_interval).await;
        }
        std::future::pending::<()>().await;
    }

    fn request(&self, incarnation_id: Uuid) -> BrokerRegistrationRequest {
        let current_epoch = self.cluster.broker_epoch.load();
        let features = quorum::features::SUPPORTED.iter().map(|feature| Feature {
            name: Str::from(feature.name),
            min_supported_version: feature.min,
            max_supported_version: feature.max,
        });
        let archive = self.cluster.configs.has_archive().then(|| Feature {
            name: Str::from(quorum::features::ARCHIVE),
            min_supported_version: 1,
            max_supported_version: quorum::features::STANDBY_LEVEL,
        });
        let log_reports =
            Feature { name: Str::from(quorum::features::LOG_REPORTS), ..Feature::default() };
        let features = features.chain(archive).chain([log_reports]);
        // The inter-broker listener comes first: it is the address in the registration.
        let listeners = self.listeners.iter().map(|listener| Listener {
            name: listener.name.clone(),
            host: listener.advertised.0.clone(),
            port: listener.advertised.1,
            security_protocol: listener.protocol as i16,
        });
        BrokerRegistrationRequest {
            broker_id: self.cluster.node_id,
            cluster_id: self.registration.cluster_id.clone(),
            incarnation_id,
            listeners: listeners.collect(),
            features: features.collect(),
            rack: self.registration.rack.clone(),
            log_dirs: vec![self.registration.directory_id],
            // No data is lost within one incarnation.
            previous_broker_epoch: if current_epoch >= 0 {
                current_epoch
            } else {
                self.registration.previous_broker_epoch
            },
            ..Default::default()
        }
    }

    /// Sends heartbeats until the registration becomes invalid.
    async fn heartbeat_loop(&self) {
        let mut dir_changes = self.partitions.directories().changes();
        loop {
            dir_changes.mark_unchanged();
            let sent_at = Instant::now();
            let mut interval = self.heartbeat_interval;
            match self.heartbeat(false).await {
                Ok(response) if response.error_code == ErrorCode::NONE.0 => {
                    if response.is_fenced {
                        interval = FAST_HEARTBEAT_INTERVAL;
                    } else if !self.serving.load(Ordering::Acquire) {
                        self.start_serving().await;
                    }
                }
                Ok(response) if is_registration_invalid(response.error_code) => return,
                Ok(response) => {
                    tracing::warn!(
                        "heartbeat rejected: {}",
                        ErrorCode(response.error_code).message()
                    );
                }
                Err(error) => tracing::warn!("heartbeat failed: {error}"),
            }
            tokio::select! {
                () = tokio::time::sleep_until(sent_at + interval) => {}
                // Report an unwritable disk immediately, since it blocks requests that wait for
                // this replica.
                Ok(()) = dir_changes.changed() => {}
            }
        }
    }

    /// Starts serving once the local image shows the broker unfenced, so clients see its new
    /// leaderships.
    async fn start_serving(&self) {
        let id = self.cluster.node_id;
        let is_unfenced =
            |image: &MetadataImage| image.broker(id).is_some_and(|broker| !broker.fenced);
        if timeout(REQUEST_TIMEOUT, self.cluster.image.wait_for_applied(is_unfenced)).await.is_err()
        {
            return;
        }
        self.serving.store(true, Ordering::Release);
        self.state.send_replace(State::Serving);
    }

    async fn heartbeat(
        &self,
        want_shut_down: bool,
    ) -> Result<BrokerHeartbeatResponse, to_controller::NoController> {
        let applied = i64::try_from(self.cluster.image().offset()).unwrap_or(i64::MAX);
        self.send_heartbeat(applied, want_shut_down).await
    }

    /// Sends a heartbeat. `applied` is the applied metadata offset.
    pub(super) async fn send_heartbeat(
        &self,
        applied: i64,
        want_shut_down: bool,
    ) -> Result<BrokerHeartbeatResponse, to_controller::NoController> {
        let is_offline = self.partitions.directories().are_offline();
        let offline = is_offline.then_some(self.registration.directory_id);
        let request = BrokerHeartbeatRequest {
            broker_id: self.cluster.node_id,
            broker_epoch: self.cluster.broker_epoch.load(),
            current_metadata_offset: applied,
            want_fence: false,
            want_shut_down,
            offline_log_dirs: offline.into_iter().collect(),
            ..Default::default()
        };
        to_controller::call(&self.cluster, &request, REQUEST_TIMEOUT.min(self.heartbeat_interval))
            .await
    }

    /// Asks the controller to move this broker's leaderships.
    async fn controlled_shutdown(&self) {
        if self.cluster.broker_epoch.load() < 0 {
            return;
        }
        let started = Instant::now();
        let mut last_response = started;
        while started.elapsed() < SHUTDOWN_TIMEOUT
            && last_response.elapsed() < UNREACHABLE_SHUTDOWN_TIMEOUT
        {
            match self.heartbeat(true).await {
                Ok(response) if response.error_code != ErrorCode::NONE.0 => {
                    // The broker was replaced or unregistered, so it has no leaderships left.
                    if is_registration_invalid(response.error_code) {
                        return;
                    }
                }
                Ok(response) if response.should_shut_down => return,
                Ok(_) => last_response = Instant::now(),
                Err(error) => tracing::debug!("leaderships cannot be moved yet: {error}"),
            }
            tokio::time::sleep(FAST_HEARTBEAT_INTERVAL).await;
        }
        tracing::warn!("controlled shutdown did not complete; stopping without moving leadership");
    }

    /// Waits until this broker has applied its registration. Loading logs may outlast a session, so
    /// heartbeats continue and the broker keeps the partitions that only it can lead.
    pub(super) async fn catch_up(&self) {
        let id = self.cluster.node_id;
        let epoch = self.cluster.broker_epoch.load();
        tokio::select! {
            () = wait_for_registration(&self.cluster.image, id, epoch) => {}
            () = self.heartbeat_while_fenced() => {}
        }
    }

    /// Sends heartbeats that keep the broker fenced. Unlike Kafka, avoids `WantFence`, since a
    /// delayed one would fence an active broker and move all its leaderships.
    async fn heartbeat_while_fenced(&self) {
        loop {
            tokio::time::sleep(self.heartbeat_interval).await;
            // The first regular heartbeat detects a lost registration.
            if let Err(error) = self.send_heartbeat(NOTHING_APPLIED, false).await {
                tracing::warn!("heartbeat failed while logs are opened: {error}");
            }
        }
    }
}

fn is_registration_invalid(error_code: i16) -> bool {
    let code = ErrorCode(error_code);
    code == ErrorCode::STALE_BROKER_EPOCH || code == ErrorCode::BROKER_ID_NOT_REGISTERED
}

/// Waits for an image that has the registration or shows it removed, since images can be skipped.
/// If removed, the first heartbeat is rejected and the broker re-registers.
async fn wait_for_registration(images: &ImageCell, broker_id: i32, epoch: i64) {
    let is_registered =
        |image: &MetadataImage| image.broker(broker_id).is_some_and(|broker| broker.epoch >= epoch);
    // The epoch is at most the offset after the registration record.
    let is_unregistered = |image: &MetadataImage| {
        let is_past_registration =
            i64::try_from(image.offset()).is_ok_and(|offset| offset >= epoch);
        is_past_registration && image.broker(broker_id).is_none()
    };
    tokio::select! {
        () = images.wait_for_applied(is_registered) => {}
        () = images.wait_for(is_unregistered) => {}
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
    fn does_not_wait_for_removed_registration() {
        let images = ImageCell::default();
        let is_done = || wait_for_registration(&images, 1, 2).now_or_never().is_some();
        let before = MetadataImage::default().with(&[registration(0, 1)]).unwrap();
        images.publish(Arc::new(before.clone()), false);
        assert!(!is_done(), "it is still to come");
        let registered = before.with(&[registration(1, 2)]).unwrap();
        images.publish(Arc::new(registered.clone()), false);
        assert!(!is_done(), "the partitions are not open yet");
        images.publish(Arc::new(registered.clone()), true);
        assert!(is_done());
        let unregistered =
            registered.with(&[MetadataRecord::UnregisterBroker { broker_id: 1 }]).unwrap();
        images.publish(Arc::new(unregistered), false);
        assert!(is_done());
    }
}
