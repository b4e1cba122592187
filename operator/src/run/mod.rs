//! Wires everything: client, health port, lease, controllers, shutdown.

mod health;
mod triggers;

use std::sync::Arc;
use std::time::Duration;

use crds::cluster::resource::Cluster;
use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use crds::streams_app::resource::StreamsApp;
use crds::user::resource::User;
use crds::{
    Backup, Rebalance, RemoteCluster, Restore, ScheduledBackup, Schema, SchemaRegistry, Topic,
};
use futures_util::future::{BoxFuture, join_all, try_join_all};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod, Secret};
use kube::Client;
use kube::runtime::watcher;
use tokio_util::sync::CancellationToken;

use crate::clients::kafka::KafkaClients;
use crate::config::OperatorConfig;
use crate::config::app_library::AppLibrary;
use crate::config::extensions::Extensions;
use crate::controllers::lag;
use crate::controllers::topic::{
    controller, {self},
};
use crate::kubernetes::cluster_changes::ignoring_restore_points;
use crate::kubernetes::labels::{CLUSTER_KEY, MANAGED_SELECTOR};
use crate::kubernetes::watches::{Scope, any, on_change};
use crate::kubernetes::{Guarded, Namespaced, client, definitions};
use crate::leader_election::{Leadership, LeaseError, other_release};
use crate::metrics::Metrics;
use crate::reconciler;
use crate::reconciler::topics::cache::TopicCache;
use crate::reconciler::{Context, Reconcile};
use crate::run::health::HealthError;
use crate::run::triggers::{of_cluster, of_connector, on_connect, on_topic, users_of};
use crate::webhook::{self, ServerError, WebhookServer};
use crate::workload::platform::Platform;

/// How long the webhook keeps serving after a shutdown signal.
const LINGER: Duration = Duration::from_secs(3);

/// A fatal operator error.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The Kubernetes client could not be configured.
    #[error("failed to find the Kubernetes API: give a kubeconfig or run in a pod")]
    Kubernetes(#[source] Box<kube::Error>),
    /// The CRDs are not installed.
    #[error(
        "the API server does not know {0} of vltava.dev/v1alpha1: install the chart or `kubectl apply -f crds/`"
    )]
    Definitions(&'static str, #[source] Box<kube::Error>),
    /// The HTTP client could not be created.
    #[error("failed to create the HTTP client")]
    Http(#[from] reqwest::Error),
    /// The health port could not be opened.
    #[error(transparent)]
    Health(#[from] HealthError),
    /// The webhook could not be served.
    #[error(transparent)]
    Webhook(#[from] ServerError),
    /// Leadership could not be acquired or was lost.
    #[error(transparent)]
    Lease(#[from] LeaseError),
    /// A signal handler could not be set.
    #[error("failed to listen for signals")]
    Signal(#[source] std::io::Error),
}

/// Runs the operator until SIGTERM or Ctrl-C.
///
/// # Errors
/// If startup fails or the lease is lost. The process should then exit, to stop all remaining work.
pub async fn run(config: OperatorConfig) -> Result<(), RunError> {
    let stop = CancellationToken::new();
    let mut terminate = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())
        .map_err(RunError::Signal)?;
    let on_signal = stop.clone();
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = tokio::signal::ctrl_c() => {}
        }
        tracing::info!("stopping");
        on_signal.cancel();
    });
    run_until(config, stop).await
}

/// [`run`], until `stop` is cancelled.
///
/// # Errors
/// As [`run`].
pub async fn run_until(config: OperatorConfig, stop: CancellationToken) -> Result<(), RunError> {
    boxed(config, Extensions::default(), stop).await
}

/// [`run_until`] that checks edits of applications against their state, and can reset them.
///
/// # Errors
/// As [`run`].
pub async fn run_with_library(
    config: OperatorConfig,
    library: &'static dyn AppLibrary,
    stop: CancellationToken,
) -> Result<(), RunError> {
    boxed(config, Extensions { apps: Some(library), ..Extensions::default() }, stop).await
}

/// [`run_until`] with functions that the binary provides.
///
/// # Errors
/// As [`run`].
pub async fn run_with_extensions(
    config: OperatorConfig,
    extensions: Extensions,
    stop: CancellationToken,
) -> Result<(), RunError> {
    boxed(config, extensions, stop).await
}

/// Boxes the future, so that the controllers are compiled in this crate, in parallel with others
/// and at its optimization level, instead of in the crate that polls it.
#[inline(never)]
fn boxed(
    config: OperatorConfig,
    extensions: Extensions,
    stop: CancellationToken,
) -> BoxFuture<'static, Result<(), RunError>> {
    Box::pin(serve(config, extensions, stop))
}

