//! Copies the SQL of a cluster's apps, from which gateways derive the columns of views.
//!
//! The SQL comes from the workers' ConfigMap instead of the StreamsApp, so that an edit that the
//! operator has rejected does not change the columns of a running view.
//!
//! A tenant controls the objects in its namespace. Its documents therefore have a `topicPrefix`,
//! outside of which the gateway ignores their relations. Other namespaces are not read.

use crds::RemoteCluster;
use crds::cluster::resource::Cluster;
use crds::cluster::sql_endpoint::DEFINITIONS_KIND;
use crds::cluster::tenant::Tenant;
use crds::streams_app::resource::StreamsApp;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use super::config_map::Candidates;
use super::{Documents, document};
use crate::kubernetes::labels::COMPONENT;
use crate::kubernetes::{KubeError, api};
use crate::names::streams_app as names;
use crate::reconciler::Context;

/// The limits in the schema of a StreamsApp. A ConfigMap that a tenant has edited could otherwise
/// exceed those of a gateway's YAML parser.
const MAX_FUNCTIONS: usize = 64;
const MAX_PARAMETERS: usize = 64;

/// The definitions of one reconcile. They are read once, and only if a gateway needs them.
pub(crate) struct Definitions<'a> {
    ctx: &'a Context,
    cluster: &'a Cluster,
    apps: OnceCell<Apps>,
}

/// One document for each SQL app.
struct Apps {
    own: Candidates,
    by_tenant: Vec<Candidates>,
}

impl<'a> Definitions<'a> {
    pub(crate) fn new(ctx: &'a Context, cluster: &'a Cluster) -> Self {
        Self { ctx, cluster, apps: OnceCell::new() }
    }

    /// Appends the definitions. Those of the Cluster's namespace have the first claim on space.
    pub(super) async fn append_to(&self, documents: &mut Documents) -> Result<(), KubeError> {
        let apps = self.apps.get_or_try_init(|| Box::pin(self.read())).await?;
        documents.push_shared(std::slice::from_ref(&apps.own));
        documents.push_shared(&apps.by_tenant);
        Ok(())
    }

    async fn read(&self) -> Result<Apps, KubeError> {
        let namespace = self.cluster.namespace().unwrap_or_default();
        let own = self.read_apps(&namespace, &[self.cluster.name_any()], "").await?;

        let mut by_tenant = Vec::new();
        for tenant in self.cluster.spec.security.iter().flat_map(|security| &security.tenants) {
            if tenant.namespace == namespace || !self.ctx.config.watches(&tenant.namespace) {
                continue;
            }
            match self.read_tenant(tenant).await {
                // The operator runs without access to the namespace, or without RemoteClusters.
                Err(failure) if matches!(failure.code(), Some(403 | 404)) => {}
                documents => by_tenant.push(documents?),
            }
        }
        Ok(Apps { own, by_tenant })
    }

    async fn read_tenant(&self, tenant: &Tenant) -> Result<Candidates, KubeError> {
        let host = json!({"name": self.cluster.name_any(), "namespace": self.cluster.namespace()});
        let mut remotes = Vec::new();
        api::for_each::<RemoteCluster>(&self.ctx.client, &tenant.namespace, |remote| {
            if remote.data["spec"]["clusterRef"] == host {
                remotes.push(remote.name_any());
            }
        })
        .await?;
        if remotes.is_empty() {
            return Ok(Candidates::default());
        }
        self.read_apps(&tenant.namespace, &remotes, &tenant.prefix).await
    }

    /// Returns the definitions of a namespace's SQL apps that refer to one of `clusters`.
    async fn read_apps(
        &self,
        namespace: &str,
        clusters: &[String],
        topic_prefix: &str,
    ) -> Result<Candidates, KubeError> {
        let selector = format!("{COMPONENT}={}", names::labels("").component);
        let mut candidates = Candidates::default();
        api::for_each_config_map(&self.ctx.client, namespace, &selector, |map| {
            if let Some(app) = sql_app(map)
                && clusters.contains(&app.spec.cluster_ref.name)
            {
                candidates.push(definition(&app, namespace, topic_prefix));
            }
        })
        .await?;
        Ok(candidates)
    }
}

/// Returns the SQL app in a ConfigMap, as its workers read it.
fn sql_app(map: &DynamicObject) -> Option<StreamsApp> {
    let text = map.data["data"][names::APP_FILE].as_str()?;
    let app: StreamsApp = serde_json::from_str(text).ok()?;
    let is_current = map.name_any() == names::common(app.metadata.name.as_ref()?);
    let functions = &app.spec.functions;
    let is_valid = functions.len() <= MAX_FUNCTIONS
        && functions.iter().all(|function| function.params.len() <= MAX_PARAMETERS);
    (is_current && is_valid && app.spec.sql.is_some()).then_some(app)
}

/// Formats what the columns depend on. The bodies of functions and the registry's URL are omitted,
/// because they can contain secrets, and a gateway must not connect to an address that an app names.
fn definition(app: &StreamsApp, namespace: &str, topic_prefix: &str) -> String {
    let functions = app.spec.functions.iter();
    let signatures: Vec<Value> = functions
        .map(|it| json!({"name": it.name, "params": it.params, "returns": it.returns}))
        .collect();
    let parallelism = app.spec.processing.as_ref().and_then(|processing| processing.parallelism);
    document(&json!({
        "kind": DEFINITIONS_KIND,
        "metadata": {"name": app.name_any(), "namespace": namespace},
        "spec": {
            "sql": app.spec.sql,
            "functions": signatures,
            "processing": {"parallelism": parallelism},
            "schemaRegistry": app.spec.schema_registry.as_ref().map(|_| json!({})),
            "topicPrefix": topic_prefix,
        },
    }))
}
