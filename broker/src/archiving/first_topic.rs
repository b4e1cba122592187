//! Decides whether a cluster without topics may create its first one, after which it can no longer be
//! recovered.

use std::time::Duration;

use archive_api::{LocationCheck, SettingNames};
use protocol::ErrorCode;
use tokio::time::{Instant, sleep};

use super::Archiver;
use super::admin::{awaits_recovery, is_primary};
use super::controller::location::known_occupant;
use crate::cluster::SubmitError;

/// The longest wait for the controller's first look at the archive. An unavailable store must not
/// make the cluster unusable.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl Archiver {
    /// Returns the reason that no topic may be created, if any.
    pub(crate) async fn creation_error(&self) -> Option<(ErrorCode, String)> {
        let image = self.cluster.image();
        if awaits_recovery(&self.cluster.configs, &image) {
            let message = "the cluster is about to be restored from archive.recovery.url";
            return Some((ErrorCode::BROKER_NOT_AVAILABLE, message.to_owned()));
        }
        if !is_primary(&self.cluster.configs, &image) {
            return Some((ErrorCode::POLICY_VIOLATION, SubmitError::NotPrimary.to_string()));
        }
        if !image.topics().is_empty() {
            return None;
        }
        let deadline = Instant::now() + CHECK_TIMEOUT;
        while !self.status.lock().is_known && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
        }
        let status = self.status();
        let occupant = match status.location_check {
            LocationCheck::Occupied(occupant) => occupant,
            LocationCheck::Passed if status.is_known => return None,
            LocationCheck::Passed | LocationCheck::Pending => {
                known_occupant(&image, self.stores.own.as_ref()?)?
            }
        };
        Some((ErrorCode::POLICY_VIOLATION, occupant.advice(SettingNames::BROKER)))
    }
}