async fn serve(
    config: OperatorConfig,
    extensions: Extensions,
    stop: CancellationToken,
) -> Result<(), RunError> {
    let client = client::client().await.map_err(|e| RunError::Kubernetes(Box::new(e)))?;
    let metrics = Arc::new(Metrics::new());
    let ports = CancellationToken::new();
    let webhook = match &config.webhook {
        Some(webhook) => {
            let metrics = Arc::clone(&metrics);
            let ports = ports.clone();
            Some(WebhookServer::start(&client, &config, extensions, webhook, metrics, ports).await?)
        }
        None => None,
    };
    let address = health::serve(config.health_listen, Arc::clone(&metrics), ports.clone()).await?;
    let port = webhook.as_ref().map(|webhook| webhook.address);
    tracing::info!(%address, webhook = ?port, namespace = config.namespace.as_deref().unwrap_or("all"), image = config.image, "the operator runs");
    let result = run_as_leader(client, config, extensions, metrics, webhook.as_ref(), &stop).await;
    if webhook.is_some() && result.is_ok() {
        // The API server may still route requests here, for example during a node drain.
        tokio::time::sleep(LINGER).await;
    }
    ports.cancel();
    // An unanswered eviction review would abort `kubectl drain`.
    if let Some(webhook) = webhook
        && result.is_ok()
        && let Err(error) = webhook.task.await
    {
        tracing::warn!(%error, "the webhook server failed");
    }
    result
}

/// Waits for the lease, runs the controllers, and ends on `stop` or when the lease is lost.
async fn run_as_leader(
    client: Client,
    config: OperatorConfig,
    extensions: Extensions,
    metrics: Arc<Metrics>,
    webhook: Option<&WebhookServer>,
    stop: &CancellationToken,
) -> Result<(), RunError> {
    if !config.leader_election {
        return run_controllers(client, config, extensions, metrics, webhook, stop.clone()).await;
    }
    let mut leadership = Leadership::start(client.clone(), &config).await?;
    let acquired = tokio::select! {
        acquired = leadership.acquired(stop) => acquired?,
        never = other_release::warn(client.clone(), &config) => never,
    };
    if !acquired {
        leadership.release().await;
        return Ok(());
    }
    tracing::info!(identity = config.identity, "this operator leads");
    metrics.set_leading(true);
    let result = tokio::select! {
        result = run_controllers(
            client, config, extensions, Arc::clone(&metrics), webhook, stop.clone()
        ) => result,
        error = leadership.lost() => Err(error.into()),
    };
    metrics.set_leading(false);
    leadership.release().await;
    result
}

async fn run_controllers(
    client: Client,
    config: OperatorConfig,
    extensions: Extensions,
    metrics: Arc<Metrics>,
    webhook: Option<&WebhookServer>,
    stop: CancellationToken,
) -> Result<(), RunError> {
    let scope = |namespace: Option<&str>| Scope {
        client: client.clone(),
        namespace: namespace.map(str::to_owned),
    };
    let scopes = match config.namespaces() {
        Some(listed) => listed.into_iter().map(|namespace| scope(Some(namespace))).collect(),
        None => vec![scope(None)],
    };
    // Users reach Clusters in other namespaces, whose controller keeps the credentials current.
    let kafka = KafkaClients::default();
    let context = |topics| {
        Ok(Context {
            apps: extensions.apps,
            check_broker_config: extensions.check_broker_config,
            platform: Platform::from_env(),
            kafka: kafka.clone(),
            ..Context::new(client.clone(), config.clone(), Arc::clone(&metrics), topics)?
        })
    };
    let tasks: Vec<_> = scopes
        .iter()
        .map(|scope| run_scope(scope, &scopes, context, webhook, stop.clone()))
        .collect();
    try_join_all(tasks).await.map(drop)
}

