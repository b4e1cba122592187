//! The `Topic` controller. Creates, expands and configures topics through Kafka's admin protocol,
//! and corrects drift.

mod apply;
pub(crate) mod controller;
mod delete;
mod dereference;
mod internal;
mod partition_checks;
mod plan;
mod triggers;
mod unready;
mod validate;

use std::time::Duration;

use crds::{Reason, Topic, TopicReassignment, TopicStatus};

pub(crate) use self::triggers::{Triggers, triggers};
use crate::clients::kafka::{KafkaError, LiveTopic};
use crate::kubernetes::{Health, KubeError, api, conditions, finalizer};
use crate::reconciler::references::{self, ResolvedCluster};
use crate::reconciler::{Context, Outcome, reconciled};

reconciled!(Topic, TopicStatus, topic);

/// Resync interval of a ready topic, with 20% jitter to spread the load.
const RESYNC_INTERVAL: Duration = Duration::from_secs(60);
/// Scales the resync interval so that at most 50 topics are checked per second.
const RESYNC_PER_TOPIC: Duration = Duration::from_millis(20);
/// Retry interval while waiting for a cluster. Cluster changes also trigger a reconcile.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Poll interval during reassignments.
const REASSIGNING_INTERVAL: Duration = Duration::from_secs(2);
/// Retry interval while stalled, in case the fix produces no watch event.
const STALLED_INTERVAL: Duration = Duration::from_secs(30);
/// Delays between lookups of a new topic. The broker's metadata may lag the controller's.
const LOOKUP_DELAYS: [Duration; 2] = [Duration::from_millis(50), Duration::from_millis(200)];

async fn reconcile(object: &Topic, ctx: &Context) -> Result<Outcome<TopicStatus>, KubeError> {
    if api::is_deleted(object) {
        return Box::pin(delete::delete(object, ctx)).await;
    }
    finalizer::set(&ctx.client, object, validate::needs_finalizer(object)).await?;
    let found = dereference::dereference(object, ctx).await?;
    let health = match validate::validate(object, &found) {
        Ok(cluster) => unready::classify(object, cluster, execute(object, ctx, cluster).await),
        Err(health) if references::is_standby(found.cluster.as_ref()) => {
            let status = object.status.clone().unwrap_or_default();
            return Ok(Outcome::Reconciled { health, status, requeue: RESYNC_INTERVAL });
        }
        Err(health) => Ok(Observed::only(health)),
    };
    let topics = u32::try_from(ctx.topics.store.len()).unwrap_or(u32::MAX);
    Ok(outcome(object, health, RESYNC_INTERVAL.max(RESYNC_PER_TOPIC.saturating_mul(topics))))
}

struct Observed {
    health: Health,
    live: Option<LiveTopic>,
    reassignment: Option<TopicReassignment>,
}

impl Observed {
    fn only(health: Health) -> Self {
        Self { health, live: None, reassignment: None }
    }
}

