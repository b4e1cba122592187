//! Step three: builds all child objects, without I/O.

mod external;
mod set;

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;

use super::validate::Desired;
use crate::names::streams_app as names;
use crate::reconciler::children::{Children, Shared};
use crate::workload::{self, ADMIN_PORT};

/// Name of the volume and of its template.
const VOLUME: &str = "state";

/// Volume of one worker, by its pod.
pub(super) fn volume(pod: &str) -> String {
    format!("{VOLUME}-{pod}")
}

pub(crate) fn build(desired: &Desired) -> Children {
    let labels = names::labels(&desired.name);
    let common = names::common(&desired.name);
    let meta = || labels.meta(common.clone(), &desired.namespace, desired.owner.clone());
    let claim = |ordinal| {
        workload::claim_of(labels, VOLUME, &common, ordinal, &desired.namespace, &desired.storage)
    };
    let mut services =
        vec![workload::headless(meta(), labels.selector(), &[("admin", ADMIN_PORT)])];
    if desired.is_queryable {
        let meta =
            labels.meta(names::query(&desired.name), &desired.namespace, desired.owner.clone());
        services.push(workload::service(meta, labels.selector(), &[("query", names::QUERY_PORT)]));
    }
    let budget =
        workload::budget(labels, common.clone(), &desired.namespace, desired.owner.clone());
    Children {
        claims: (0..desired.replicas).map(claim).collect(),
        shared: Shared {
            account: desired.pod.service_account(meta()),
            config: Some(ConfigMap {
                metadata: meta(),
                data: Some(BTreeMap::from([(names::APP_FILE.to_owned(), desired.app.clone())])),
                ..Default::default()
            }),
            services,
            budget: desired.pod.budget(budget),
        },
        set: set::stateful_set(desired),
    }
}

#[cfg(test)]
mod tests;
