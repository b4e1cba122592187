//! Keys of `spec.config` that change without a restart, as cluster-wide dynamic defaults.
//!
//! Keys present at the last config restart are in the brokers' file, and removing them requires a
//! restart. Later keys exist only as dynamic defaults. The [`Record`] tracks both, and which
//! defaults the operator owns. It is stored with the cluster's identity before the brokers are
//! updated.

mod keys;
mod record;

use std::time::Duration;

use client::ConfigOp;
use crds::Reason;
use k8s_openapi::api::core::v1::ConfigMap;

pub(super) use self::record::Record;
use super::dereference::Live;
use super::validate::Desired;
use crate::clients::kafka::KafkaError;
use crate::kubernetes::{Health, KubeError, api};
use crate::names::cluster as names;
use crate::reconciler::Context;
use crate::workload::{PodState, pod_state};

/// Key of the record in the ConfigMap of the cluster's identity.
const KEY: &str = "runTimeConfigs";
/// Broker timeout. Kept short, since the rest of the reconcile may be needed to repair them.
const TIMEOUT: Duration = Duration::from_secs(3);

pub(super) fn read(live: &Live) -> Option<Record> {
    serde_json::from_str(live.identity.as_ref()?.data.as_ref()?.get(KEY)?).ok()
}

/// Writes the record if it changed, and then returns the updated ConfigMap.
pub(super) async fn write(
    ctx: &Context,
    live: &Live,
    record: &Record,
) -> Result<Option<ConfigMap>, KubeError> {
    let Some(existing) = live.identity.as_ref() else { return Ok(None) };
    if read(live).as_ref() == Some(record) {
        return Ok(None);
    }
    let changes = [(KEY.to_owned(), serde_json::to_string(record).ok())].into();
    api::set_data(&ctx.client, existing, &changes).await
}

/// Syncs dynamic defaults with the spec, even while some brokers are down. Deletes them only if
/// `is_converged`, since the underlying static values may be stale during a rolling update. Returns
/// a health status if they still differ.
pub(super) async fn apply(
    ctx: &Context,
    (desired, live): (&Desired, &Live),
    is_converged: bool,
) -> Result<Option<Health>, KubeError> {
    let has_ready_pod = live.pods.iter().any(|pod| pod_state(pod) == PodState::Ready);
    // A standby has the primary's defaults until its promotion.
    if !desired.dynamic_config.has_defaults() || !has_ready_pod || desired.archive.is_standby {
        return Ok(None);
    }
    let admin = ctx.kafka.admin(&names::bootstrap(&desired.name, &desired.namespace));
    let sync = async {
        let existing = admin.default_broker_configs().await?;
        let plan = desired.dynamic_config.plan(&existing, is_converged);
        if !plan.changes.is_empty() {
            let keys: Vec<_> = plan.changes.iter().map(|(key, _)| key).collect();
            tracing::info!(cluster = desired.name, ?keys, "changing broker configs at run time");
            let change = |(key, value): &(String, Option<String>)| {
                (key.clone(), value.clone().map_or(ConfigOp::Delete, ConfigOp::Set))
            };
            admin.alter_default_broker_configs(plan.changes.iter().map(change).collect()).await?;
        }
        Ok(plan)
    };
    let timed_out = |_| Err(KafkaError::Retriable("the brokers do not answer".to_owned()));
    Ok(match tokio::time::timeout(TIMEOUT, sync).await.unwrap_or_else(timed_out) {
        Ok(plan) => {
            write(ctx, live, &plan.next_record).await?;
            plan.health()
        }
        Err(KafkaError::Rejected(text)) => Some(Health::stalled(
            Reason::BrokerRefused,
            format!(
                "the brokers rejected spec.config, and keep their previous configuration: {text}"
            ),
        )),
        Err(KafkaError::Retriable(text)) => {
            Some(Health::reconciling(Reason::Applying, format!("spec.config is being set: {text}")))
        }
    })
}
