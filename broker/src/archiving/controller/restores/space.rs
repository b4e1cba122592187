//! Checks that a restore fits on the brokers that would get its replicas.

use std::collections::BTreeMap;

use futures_util::future::join_all;

use super::{Planned, StartError};
use crate::archiving::Archiver;
use crate::archiving::messages::{self, CallError, Request};

/// `topics` must be in the order of their creation.
pub(super) async fn check(archiver: &Archiver, topics: &[Planned]) -> Result<(), StartError> {
    let cluster = &archiver.cluster;
    let image = cluster.image();
    let mut by_broker = BTreeMap::<i32, Vec<u64>>::new();
    for (position, planned) in topics.iter().enumerate() {
        let placement = planned.topic.placement(&image, position);
        for (brokers, bytes) in placement.into_iter().zip(planned.partition_bytes()) {
            for broker in brokers {
                by_broker.entry(broker).or_default().push(bytes);
            }
        }
    }
    let call = |(broker, replica_bytes)| async move {
        let request = Request::CheckSpace { replica_bytes };
        let timeout = archiver.settings.commit_hold;
        (broker, messages::call::<Option<String>>(cluster, broker, &request, timeout).await)
    };
    let calls: Vec<_> = by_broker.into_iter().map(call).collect();
    for (broker, response) in join_all(calls).await {
        match response {
            Ok(Some(shortage)) => return Err(StartError::NoSpace { broker, shortage }),
            Err(cause @ CallError::Unreachable(_)) => {
                return Err(StartError::UnknownSpace { broker, cause });
            }
            // A fenced broker checks its space as it copies, and an earlier release cannot.
            Ok(None) | Err(_) => {}
        }
    }
    Ok(())
}
