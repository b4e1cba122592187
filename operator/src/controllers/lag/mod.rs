//! Copies consumer lag from the brokers' metrics to the status of Connectors and StreamsApps,
//! and scales those that have `spec.autoscaling`.
//!
//! This runs outside the reconcilers, so that one scrape serves all resources of a cluster and a
//! slow broker delays no reconcile.

mod autoscale;
mod consumer;
mod scrape;

use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, Instant};

use crds::cluster::resource::Cluster;
use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use crds::streams_app::resource::StreamsApp;
use kube::ResourceExt as _;
use kube::runtime::reflector::{ObjectRef, Store};

use self::consumer::{Consumer, History};
use self::scrape::Groups;
use crate::controllers::connector;
use crate::kubernetes::Guarded;
use crate::names::cluster as names;
use crate::reconciler::{Context, remote};

const SCRAPE_INTERVAL: Duration = Duration::from_secs(15);

/// Returns the metrics URL for a cluster name, broker id and namespace.
type MetricsUrl<'a> = &'a (dyn Fn(&str, i32, &str) -> String + Sync);

/// Publishes the lag of the resources in the controllers' caches.
pub(crate) struct Publisher {
    pub(crate) clusters: Store<Guarded<Cluster>>,
    pub(crate) connects: Store<Guarded<Connect>>,
    pub(crate) connectors: Store<Guarded<Connector>>,
    pub(crate) apps: Store<Guarded<StreamsApp>>,
}

impl Publisher {
    /// Runs until it is dropped.
    pub(crate) async fn run(self, ctx: &Context) {
        let mut history = HashMap::new();
        loop {
            tokio::time::sleep(SCRAPE_INTERVAL).await;
            self.publish(ctx, &names::metrics_url, &mut history, Instant::now()).await;
        }
    }

    /// Scrapes each cluster that has consumers, and updates them. `history` is indexed by UID.
    async fn publish(
        &self,
        ctx: &Context,
        url: MetricsUrl<'_>,
        history: &mut HashMap<String, History>,
        now: Instant,
    ) {
        let mut previous = std::mem::take(history);
        for ((namespace, name), consumers) in self.consumers(ctx) {
            let groups = self.groups(ctx, url, (&namespace, &name)).await.unwrap_or_default();
            for consumer in consumers {
                let mut consumer_history = previous.remove(&consumer.uid).unwrap_or_default();
                if let Err(error) = consumer.update(ctx, &groups, &mut consumer_history, now).await
                {
                    tracing::warn!(namespace, %error, "cannot act on consumer lag");
                }
                history.insert(consumer.uid, consumer_history);
            }
        }
    }

    /// Returns the groups of a Cluster or of a tenant.
    async fn groups(
        &self,
        ctx: &Context,
        url: MetricsUrl<'_>,
        (namespace, name): (&str, &str),
    ) -> Option<Groups> {
        if let Some(cluster) = self.clusters.get(&ObjectRef::new(name).within(namespace)) {
            return Some(scrape::scrape(&ctx.http, cluster.0.as_ref().ok()?, url).await);
        }
        let remote = remote::get(ctx, namespace, name).await.ok()??;
        let (cluster, tenant) = remote::host(&remote, ctx).await.ok()??;
        let mut groups = scrape::scrape(&ctx.http, &cluster, url).await;
        groups.confine(&tenant.prefix);
        Some(groups)
    }

    /// Returns the apps and sinks, by the namespace and name of their Cluster.
    fn consumers(&self, ctx: &Context) -> BTreeMap<(String, String), Vec<Consumer>> {
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for app in self.apps.state().iter().flat_map(|app| &app.0) {
            let cluster = (app.namespace().unwrap_or_default(), app.spec.cluster_ref.name.clone());
            all.entry(cluster).or_default().push(Consumer::of_app(app, ctx.apps));
        }
        for sink in self.connectors.state().iter().flat_map(|connector| &connector.0) {
            let namespace = sink.namespace().unwrap_or_default();
            if let Some(group) = connector::consumer_group(sink)
                && let Some(name) = sink.connect_name()
                && let Some(connect) = self.connects.get(&ObjectRef::new(&name).within(&namespace))
                && let Ok(connect) = &connect.0
            {
                let cluster = (namespace, connect.spec.cluster_ref.name.clone());
                all.entry(cluster).or_default().push(Consumer::of_sink(sink, group));
            }
        }
        all
    }
}

#[cfg(test)]
mod tests;
