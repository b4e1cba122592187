//! The producers for what a worker may write only under its lease.

use std::sync::Arc;

use client::Client;
use tokio::sync::watch;

use super::{Leader, Lease, Role};
use crate::kafka::topic_log::{LeasedProducer, Permission, Permit};
use crate::runtime::overrides::patient_producer;

/// Writes source offsets.
pub(crate) fn owners_producer(client: &Client, roles: watch::Receiver<Role>) -> LeasedProducer {
    LeasedProducer::new(client, patient_producer(), move || -> Permit {
        let lease = roles.borrow().lease.clone();
        Arc::new(move || permission(&lease))
    })
}

/// Writes the config topic, until another worker leads. A rebalance alone does not interrupt it.
pub(crate) fn leaders_producer(client: &Client, roles: watch::Receiver<Role>) -> LeasedProducer {
    LeasedProducer::new(client, patient_producer(), move || -> Permit {
        let (lease, roles) = (roles.borrow().lease.clone(), roles.clone());
        Arc::new(move || {
            let is_deposed = matches!(roles.borrow().leader, Leader::At(_));
            if is_deposed { Permission::Revoked } else { permission(&lease) }
        })
    })
}

fn permission(lease: &Lease) -> Permission {
    if lease.holds() {
        Permission::Granted
    } else if lease.is_revoked() {
        Permission::Revoked
    } else {
        Permission::Suspended
    }
}
