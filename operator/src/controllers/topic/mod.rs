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
use crate::clients::kafka::{KafkaFailure, LiveTopic};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::{self, Verdict};
use crate::kubernetes::finalizer;
use crate::reconciler::context::Context;
use crate::reconciler::references::{self, ClusterFound};
use crate::reconciler::{Outcome, reconciled};

reconciled!(Topic, TopicStatus, topic);

/// Resync interval of a ready topic, with 20% jitter to spread the load.
const RESYNC: Duration = Duration::from_secs(60);
/// Scales the resync interval so that at most 50 topics are checked per second.
const RESYNC_PER_TOPIC: Duration = Duration::from_millis(20);
/// Retry interval while waiting for a cluster. Cluster changes also trigger a reconcile.
const POLL: Duration = Duration::from_secs(5);
/// Poll interval during reassignments.
const MOVING: Duration = Duration::from_secs(2);
/// Retry interval while stalled, in case the fix produces no watch event.
const STALLED: Duration = Duration::from_secs(30);
/// Delays between lookups of a new topic. The broker's metadata may lag the controller's.
const UNTIL_SEEN: [Duration; 2] = [Duration::from_millis(50), Duration::from_millis(200)];

async fn reconcile(object: &Topic, ctx: &Context) -> Result<Outcome<TopicStatus>, ApiFailure> {
    if api::is_deleted(object) {
        return delete::delete(object, ctx).await;
    }
    finalizer::set(&ctx.client, object, validate::needs_finalizer(object)).await?;
    let found = dereference::dereference(object, ctx).await?;
    let verdict = match validate::validate(object, &found) {
        Ok(cluster) => unready::judge(object, cluster, carry_out(object, ctx, cluster).await),
        Err(verdict) => Ok(Seen::only(verdict)),
    };
    let topics = u32::try_from(ctx.topics.store.len()).unwrap_or(u32::MAX);
    Ok(outcome(object, verdict, RESYNC.max(RESYNC_PER_TOPIC.saturating_mul(topics))))
}

struct Seen {
    verdict: Verdict,
    live: Option<LiveTopic>,
    reassignment: Option<TopicReassignment>,
}

impl Seen {
    fn only(verdict: Verdict) -> Self {
        Self { verdict, live: None, reassignment: None }
    }
}

/// Applies at most one change towards the spec, then rechecks the topic.
async fn carry_out(
    object: &Topic,
    ctx: &Context,
    cluster: &ClusterFound,
) -> Result<Seen, KafkaFailure> {
    let (name, address) = (object.kafka_name(), &cluster.address);
    let mut live = ctx.kafka.topic(address, name).await?;
    if let Some(live) = &mut live {
        // `vltava migrate` and Kafka's reassignment tools set and remove these keys.
        let is_foreign = |key: &str| {
            key == protocol::records::IMPORT_CONFIG
                || (cluster.remote.is_some() && key.ends_with(".replication.throttled.replicas"))
        };
        live.overrides.retain(|key, _| !is_foreign(key) || object.spec.config.contains_key(key));
    }
    // Another client may have created a topic with the same name.
    let known = object.status.as_ref().and_then(|status| status.topic_id.as_ref());
    // A known topic may reappear once all brokers are online.
    let may_be_made = cluster.ready || (cluster.serves && known.is_none());
    if live.is_none() && !may_be_made {
        return Ok(Seen::only(references::unready(&object.spec.cluster_ref.name, cluster, None)));
    }
    let is_taken = live.as_ref().is_some_and(|live| known == Some(&live.id));
    let seen = |verdict: Verdict| Seen { live: live.clone(), ..Seen::only(verdict) };
    let as_asked = || {
        let coming = || Verdict::working(Reason::Applying, "the topic is being created");
        live.as_ref().map_or_else(coming, |live| plan::ready(object, live, cluster.copies))
    };
    let plan = plan::plan(&object.spec, live.as_ref(), is_taken);
    if let Some(verdict) = internal::conflict(object, (ctx, cluster), &plan, live.as_ref()).await {
        return Ok(Seen::only(verdict));
    }
    let change = match plan {
        plan::Plan::Nothing => return Ok(seen(as_asked())),
        plan::Plan::Refused(verdict) if is_taken => return Ok(seen(verdict)),
        // Omit the topic id from the status, because the object has not adopted the topic.
        plan::Plan::Refused(verdict) => return Ok(Seen::only(verdict)),
        plan::Plan::Resize(replicas) if cluster.remote.is_some() => {
            return Ok(seen(plan::remote_resize(replicas, live.as_ref()).unwrap_or_else(as_asked)));
        }
        plan::Plan::Resize(replicas) => {
            let answer = apply::resize(object, ctx, replicas).await;
            return Ok(match plan::resizing(replicas, answer) {
                Some((verdict, reassignment)) => Seen { reassignment, ..seen(verdict) },
                None => seen(as_asked()),
            });
        }
        plan::Plan::Change(change) => change,
    };
    let _turn = ctx.partition_limits.lock(cluster).await;
    let guarded = Box::pin(partition_checks::check(object, (&change, live.as_ref()), cluster, ctx));
    if let Some(verdict) = guarded.await? {
        return Ok(if is_taken { seen(verdict) } else { Seen::only(verdict) });
    }
    tracing::info!(topic = name, ?change, "changing a topic");
    let text = change.describe();
    apply::apply(ctx, address, name, change).await?;
    if live.is_none()
        && let Some(made) = as_made(object, ctx, cluster).await
    {
        return Ok(made);
    }
    Ok(seen(Verdict::working(Reason::Applying, text)))
}

