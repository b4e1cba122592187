//! Broker liveness, controlled shutdown (BrokerHeartbeat, KIP-631) and offline log directories
//! (KIP-858).

use protocol::{ErrorCode, Uuid};
use thiserror::Error;

use super::{Command, Controller, Decision, Draft, Entropy, fencing};
use crate::features;
use crate::image::BrokerImage;
use crate::record::{BrokerChange, MetadataRecord};

/// A broker heartbeat.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerHeartbeat {
    /// Node id.
    pub broker_id: i32,
    /// The broker epoch.
    pub broker_epoch: i64,
    /// How many metadata records it has applied.
    pub metadata_offset: u64,
    /// Whether to fence the broker, because it is still starting or its disk failed.
    pub want_fence: bool,
    /// Whether the broker requests a controlled shutdown.
    pub want_shut_down: bool,
    /// Unwritable log directories (OfflineLogDirs). Unlike in Kafka, a directory can come back
    /// online when space is freed.
    pub offline_log_dirs: Vec<Uuid>,
    /// The controller's clock in ms.
    pub now_ms: u64,
}

/// The response to a heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeartbeatAnswer {
    /// Whether the broker has applied the metadata up to its registration.
    pub is_caught_up: bool,
    /// Whether the broker is fenced.
    pub is_fenced: bool,
    /// Whether the controlled shutdown is complete.
    pub should_shut_down: bool,
}

/// The reason for rejecting a heartbeat.
#[derive(Debug, Error, Clone, Copy, PartialEq, Eq)]
pub enum HeartbeatError {
    /// The broker must register first.
    #[error("broker {0} is not registered")]
    NotRegistered(i32),
    /// A later registration exists.
    #[error("broker {0} has registered again since epoch {1}")]
    StaleEpoch(i32, i64),
    /// The registration does not list all enabled features, so the broker must re-register.
    #[error("broker {0} registered before features that it may not support were enabled")]
    OldFeatures(i32),
}

impl HeartbeatError {
    /// Returns the Kafka error code.
    pub fn code(&self) -> ErrorCode {
        match self {
            HeartbeatError::NotRegistered(_) => ErrorCode::BROKER_ID_NOT_REGISTERED,
            // This code makes brokers of every version re-register.
            HeartbeatError::StaleEpoch(..) | HeartbeatError::OldFeatures(_) => {
                ErrorCode::STALE_BROKER_EPOCH
            }
        }
    }
}

impl Command for BrokerHeartbeat {
    type Answer = Result<HeartbeatAnswer, HeartbeatError>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let id = self.broker_id;
        let Some(broker) = controller.image.broker(id).cloned() else {
            return Decision::rejection(Err(HeartbeatError::NotRegistered(id)));
        };
        if broker.epoch != self.broker_epoch {
            return Decision::rejection(Err(HeartbeatError::StaleEpoch(id, self.broker_epoch)));
        }
        controller.sessions.touch(id, self.now_ms);
        let is_caught_up =
            i64::try_from(self.metadata_offset).is_ok_and(|offset| offset >= broker.epoch);
        let mut draft = Draft::of(controller);
        let mut is_fenced = broker.fenced;
        let is_offline = self.offline_log_dirs.contains(&broker.directory_id);
        if is_offline != broker.log_dir_offline {
            let change = BrokerChange { log_dir_offline: Some(is_offline), ..no_change(&broker) };
            draft.add(vec![MetadataRecord::BrokerChange(change)]);
            if is_offline {
                fencing::log_dir_offline(controller, &mut draft, id);
            } else if !broker.fenced {
                fencing::handle_unfenced(controller, &mut draft, id);
            }
        }
        if self.want_shut_down && !broker.in_controlled_shutdown {
            draft.change(id, broker.epoch, None, Some(true));
            fencing::handle_shutdown(controller, &mut draft, id);
        } else if self.want_fence && !broker.fenced {
            draft.change(id, broker.epoch, Some(true), None);
            fencing::fenced(controller, &mut draft, id);
            is_fenced = true;
        } else if broker.fenced && is_caught_up && !self.want_fence && !self.want_shut_down {
            // Feature levels can be raised while a broker is offline.
            if features::is_any_unknown(controller.image.features(), &broker.features) {
                return Decision::rejection(Err(HeartbeatError::OldFeatures(id)));
            }
            draft.change(id, broker.epoch, Some(false), None);
            fencing::handle_unfenced(controller, &mut draft, id);
            is_fenced = false;
        }
        // The metadata up to this point shows the broker that all movable leaderships have moved.
        let is_drained = draft.records.is_empty();
        let should_shut_down = self.want_shut_down && (is_drained || is_fenced);
        draft.decision(false, Ok(HeartbeatAnswer { is_caught_up, is_fenced, should_shut_down }))
    }
}

impl Draft {
    pub(super) fn change(
        &mut self,
        id: i32,
        epoch: i64,
        fenced: Option<bool>,
        in_controlled_shutdown: Option<bool>,
    ) {
        self.add(vec![MetadataRecord::BrokerChange(BrokerChange {
            broker_id: id,
            broker_epoch: epoch,
            fenced,
            in_controlled_shutdown,
            log_dir_offline: None,
        })]);
    }
}

fn no_change(broker: &BrokerImage) -> BrokerChange {
    BrokerChange {
        broker_id: broker.id,
        broker_epoch: broker.epoch,
        fenced: None,
        in_controlled_shutdown: None,
        log_dir_offline: None,
    }
}
