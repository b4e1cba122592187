//! Updates of the StatefulSet of a Connect, StreamsApp, SchemaRegistry, or a Cluster's component.

use crds::Reason;
use crds::cluster::resource::Cluster;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::api::ObjectMeta;
use kube::{Client, ResourceExt as _};
use serde_json::json;

use super::{Replacement, Trial, skips_preflight};
use crate::controllers::user::worker::Login;
use crate::kubernetes::labels::CERTIFICATE_HASH;
use crate::kubernetes::ownership::Owner;
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::children::{Children, scale};
use crate::reconciler::references::{ResolvedCluster, is_standby};
use crate::reconciler::{Context, Reconcile};
use crate::workload::maintenance::{DEFERRED_NOTE, RestartPolicy};
use crate::workload::partition::{
    Strategy, Update, is_partly_updated, is_updated, missing_ordinal, ordinal_of, partition_of,
};
use crate::workload::{
    IMAGE_SOURCE, hash, is_stuck, is_updating, normalized, replicas_of, template_config_hash,
};

/// StatefulSet annotation with the hash of the applied template, which the API server extends with
/// defaults. Older releases omit it.
const TEMPLATE_HASH: &str = "vltava.dev/template-hash";

/// A resource's workers before its StatefulSet is applied.
pub(crate) struct Workers<'a> {
    pub(crate) resource: &'a ObjectMeta,
    pub(crate) manager: &'static str,
    /// Name of the Cluster whose maintenance windows apply.
    pub(crate) cluster: &'a str,
    pub(crate) set: Option<&'a StatefulSet>,
    pub(crate) pods: &'a [Pod],
    /// The desired number of workers. The next StatefulSet has none if all must stop first.
    pub(crate) replicas: i32,
    /// Whether an earlier template may be incompatible, so that no pod may return to it.
    pub(crate) is_irreversible: bool,
    /// Whether the change may not wait for a maintenance window.
    pub(crate) is_urgent: bool,
    /// Whether the main container runs a program other than Vltava.
    pub(crate) is_third_party: bool,
    /// The result of a check by the caller that the new template has not passed.
    pub(crate) blocker: Option<Health>,
}

/// Whether the new template is applied.
#[derive(Debug)]
pub(crate) enum Rollout {
    Proceeds,
    /// It waits for a maintenance window.
    Deferred,
    /// It has not passed its dry run or its trial.
    Blocked(Health),
}

impl<'a> Workers<'a> {
    pub(crate) fn of<K: Reconcile>(
        resource: &'a K,
        cluster: &'a str,
        (set, pods): (Option<&'a StatefulSet>, &'a [Pod]),
        replicas: i32,
    ) -> Self {
        Self {
            resource: resource.meta(),
            manager: K::MANAGER,
            cluster,
            set,
            pods,
            replicas,
            is_irreversible: false,
            is_urgent: false,
            is_third_party: false,
            blocker: None,
        }
    }

    /// Sets the update strategy of `next`. If its template must wait, restores the live one, so
    /// that scaling continues.
    pub(crate) async fn prepare(
        &self,
        ctx: &Context,
        next: &mut StatefulSet,
    ) -> Result<Rollout, KubeError> {
        let hash = template_hash(ctx, next);
        next.annotations_mut().insert(TEMPLATE_HASH.to_owned(), hash.clone());
        next.spec.get_or_insert_default().update_strategy = Some(Strategy::Partition(0).object());
        let Some(live) = self.set else { return Ok(Rollout::Proceeds) };
        let applied_hash = live.annotations().get(TEMPLATE_HASH);
        let is_edited = applied_hash.is_some_and(|applied| *applied != hash);
        let rollout = Box::pin(self.check(ctx, live, next, is_edited)).await?;
        if rollout.is_held() {
            self.keep_template(live, next);
        }
        let update = Update {
            live,
            pods: self.pods,
            replicas: replicas_of(next),
            changes_template: !rollout.is_held() && applied_hash != Some(&hash),
            is_irreversible: self.is_irreversible,
            rejected: self.rejected_ordinal(&ctx.client, live).await?,
        };
        let strategy = update.strategy(Timestamp::now());
        if strategy == Strategy::Suspended {
            // An apply would not remove the fields that the API server has defaulted.
            stop(&ctx.client, live).await?;
        }
        next.spec.get_or_insert_default().update_strategy = Some(strategy.object());
        Ok(rollout)
    }

