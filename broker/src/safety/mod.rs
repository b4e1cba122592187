//! What an operator asks before it touches brokers, and what it has done with them: on the admin port, as JSON.
//!
//! | path | what |
//! |---|---|
//! | `GET /safety/restart?brokers=1,2` | may these stop together now; if not, which partitions say no |
//! | `GET /safety/replicas?brokers=1` | what is still on them, how much of it is not in sync, what is in sync nowhere else, and what has no leader until an unclean election |
//! | `GET /safety/quorum` | how far each controller is |
//! | `POST /safety/drain?brokers=1` | moves their leaderships away |
//! | `POST /safety/evacuate?brokers=1` | plans the next moves off them |
//! | `GET /safety/spread` | which moves would even the brokers out, and how many bytes they copy |
//! | `POST /safety/spread` | plans the next of those moves; 409 if there is none while an active broker does not answer |
//! | `GET /safety/bandwidth` | what limits the bytes a second that moves take of a broker |
//! | `POST /safety/bandwidth?bytesPerSecond=N` | limits them; without a number, as if no limit had been set |
//! | `GET /safety/features` | the levels of features that the cluster has agreed on, and the highest that this version supports |
//! | `POST /safety/features` | raises them to these |
//! | `POST /safety/resize?topic=t&replicas=3` | plans the next moves towards that many replicas of each partition |
//! | `POST /safety/stop-moves?brokers=1` | stops moves off them |
//! | `POST /safety/unregister?broker=1` | takes a broker without replicas out of the cluster |
//!
//! Only the active controller answers, and only after a majority of the voters has fetched from it since the question came:
//! an answer from before another election would be worth nothing. Any other node says 503 and who it thinks is active.
//! Whoever gets no answer must take it for a no. With each answer come the cluster's id (`vltava-cluster-id`) and where this node's
//! metadata log ends (`vltava-metadata-offset`): an answer from a node that knows less than whoever asks is none.
//!
//! | file | what |
//! |---|---|
//! | [`http`] | paths, queries, status codes |
//! | [`access`] | who may ask and act |
//! | [`answers`] | the JSON |
//! | [`questions`], [`actions`] | what is behind each path |
//! | [`bandwidth`] | the limit of what moves take |
//! | [`features`] | levels of features |
//! | [`minimum`] | on how many copies a topic acknowledges that gets more or fewer |
//! | [`survey`] | bytes of partitions, traffic and room on disks, from the brokers that have them |

use std::sync::{Arc, OnceLock, Weak};

use crate::cluster::Cluster;
use crate::listener::Listeners;
use crate::login::Authenticator;
use crate::partition::Partitions;

mod access;
mod actions;
mod answers;
mod bandwidth;
mod features;
mod http;
mod minimum;
mod questions;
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
