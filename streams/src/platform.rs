//! The clock, threads and Kafka clients of the runtime.
//!
//! The feature `simulation` replaces them with deterministic models, so that `sim` runs the same
//! runtime as a release. Code on a worker's threads must therefore import them from here.

#[cfg(not(feature = "simulation"))]
pub(crate) use {
    client::{
        Admin, Client, Consumer, Deliveries, GroupMetadata, Lease, OffsetWithEpoch, Producer,
        TransactionalProducer,
    },
    std::{thread, time::Instant},
    tokio::runtime::Handle,
    tokio::task::{JoinError, JoinHandle, JoinSet},
    tokio::time::{sleep, timeout},
};

#[cfg(feature = "simulation")]
pub(crate) use sim_platform::{clients::*, task::*, thread, time::*};

/// Returns the wall clock, in milliseconds since 1970.
#[cfg(not(feature = "simulation"))]
pub(crate) fn now_ms() -> i64 {
    let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
    i64::try_from(now.as_millis()).unwrap_or(i64::MAX)
}

pub(crate) use planted_bugs::planted;