    /// Like [`Self::prepare`], but also holds back a changed configuration file. An unchanged one
    /// is still applied, so that a deleted ConfigMap is recreated.
    pub(crate) async fn prepare_with_config(
        &self,
        ctx: &Context,
        children: &mut Children,
    ) -> Result<Rollout, KubeError> {
        let changes_config =
            self.set.and_then(template_config_hash) != template_config_hash(&children.set);
        let rollout = self.prepare(ctx, &mut children.set).await?;
        if rollout.is_held() && changes_config {
            children.shared.config = None;
        }
        Ok(rollout)
    }

    /// Returns the lowest ordinal whose pod could not be created during an update.
    async fn rejected_ordinal(
        &self,
        client: &Client,
        live: &StatefulSet,
    ) -> Result<Option<i32>, KubeError> {
        if !is_partly_updated(live) {
            return Ok(None);
        }
        let Some(ordinal) = missing_ordinal(live, self.pods) else { return Ok(None) };
        // The pod may have been created between the reads of the pods and of the StatefulSet.
        let name = format!("{}-{ordinal}", live.name_any());
        let pod = api::get::<Pod>(client, &live.namespace().unwrap_or_default(), &name).await?;
        Ok(pod.is_none().then_some(ordinal))
    }

    async fn check(
        &self,
        ctx: &Context,
        live: &StatefulSet,
        next: &StatefulSet,
        is_edited: bool,
    ) -> Result<Rollout, KubeError> {
        if let Some(health) = &self.blocker {
            return Ok(Rollout::Blocked(health.clone()));
        }
        // Stopped workers of this kind may have been reset, and must not start as they were.
        let can_keep_template =
            live.status.is_some() && !(self.is_irreversible && replicas_of(live) == 0);
        let needs_checks = is_edited && can_keep_template;
        let is_deferred = needs_checks && self.is_deferred(ctx, live, next).await?;
        // Only the replacement of an existing pod releases a share of an exhausted quota.
        let ordinals = self.pods.iter().filter_map(ordinal_of);
        let ordinal = ordinals.filter(|ordinal| *ordinal < self.replicas).max().unwrap_or(0);
        let replacement = if needs_checks && !skips_preflight(self.resource) {
            Replacement::new(ctx, (live, self.pods), next.clone(), ordinal)
        } else {
            None
        };
        let stops_all = replicas_of(next) <= 1 && !is_deferred;
        let trial = Trial::new(
            Owner::of(&next.metadata),
            (next.namespace().unwrap_or_default(), format!("{}-preflight", next.name_any())),
            if stops_all { replacement.as_ref() } else { None },
        );
        let trial = if self.is_third_party { trial.without_program() } else { trial };
        trial.clean_up(ctx).await?;
        if let Some(replacement) = &replacement
            && let Some(health) = replacement.dry_run(ctx).await?
        {
            return Ok(Rollout::Blocked(health));
        }
        if is_deferred {
            return Ok(Rollout::Deferred);
        }
        Ok(trial.run(ctx, self.manager).await?.map_or(Rollout::Proceeds, Rollout::Blocked))
    }

    /// Returns whether the edit waits for a maintenance window. Repairs and changes of the security
    /// mode do not, and stopped workers need no restart.
    async fn is_deferred(
        &self,
        ctx: &Context,
        live: &StatefulSet,
        next: &StatefulSet,
    ) -> Result<bool, KubeError> {
        let is_stopped = replicas_of(live) == 0 || self.replicas == 0;
        let changes_login = Login::of(live) != Login::of(next);
        if self.is_urgent || is_stopped || changes_login || is_broken(live, self.pods) {
            return Ok(false);
        }
        let namespace = live.namespace().unwrap_or_default();
        Ok(policy(ctx, &namespace, self.cluster).await?.defers_edits)
    }

    fn keep_template(&self, live: &StatefulSet, next: &mut StatefulSet) {
        for key in [IMAGE_SOURCE, TEMPLATE_HASH] {
            match live.annotations().get(key) {
                Some(value) => next.annotations_mut().insert(key.to_owned(), value.clone()),
                None => next.annotations_mut().remove(key),
            };
        }
        if let (Some(live), Some(next)) = (&live.spec, &mut next.spec) {
            next.template.clone_from(&live.template);
            next.replicas = Some(self.replicas);
        }
    }
}