/// Applies at most one change towards the spec, then rechecks the topic.
async fn execute(
    object: &Topic,
    ctx: &Context,
    cluster: &ResolvedCluster,
) -> Result<Observed, KafkaError> {
    let name = object.kafka_name();
    let address = &cluster.address;
    let mut live = ctx.kafka.topic(address, name).await?;
    if let Some(live) = &mut live {
        // `vltava migrate`, restores, Connect and Kafka's reassignment tools set and remove these keys.
        let is_foreign = |key: &str| {
            key == protocol::records::IMPORT_CONFIG
                || archive_api::topic_configs::is_automatic(key)
                || (cluster.remote.is_some() && key.ends_with(".replication.throttled.replicas"))
        };
        live.overrides.retain(|key, _| !is_foreign(key) || object.spec.config.contains_key(key));
    }
    // Another client may have created a topic with the same name.
    let recorded_id = object.status.as_ref().and_then(|status| status.topic_id.as_ref());
    // A known topic may reappear once all brokers are online.
    let may_create = cluster.ready || (cluster.is_serving && recorded_id.is_none());
    if live.is_none() && !may_create {
        return Ok(Observed::only(references::unready(
            &object.spec.cluster_ref.name,
            cluster,
            None,
        )));
    }
    let is_adopted = live.as_ref().is_some_and(|live| recorded_id == Some(&live.id));
    let observed = |health: Health| Observed { live: live.clone(), ..Observed::only(health) };
    let converged_health = || {
        let creating = || Health::reconciling(Reason::Applying, "the topic is being created");
        live.as_ref()
            .map_or_else(creating, |live| plan::ready(object, live, cluster.default_replicas))
    };
    let plan = plan::plan(&object.spec, live.as_ref(), is_adopted);
    if let Some(health) = internal::conflict(object, (ctx, cluster), &plan, live.as_ref()).await {
        return Ok(Observed::only(health));
    }
    let change = match plan {
        plan::Plan::Nothing => return Ok(observed(converged_health())),
        plan::Plan::Rejected(health) if is_adopted => return Ok(observed(health)),
        // Omit the topic id from the status, because the object has not adopted the topic.
        plan::Plan::Rejected(health) => return Ok(Observed::only(health)),
        plan::Plan::Resize(replicas) if cluster.remote.is_some() => {
            return Ok(observed(
                plan::remote_resize(replicas, live.as_ref()).unwrap_or_else(converged_health),
            ));
        }
        plan::Plan::Resize(replicas) => {
            let response = apply::resize(object, ctx, replicas).await;
            return Ok(match plan::resizing(replicas, response) {
                Some((health, reassignment)) => Observed { reassignment, ..observed(health) },
                None => observed(converged_health()),
            });
        }
        plan::Plan::Change(change) => change,
    };
    let _guard = ctx.partition_locks.lock(cluster).await;
    let checks = Box::pin(partition_checks::check(object, (&change, live.as_ref()), cluster, ctx));
    if let Some(health) = checks.await? {
        return Ok(if is_adopted { observed(health) } else { Observed::only(health) });
    }
    tracing::info!(topic = name, ?change, "changing a topic");
    let text = change.describe();
    apply::apply(ctx, address, name, change).await?;
    if live.is_none()
        && let Some(created) = observe_created(object, ctx, cluster).await
    {
        return Ok(created);
    }
    Ok(observed(Health::reconciling(Reason::Applying, text)))
}

/// Returns a newly created topic if it is already ready, saving a reconcile and a status write.
async fn observe_created(
    object: &Topic,
    ctx: &Context,
    cluster: &ResolvedCluster,
) -> Option<Observed> {
    let mut delays = LOOKUP_DELAYS.into_iter();
    let live = loop {
        match ctx.kafka.topic(&cluster.address, object.kafka_name()).await.ok()? {
            Some(live) => break live,
            None => tokio::time::sleep(delays.next()?).await,
        }
    };
    let is_done = matches!(plan::plan(&object.spec, Some(&live), false), plan::Plan::Nothing);
    let health = plan::ready(object, &live, cluster.default_replicas);
    let is_ready = is_done && matches!(health, Health::Ready(..));
    is_ready.then(|| Observed { live: Some(live), ..Observed::only(health) })
}

fn outcome(
    object: &Topic,
    result: Result<Observed, KafkaError>,
    resync: Duration,
) -> Outcome<TopicStatus> {
    let mut status = object.status.clone().unwrap_or_default();
    status.topic_name = Some(object.kafka_name().to_owned());
    let health = match result {
        Ok(Observed { health, live, reassignment }) => {
            if let Some(live) = live {
                status.topic_id = Some(live.id);
                status.partitions = Some(live.partitions);
                status.replicas = Some(live.replicas);
            }
            // Keep the reassignment status while the cluster cannot be queried.
            if !matches!(health.reason(), Reason::Unreachable | Reason::ClusterNotReady) {
                status.reassignment = reassignment;
            }
            health
        }
        Err(KafkaError::Rejected(text)) => Health::stalled(Reason::BrokerRefused, text),
        Err(KafkaError::Retriable(text)) => {
            Health::reconciling(Reason::Unreachable, format!("the broker does not answer: {text}"))
        }
    };
    let health = conditions::keep_ready(&status.conditions, object.metadata.generation, health);
    let requeue = match &health {
        Health::Ready(..) => backoff::jitter(resync, 0.8..1.2),
        Health::Reconciling(Reason::Applying, _) => Duration::from_millis(50),
        Health::Reconciling(Reason::Reassigning, _) => REASSIGNING_INTERVAL,
        Health::Reconciling(..) => POLL_INTERVAL,
        Health::Stalled(..) => STALLED_INTERVAL,
    };
    Outcome::Reconciled { health, status, requeue }
}
