//! Keeps an edit that does not work from reaching more than one pod of a workload.
//!
//! Brokers and [`workers`] share the first two steps, which run before any pod stops:
//!
//! 1. A [`dry_run`] asks the API server whether it would admit the new pod.
//! 2. If no other pod would remain, a [`trial`] runs a short-lived pod with the new image,
//!    placement or size.
//! 3. The workers' StatefulSet replaces one pod at a time, and [`crate::workload::partition`] holds
//!    the others at their previous template. `cluster::plan` restarts the brokers.
//!
//! # Guarantees
//! - While a check fails or the edit waits for a maintenance window, workers keep their template
//!   and configuration file. Scaling continues.
//! - A worker that is deleted or evicted before its turn returns with its previous template, unless
//!   that template is incompatible or Kubernetes rejects it.
//!
//! # Caveats
//! - A trial has no volumes and only runs `--help`, so it cannot find a wrong configuration.
//! - The trial is skipped if the API server rejects the additional pod. The annotation
//!   [`SKIP_PREFLIGHT`](crate::kubernetes::labels::SKIP_PREFLIGHT) skips both checks.
//! - Nothing is rolled back. A failed update stays at its pod until the spec is corrected.

mod dry_run;
mod quota;
mod trial;
mod workers;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

pub(crate) use self::dry_run::{Replacement, failed, skips_preflight};
pub(crate) use self::trial::Trial;
pub(crate) use self::workers::{Workers, is_upgrade_due, stop, stop_on_standby};
use crate::kubernetes::ownership::Owner;
use crate::kubernetes::{KubeError, api};
use crate::reconciler::Context;
use crate::workload::ConfigVersions;

/// Deletes the versions of the ConfigMap `base` that are no longer used. No update may be in
/// progress, since its previous revision may need one.
pub(crate) async fn delete_obsolete_configs(
    ctx: &Context,
    owner: &Owner,
    (base, versions): (&str, &ConfigVersions),
    config_maps: &[ConfigMap],
) -> Result<(), KubeError> {
    for config_map in config_maps {
        if versions.is_obsolete(base, &config_map.name_any()) && owner.owns(config_map) {
            api::delete(&ctx.client, config_map).await?;
        }
    }
    Ok(())
}
