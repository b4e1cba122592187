//! Step three: builds all child objects, without I/O.

pub(super) mod java_pod;
mod service;
mod set;

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;

use super::validate::Desired;
use crate::names::connect as names;
use crate::names::connect::VOLUME;
use crate::reconciler::children::{Children, Shared};
use crate::workload::{
    properties, {self},
};

/// Key of the ConfigMap, and name of the file.
const FILE: &str = "connect.properties";

pub(crate) fn build(desired: &Desired) -> Children {
    let labels = names::labels(&desired.name);
    let owner = || desired.owner.clone();
    let text = properties::text(&desired.config);
    let common = names::common(&desired.name);
    let claim = |ordinal| {
        workload::claim_of(labels, VOLUME, &common, ordinal, &desired.namespace, &desired.storage)
    };
    let budget = workload::budget(labels, common.clone(), &desired.namespace, owner());
    Children {
        claims: (0..desired.replicas).map(claim).collect(),
        set: set::stateful_set(desired, &properties::trimmed(&desired.config)),
        shared: Shared {
            account: desired.pod.service_account(labels.meta(
                common.clone(),
                &desired.namespace,
                owner(),
            )),
            config: Some(ConfigMap {
                metadata: labels.meta(desired.config_map.clone(), &desired.namespace, owner()),
                data: Some(BTreeMap::from([(FILE.to_owned(), text)])),
                ..Default::default()
            }),
            services: vec![service::headless(desired), service::rest(desired)],
            budget: desired.pod.budget(budget),
        },
    }
}

#[cfg(test)]
mod tests;
