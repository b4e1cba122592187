//! Step three: builds all child objects, without I/O.

mod set;

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Service, ServiceAccount};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;

use super::names;
use super::validate::Wanted;
use crate::workload::{self, ADMIN_PORT};

/// Name of the volume and of its template.
const VOLUME: &str = "state";

/// Volume of one worker, by its pod.
pub(super) fn volume(pod: &str) -> String {
    format!("{VOLUME}-{pod}")
}

/// An application's objects, in apply order.
#[derive(Debug)]
pub(crate) struct Children {
    pub(crate) account: ServiceAccount,
    pub(crate) config: ConfigMap,
    pub(crate) service: Service,
    pub(crate) query_service: Option<Service>,
    pub(crate) budget: PodDisruptionBudget,
    pub(crate) claims: Vec<PersistentVolumeClaim>,
    /// Applied last, since pods depend on the other objects.
    pub(crate) set: StatefulSet,
}

pub(crate) fn build(wanted: &Wanted) -> Children {
    let labels = names::labels(&wanted.name);
    let common = names::common(&wanted.name);
    let meta = || labels.meta(common.clone(), &wanted.namespace, wanted.owner.clone());
    let claim = |ordinal| {
        workload::claim_of(labels, VOLUME, &common, ordinal, &wanted.namespace, &wanted.storage)
    };
    Children {
        claims: (0..wanted.replicas).map(claim).collect(),
        account: workload::service_account(meta()),
        config: ConfigMap {
            metadata: meta(),
            data: Some(BTreeMap::from([(names::APP_FILE.to_owned(), wanted.app.clone())])),
            ..Default::default()
        },
        service: workload::headless(meta(), labels.selector(), &[("admin", ADMIN_PORT)]),
        query_service: wanted.is_queryable.then(|| {
            let meta =
                labels.meta(names::query(&wanted.name), &wanted.namespace, wanted.owner.clone());
            workload::service(meta, labels.selector(), &[("query", names::QUERY_PORT)])
        }),
        budget: workload::budget(labels, common.clone(), &wanted.namespace, wanted.owner.clone()),
        set: set::stateful_set(wanted),
    }
}

#[cfg(test)]
mod tests;
