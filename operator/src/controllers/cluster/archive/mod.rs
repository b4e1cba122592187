//! `spec.archive`, `spec.bootstrap.recovery` and the stores of `spec.standby`.
//!
//! [`validate`] translates them to broker configs. Those that are not secret join the configuration
//! file, and [`pod`] mounts the others from the user's Secrets. The brokers do all the work, and
//! [`status`] reports it. A Cluster without these fields gets no settings and no requests.

mod pod;
mod status;
mod validate;

use std::collections::BTreeSet;
use std::time::Duration;

use crds::cluster::archive::BrokerSettings;
use crds::cluster::resource::{Cluster, ClusterStatus};
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::{Client, ResourceExt as _};

pub(super) use self::pod::{add_to_pod, added_feature, expects_removed_brokers};
use self::status::Evidence;
pub(super) use self::validate::{ArchiveConfig, validate};
use super::{POLL_INTERVAL, standby};
use crate::cluster_info::recovery::awaited_data;
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::{Context, Outcome};

/// Retry interval while stalled, since creating a missing Secret causes no event.
const STALLED_INTERVAL: Duration = Duration::from_secs(10);

/// Reads the Secrets that the spec refers to. [`validate`] reports missing ones.
pub(super) async fn read_secrets(
    cluster: &Cluster,
    client: &Client,
) -> Result<Vec<Secret>, KubeError> {
    let namespace = cluster.namespace().unwrap_or_default();
    let references = BrokerSettings::of(&cluster.spec).unwrap_or_default().secrets;
    let names: BTreeSet<String> = references.into_values().map(|secret| secret.name).collect();
    let mut secrets = Vec::new();
    for name in names {
        secrets.extend(api::get(client, &namespace, &name).await?);
    }
    Ok(secrets)
}

/// Adds the state of the archive, of the recovery and of the role to the brokers' outcome.
pub(super) async fn report(
    cluster: &Cluster,
    ctx: &Context,
    outcome: Outcome<ClusterStatus>,
) -> Outcome<ClusterStatus> {
    let Outcome::Reconciled { health, mut status, mut requeue } = outcome else { return outcome };
    let is_used = cluster.spec.archive.is_some() || cluster.spec.recovery().is_some();
    let has_role = cluster.status.as_ref().is_some_and(|status| status.standby.is_some());
    let evidence = if (is_used || has_role) && status.ready_replicas > 0 {
        query(cluster, ctx).await
    } else {
        Evidence::Unavailable
    };
    status::update(&mut status, cluster, &evidence, Timestamp::now());
    let health = status::withhold_readiness(health, cluster, &status, &evidence);
    if is_used && matches!(health, Health::Stalled(..)) {
        requeue = requeue.min(STALLED_INTERVAL);
    } else if awaited_data(cluster).is_some() && !cluster.spec.hibernate {
        requeue = requeue.min(POLL_INTERVAL);
    }
    let reported = match evidence {
        Evidence::Unavailable => None,
        Evidence::NotConfigured => Some(archive_api::Status::default()),
        Evidence::Reported(reported) => Some(reported),
    };
    let outcome = Outcome::Reconciled { health, status, requeue };
    Box::pin(standby::reconcile(cluster, ctx, reported.as_ref(), outcome)).await
}

async fn query(cluster: &Cluster, ctx: &Context) -> Evidence {
    let name = cluster.name_any();
    let namespace = cluster.namespace().unwrap_or_default();
    let response = async {
        let address = ctx.kafka.prepare(&ctx.client, &namespace, &name).await?;
        ctx.kafka.archive(&address).await
    };
    match response.await {
        Ok(Some(status)) => Evidence::Reported(status),
        Ok(None) => Evidence::NotConfigured,
        Err(failure) => {
            tracing::debug!(cluster = name, %failure, "failed to read the archive's status");
            Evidence::Unavailable
        }
    }
}
