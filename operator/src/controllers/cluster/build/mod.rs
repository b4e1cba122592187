//! Step three: builds all child objects, without I/O.

mod broker;
mod shared;
mod storage;

pub(crate) use broker::is_current;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;

use super::validate::{Broker, Wanted};
use crate::reconciler::children::Shared;
use crate::workload::properties;

/// The objects that pods depend on, in apply order.
#[derive(Debug)]
pub(crate) struct Children {
    pub(crate) shared: Shared,
    /// The claims of the desired nodes, except those that must not be recreated yet.
    pub(crate) claims: Vec<PersistentVolumeClaim>,
}

pub(crate) fn build(wanted: &Wanted) -> Children {
    let properties = properties::trimmed(&wanted.config);
    let volumes = wanted.brokers.iter().filter(|b| !wanted.withheld.contains(&b.id));
    Children {
        shared: Shared {
            account: shared::account(wanted),
            config: Some(shared::config_map(wanted, &properties)),
            services: vec![shared::headless(wanted), shared::bootstrap(wanted)],
            budget: shared::budget(wanted),
        },
        claims: volumes.flat_map(|b| storage::claims(wanted, b.id)).collect(),
    }
}

/// Builds a broker's StatefulSet, to be applied on its turn. A departing broker that must start
/// again uses the image of the first desired broker.
pub(crate) fn set(wanted: &Wanted, id: i32) -> Option<StatefulSet> {
    let own = wanted.brokers.iter().find(|b| b.id == id);
    let broker = Broker { id, ..own.or(wanted.brokers.first())?.clone() };
    Some(broker::stateful_set(wanted, &broker))
}

#[cfg(test)]
mod tests;