/// Returns a newly created topic if it is already ready, saving a reconcile and a status write.
async fn as_made(object: &Topic, ctx: &Context, cluster: &ClusterFound) -> Option<Seen> {
    let mut pauses = UNTIL_SEEN.into_iter();
    let live = loop {
        match ctx.kafka.topic(&cluster.address, object.kafka_name()).await.ok()? {
            Some(live) => break live,
            None => tokio::time::sleep(pauses.next()?).await,
        }
    };
    let is_done = matches!(plan::plan(&object.spec, Some(&live), false), plan::Plan::Nothing);
    let verdict = plan::ready(object, &live, cluster.copies);
    let is_ready = is_done && matches!(verdict, Verdict::Ready(..));
    is_ready.then(|| Seen { live: Some(live), ..Seen::only(verdict) })
}

fn outcome(
    object: &Topic,
    result: Result<Seen, KafkaFailure>,
    resync: Duration,
) -> Outcome<TopicStatus> {
    let mut status = object.status.clone().unwrap_or_default();
    status.topic_name = Some(object.kafka_name().to_owned());
    let verdict = match result {
        Ok(Seen { verdict, live, reassignment }) => {
            if let Some(live) = live {
                status.topic_id = Some(live.id);
                status.partitions = Some(live.partitions);
                status.replicas = Some(live.replicas);
            }
            // Keep the reassignment status while the cluster cannot be queried.
            if !matches!(verdict.reason(), Reason::Unreachable | Reason::ClusterNotReady) {
                status.reassignment = reassignment;
            }
            verdict
        }
        Err(KafkaFailure::Refused(text)) => Verdict::stalled(Reason::BrokerRefused, text),
        Err(KafkaFailure::Later(text)) => {
            Verdict::working(Reason::Unreachable, format!("the broker does not answer: {text}"))
        }
    };
    let verdict = conditions::keep_ready(&status.conditions, object.metadata.generation, verdict);
    let again = match &verdict {
        Verdict::Ready(..) => backoff::jitter(resync, 0.8..1.2),
        Verdict::Working(Reason::Applying, _) => Duration::from_millis(50),
        Verdict::Working(Reason::Reassigning, _) => MOVING,
        Verdict::Working(..) => POLL,
        Verdict::Stalled(..) => STALLED,
    };
    Outcome::Found { verdict, status, again: Some(again) }
}
