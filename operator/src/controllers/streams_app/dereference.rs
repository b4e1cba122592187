//! Step one: reads the cluster, the topics, the workers and their pods.

use crds::streams_app::resource::StreamsApp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod};
use kube::{Resource as _, ResourceExt as _};

use crate::clients::kafka::KafkaError;
use crate::config::app_library::AppTopics;
use crate::controllers::rollout;
use crate::controllers::user::worker::{Certificates, Kind, WorkerAuth};
use crate::kubernetes::{KubeError, api};
use crate::names::streams_app as names;
use crate::reconciler::Context;
use crate::reconciler::references::ResolvedCluster;

#[derive(Debug, Default)]
pub(crate) struct Live {
    pub(crate) cluster: Option<ResolvedCluster>,
    pub(crate) set: Option<StatefulSet>,
    /// Holds the last applied version of the application.
    pub(crate) config: Option<ConfigMap>,
    pub(crate) pods: Vec<Pod>,
    /// Claims of current and former workers.
    pub(crate) claims: Vec<PersistentVolumeClaim>,
    /// The inputs and outputs of the spec.
    pub(crate) used_topics: AppTopics,
    pub(crate) topics: Topics,
    pub(crate) login: WorkerAuth,
    pub(crate) certificates: Certificates,
    /// Whether workers of different images must not run together.
    pub(crate) needs_one_image: bool,
    /// Whether the workers move to the operator's image now.
    pub(crate) is_upgrade_due: bool,
}

/// The availability of the application's topics.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) enum Topics {
    /// All exist, or no check is needed.
    #[default]
    Present,
    /// Missing topics, with and without a Topic object.
    Missing { declared: Vec<String>, unknown: Vec<String> },
    /// The broker request failed.
    Unknown(String),
}

pub(crate) async fn dereference(object: &StreamsApp, ctx: &Context) -> Result<Live, KubeError> {
    let name = object.name_any();
    let namespace = object.namespace().unwrap_or_default();
    let common = names::common(&name);
    let labels = names::labels(&name).query();
    let owner = names::labels(&name).owned_by(object.controller_owner_ref(&()));
    let (cluster, set, config, pods, claims, login) = tokio::try_join!(
        ResolvedCluster::get(ctx, &namespace, &object.spec.cluster_ref.name),
        api::get_owned::<StatefulSet>(&ctx.client, &owner, &namespace, &common),
        api::get_owned(&ctx.client, &owner, &namespace, &common),
        api::list::<Pod>(&ctx.client, &namespace, &labels),
        api::list(&ctx.client, &namespace, &labels),
        WorkerAuth::read(ctx, Kind::StreamsApp, &namespace, &name, &object.spec.cluster_ref.name),
    )?;
    let used_topics = AppTopics::of(&object.spec, ctx.apps);
    let topics = match &cluster {
        Some(cluster) if cluster.is_serving => {
            topics(object, &used_topics, ctx, &cluster.address).await
        }
        _ => Topics::Present,
    };
    let needs_one_image = ctx.apps.is_some_and(|library| {
        serde_json::to_value(&object.spec)
            .is_ok_and(|spec| !library.supports_rolling_upgrade(&spec))
    });
    let certificates = if object.spec.is_external() {
        Certificates::read(ctx, &login, set.as_ref()).await?
    } else {
        Certificates::default()
    };
    let reference = &object.spec.cluster_ref.name;
    let is_upgrade_due = rollout::is_upgrade_due(ctx, reference, set.as_ref(), &pods).await?;
    Ok(Live {
        cluster,
        set,
        config,
        pods,
        claims,
        used_topics,
        topics,
        login,
        certificates,
        needs_one_image,
        is_upgrade_due,
    })
}

async fn topics(object: &StreamsApp, used: &AppTopics, ctx: &Context, address: &str) -> Topics {
    let names = Vec::from_iter(used.with_side_topics(&object.spec));
    if names.is_empty() {
        return Topics::Present;
    }
    match ctx.kafka.missing(address, &names).await {
        Ok(missing) => {
            let (declared, mut unknown): (Vec<String>, Vec<String>) =
                missing.into_iter().partition(|topic| is_declared(object, ctx, topic));
            // Workers create the topic of a view, unless a Topic object declares it.
            if object.spec.sql.is_some() {
                unknown.retain(|topic| !used.outputs.contains(topic));
            }
            if declared.is_empty() && unknown.is_empty() {
                return Topics::Present;
            }
            Topics::Missing { declared, unknown }
        }
        Err(KafkaError::Rejected(text) | KafkaError::Retriable(text)) => Topics::Unknown(text),
    }
}

/// Returns whether a Topic object declares this topic in the application's cluster.
fn is_declared(object: &StreamsApp, ctx: &Context, topic: &str) -> bool {
    let namespace = object.namespace().unwrap_or_default();
    !ctx.topics.objects_for_topic(&namespace, &object.spec.cluster_ref.name, topic).is_empty()
}
