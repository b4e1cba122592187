//! The Services of a worker group.

use k8s_openapi::api::core::v1::Service;

use super::super::validate::Desired;
use crate::names::connect as names;
use crate::workload::{self, REST_PORT};

/// Gives each worker a DNS name for request forwarding.
pub(super) fn headless(desired: &Desired) -> Service {
    workload::headless(
        meta(desired, names::headless(&desired.name)),
        selector(desired),
        &[("rest", REST_PORT)],
    )
}

/// The REST API: any ready worker.
pub(super) fn rest(desired: &Desired) -> Service {
    workload::service(
        meta(desired, names::common(&desired.name)),
        selector(desired),
        &[("rest", REST_PORT)],
    )
}

fn meta(
    desired: &Desired,
    name: String,
) -> k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta {
    names::labels(&desired.name).meta(name, &desired.namespace, desired.owner.clone())
}

fn selector(desired: &Desired) -> crate::kubernetes::labels::Map {
    names::labels(&desired.name).selector()
}
