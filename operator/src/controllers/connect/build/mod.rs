//! Step three: builds all child objects, without I/O.

mod service;
mod set;

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;

use super::validate::Wanted;
use crate::names::connect as names;
use crate::names::connect::VOLUME;
use crate::reconciler::children::{Children, Shared};
use crate::workload::{
    properties, {self},
};

/// Key of the ConfigMap, and name of the file.
const FILE: &str = "connect.properties";

pub(crate) fn build(wanted: &Wanted) -> Children {
    let labels = names::labels(&wanted.name);
    let owner = || wanted.owner.clone();
    let text = properties::text(&wanted.config);
    let common = names::common(&wanted.name);
    let claim = |ordinal| {
        workload::claim_of(labels, VOLUME, &common, ordinal, &wanted.namespace, &wanted.storage)
    };
    Children {
        claims: (0..wanted.replicas).map(claim).collect(),
        set: set::stateful_set(wanted, &properties::trimmed(&wanted.config)),
        shared: Shared {
            account: wanted.pod.service_account(labels.meta(
                common.clone(),
                &wanted.namespace,
                owner(),
            )),
            config: Some(ConfigMap {
                metadata: labels.meta(names::config_map(&wanted.name), &wanted.namespace, owner()),
                data: Some(BTreeMap::from([(FILE.to_owned(), text)])),
                ..Default::default()
            }),
            services: vec![service::headless(wanted), service::rest(wanted)],
            budget: workload::budget(labels, common.clone(), &wanted.namespace, owner()),
        },
    }
}

#[cfg(test)]
mod tests;
