//! Keeps an edit that does not work from reaching more than one pod of a workload.
//!
//! Before any pod stops, the new pod is checked in a [`dry_run`] and, if no other pod would remain,
//! in a [`trial`]. Brokers and [`workers`] share these checks. The workers' StatefulSet then
//! replaces one pod at a time, and [`crate::workload::partition`] holds the others at their previous
//! template.

mod dry_run;
mod quota;
mod trial;
mod workers;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

pub(crate) use self::dry_run::{Replacement, failed, skips_preflight};
pub(crate) use self::trial::Trial;
pub(crate) use self::workers::{Workers, is_upgrade_due, stop};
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