impl Rollout {
    /// Returns whether the pods keep their template, and thus their configuration file.
    pub(crate) fn is_held(&self) -> bool {
        !matches!(self, Self::Proceeds)
    }

    /// Amends the health of the applied StatefulSet. An update that is stuck at one of `pods`
    /// stalls.
    pub(crate) fn report(self, set: &StatefulSet, pods: &[Pod], health: Health) -> Health {
        match (self, health) {
            (Self::Blocked(blocked), _) => blocked,
            (Self::Deferred, Health::Ready(_, text)) => {
                Health::ready(format!("{text}; {DEFERRED_NOTE}"))
            }
            (_, Health::Reconciling(Reason::PodsNotReady, text)) => match obstacle(set, pods) {
                Some(cause) => Health::stalled(Reason::PodsNotReady, format!("{cause}; {text}")),
                None => Health::reconciling(Reason::PodsNotReady, text),
            },
            (_, health) => health,
        }
    }
}

/// Describes why an update cannot continue.
fn obstacle(set: &StatefulSet, pods: &[Pod]) -> Option<String> {
    if !is_updating(set) {
        return None;
    }
    if (1..=partition_of(set)).contains(&replicas_of(set)) {
        let text = "the update failed on a pod that is now removed: correct the spec, or scale up";
        return Some(text.to_owned());
    }
    let stuck = pods.iter().find(|pod| is_updated(set, pod) && is_stuck(pod, Timestamp::now()))?;
    Some(format!("the update is stuck at pod {}", stuck.name_any()))
}

fn template_hash(ctx: &Context, set: &StatefulSet) -> String {
    let mut template = ctx.platform.adapt(set.clone()).spec.unwrap_or_default().template;
    if let Some(annotations) = template.metadata.as_mut().and_then(|it| it.annotations.as_mut()) {
        // A renewal is not an edit.
        annotations.remove(CERTIFICATE_HASH);
    }
    hash::of([normalized(&json!(template).to_string()).as_str()])
}

fn is_broken(set: &StatefulSet, pods: &[Pod]) -> bool {
    missing_ordinal(set, pods).is_some() || pods.iter().any(|pod| is_stuck(pod, Timestamp::now()))
}

/// Reads the policy of a Cluster. A RemoteCluster has no maintenance windows.
async fn policy(ctx: &Context, namespace: &str, cluster: &str) -> Result<RestartPolicy, KubeError> {
    let cluster = api::get::<Cluster>(&ctx.client, namespace, cluster).await?;
    let spec = cluster.and_then(|cluster| cluster.spec.maintenance).unwrap_or_default();
    Ok(RestartPolicy::at_or_closed(&spec, Timestamp::now()))
}

/// Returns whether workers without an explicit image move to the operator's image now.
pub(crate) async fn is_upgrade_due(
    ctx: &Context,
    cluster: &str,
    set: Option<&StatefulSet>,
    pods: &[Pod],
) -> Result<bool, KubeError> {
    if !ctx.platform.upgrades_workloads {
        return Ok(false);
    }
    let Some(set) = set else { return Ok(false) };
    // A corrected image must reach the pod at which the last upgrade failed.
    if is_updating(set) && is_broken(set, pods) {
        return Ok(true);
    }
    Ok(!policy(ctx, &set.namespace().unwrap_or_default(), cluster).await?.defers_upgrades)
}

/// Stops the workers of a standby, so that they never run in both regions.
pub(crate) async fn stop_on_standby(
    ctx: &Context,
    cluster: Option<&ResolvedCluster>,
    set: Option<&StatefulSet>,
) -> Result<(), KubeError> {
    match set {
        Some(set) if is_standby(cluster) && replicas_of(set) > 0 => stop(&ctx.client, set).await,
        _ => Ok(()),
    }
}

/// Scales a StatefulSet to zero, and suspends its unfinished update.
pub(crate) async fn stop(client: &Client, set: &StatefulSet) -> Result<(), KubeError> {
    if !is_partly_updated(set) {
        return scale(client, set, 0).await;
    }
    let strategy = json!({"type": "OnDelete", "rollingUpdate": null});
    let patch = json!({"spec": {"replicas": 0, "updateStrategy": strategy}});
    api::merge_patch(client, set, "stop", patch).await
}
