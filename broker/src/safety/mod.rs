//! JSON endpoints on the admin port for the operator's safety checks and maintenance actions.
//!
//! | path | purpose |
//! |---|---|
//! | `GET /safety/restart?brokers=1,2` | whether these brokers may stop together, and the blocking partitions |
//! | `GET /safety/replicas?brokers=1` | their remaining, lagging, sole and unelectable replicas |
//! | `GET /safety/quorum` | each controller's progress |
//! | `POST /safety/drain?brokers=1` | moves their leaderships away |
//! | `POST /safety/evacuate?brokers=1` | plans the next moves off them |
//! | `GET /safety/spread` | the moves that would balance the brokers, and their size |
//! | `POST /safety/spread` | plans the next of those moves; 409 if there is none while an active broker does not answer |
//! | `GET /safety/bandwidth` | the per-broker reassignment throttle |
//! | `POST /safety/bandwidth?bytesPerSecond=N` | sets the throttle, or removes it without a value |
//! | `GET /safety/features` | finalized and maximum supported feature levels |
//! | `POST /safety/features` | raises all levels to their maximum |
//! | `POST /safety/resize?topic=t&replicas=3` | plans the next moves towards that many replicas of each partition |
//! | `POST /safety/stop-moves?brokers=1` | stops moves off them |
//! | `POST /safety/unregister?broker=1` | unregisters a broker that has no replicas |
//!
//! Only the active controller responds, after a majority of voters has confirmed its leadership
//! since the request arrived. Other nodes return 503 and the controller they know. Callers must
//! treat no response as unsafe. Each response has `vltava-cluster-id` and `vltava-metadata-offset`
//! headers, and must be discarded if it is older than the caller's knowledge.
//!
//! | file | purpose |
//! |---|---|
//! | [`http`] | paths, queries, status codes |
//! | [`access`] | authorization |
//! | [`responses`] | JSON response types |
//! | [`queries`], [`actions`] | handlers |
//! | [`bandwidth`] | the reassignment throttle |
//! | [`features`] | levels of features |
//! | [`min_isr`] | minimum ISR adjustment on resize |
//! | [`survey`] | partition sizes, traffic and free disk space |

use std::sync::{Arc, OnceLock, Weak};

use crate::authentication::Authenticator;
use crate::cluster::Cluster;
use crate::listener::Listeners;
use crate::partition::Partitions;

mod access;
mod actions;
mod bandwidth;
mod features;
mod http;
mod min_isr;
mod queries;
mod responses;
mod survey;

pub(crate) use access::Access;
pub(crate) use http::router;

/// The services behind the safety endpoints.
#[derive(Debug)]
pub(crate) struct Safety {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) listeners: Arc<Listeners>,
    pub(crate) authenticator: Arc<Authenticator>,
}

/// Refers to [`Safety`] once the node has recovered. The admin port opens before that.
#[derive(Debug, Default)]
pub(crate) struct Slot(pub(crate) OnceLock<Weak<Safety>>);

impl Slot {
    fn get(&self) -> Option<Arc<Safety>> {
        self.0.get()?.upgrade()
    }
}