/// Runs the controllers of one scope. A watch covers either one namespace or all of them.
async fn run_scope(
    scope: &Scope,
    all_scopes: &[Scope],
    context: impl FnOnce(TopicCache) -> Result<Context, reqwest::Error>,
    webhook: Option<&WebhookServer>,
    stop: CancellationToken,
) -> Result<(), RunError> {
    require_crd::<Cluster>(scope, "Cluster").await?;
    require_crd::<StreamsApp>(scope, "StreamsApp").await?;
    require_crd::<Rebalance>(scope, "Rebalance").await?;
    let clusters = scope.controller::<Cluster>();
    let connects = scope.controller::<Connect>();
    let connectors = scope.controller::<Connector>();
    let apps = scope.controller::<StreamsApp>();
    let rebalances = scope.controller::<Rebalance>();
    let users = scope.controller::<User>();
    let lag = lag::Publisher {
        clusters: clusters.store(),
        connects: connects.store(),
        connectors: connectors.store(),
        apps: apps.store(),
    };
    let cluster_store = clusters.store();
    let brokers = watcher::Config::default().labels(CLUSTER_KEY);
    let clusters = scope
        .owning_workers(clusters)
        .watches(scope.api::<Pod>(), brokers.clone(), of_cluster::<Guarded<Pod>>)
        .watches(
            scope.api::<PersistentVolumeClaim>(),
            brokers,
            of_cluster::<Guarded<PersistentVolumeClaim>>,
        );
    let (topic_cache, writer) = TopicCache::with_writer();
    let topics = topic::triggers(scope, writer);
    let store = connects.store();
    let connects = scope.owning_workers(connects).watches(
        scope.api::<Cluster>(),
        any(),
        ignoring_restore_points(on_change(store, |c: &Connect| &c.spec.cluster_ref.name)),
    );
    let connects = connects.watches(scope.api::<Connector>(), any(), of_connector);
    let store = connectors.store();
    let connectors = connectors.watches(scope.api::<Connect>(), any(), on_connect(store));
    let store = apps.store();
    let apps = scope
        .owning_workers(apps)
        .watches(
            scope.api::<Cluster>(),
            any(),
            ignoring_restore_points(on_change(store.clone(), |a: &StreamsApp| {
                &a.spec.cluster_ref.name
            })),
        )
        .watches(scope.api::<Topic>(), any(), on_topic(store));
    let store = rebalances.store();
    let rebalances = rebalances.watches(
        scope.api::<Cluster>(),
        any(),
        ignoring_restore_points(on_change(store, |r: &Rebalance| &r.spec.cluster_ref.name)),
    );
    let store = users.store();
    let mut users =
        users.owns(scope.api::<Secret>(), watcher::Config::default().labels(MANAGED_SELECTOR));
    for home in all_scopes {
        users = users.watches(
            home.api::<Cluster>(),
            any(),
            ignoring_restore_points(users_of(store.clone())),
        );
    }
    let webhook_sync = webhook.map(|webhook| {
        let service_ref = webhook.service_ref.clone();
        let serving = webhook.serving.clone();
        webhook::reconcile(scope.client.clone(), service_ref, cluster_store, serving)
    });
    let ctx = Arc::new(context(topic_cache)?);
    let tasks: [BoxFuture<'_, ()>; 14] = [
        Box::pin(async { stop.run_until_cancelled(lag.run(&ctx)).await.unwrap_or(()) }),
        Box::pin(run_registry_controller(scope, Arc::clone(&ctx), stop.clone())),
        Box::pin(run_when_installed::<Schema>(scope, Arc::clone(&ctx), stop.clone())),
        Box::pin(run_when_installed::<RemoteCluster>(scope, Arc::clone(&ctx), stop.clone())),
        Box::pin(run_when_installed::<Backup>(scope, Arc::clone(&ctx), stop.clone())),
        Box::pin(run_when_installed::<ScheduledBackup>(scope, Arc::clone(&ctx), stop.clone())),
        Box::pin(run_when_installed::<Restore>(scope, Arc::clone(&ctx), stop.clone())),
        Box::pin(reconciler::run(clusters, Arc::clone(&ctx), stop.clone())),
        Box::pin(controller::run(topics, Arc::clone(&ctx), stop.clone())),
        Box::pin(reconciler::run(connects, Arc::clone(&ctx), stop.clone())),
        Box::pin(reconciler::run(connectors, Arc::clone(&ctx), stop.clone())),
        Box::pin(reconciler::run(apps, Arc::clone(&ctx), stop.clone())),
        Box::pin(reconciler::run(rebalances, Arc::clone(&ctx), stop.clone())),
        Box::pin(reconciler::run(users, Arc::clone(&ctx), stop.clone())),
    ];
    match webhook_sync {
        Some(webhook_sync) => tokio::select! {
            _ = join_all(tasks) => {}
            () = forever(webhook_sync) => {}
        },
        None => drop(join_all(tasks).await),
    }
    Ok(())
}

/// Runs the SchemaRegistry controller once its CRD is installed.
async fn run_registry_controller(scope: &Scope, ctx: Arc<Context>, stop: CancellationToken) {
    if stop.run_until_cancelled(definitions::wait_for::<SchemaRegistry>(scope)).await.is_none() {
        return;
    }
    let registries = scope.controller::<SchemaRegistry>();
    let of_cluster =
        ignoring_restore_points(on_change(registries.store(), |r: &SchemaRegistry| {
            &r.spec.cluster_ref.name
        }));
    let registries =
        scope.owning_workers(registries).watches(scope.api::<Cluster>(), any(), of_cluster);
    reconciler::run(registries, ctx, stop).await;
}

/// Runs the controller of a kind that needs no other watches, once its CRD is installed.
async fn run_when_installed<K: Reconcile>(
    scope: &Scope,
    ctx: Arc<Context>,
    stop: CancellationToken,
) {
    if stop.run_until_cancelled(definitions::wait_for::<K>(scope)).await.is_some() {
        reconciler::run(scope.controller::<K>(), ctx, stop).await;
    }
}

/// Fails if the definition of a kind is missing.
async fn require_crd<K: Namespaced>(scope: &Scope, kind: &'static str) -> Result<(), RunError> {
    definitions::check::<K>(scope).await.map_err(|error| RunError::Definitions(kind, error))
}

/// Never completes, so that a finished task does not stop the controllers.
async fn forever(task: impl Future<Output = ()>) {
    task.await;
    std::future::pending::<()>().await;
}

#[cfg(test)]
mod tests;
