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
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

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
    own: Vec<String>,
    by_tenant: Vec<Vec<String>>,
}

impl<'a> Definitions<'a> {
    pub(crate) fn new(ctx: &'a Context, cluster: &'a Cluster) -> Self {
        Self { ctx, cluster, apps: OnceCell::new() }
    }

    /// Appends the definitions. Those of the Cluster's namespace have the first claim on space.
    pub(crate) async fn append_to(&self, documents: &mut Documents) -> Result<(), KubeError> {
        let apps = self.apps.get_or_try_init(|| Box::pin(self.read())).await?;
        for app in &apps.own {
            documents.push(app);
        }
        documents.push_shared(&apps.by_tenant);
        Ok(())
    }

    async fn read(&self) -> Result<Apps, KubeError> {
        let name = self.cluster.name_any();
        let namespace = self.cluster.namespace().unwrap_or_default();
        let mut own = self.sql_apps(&namespace).await?;
        own.retain(|app| app.spec.cluster_ref.name == name);
        let own = own.iter().map(|app| definition(app, &namespace, "")).collect();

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

    async fn read_tenant(&self, tenant: &Tenant) -> Result<Vec<String>, KubeError> {
        let mut apps = self.sql_apps(&tenant.namespace).await?;
        if apps.is_empty() {
            return Ok(Vec::new());
        }
        let host = json!({"name": self.cluster.name_any(), "namespace": self.cluster.namespace()});
        let mut remotes = Vec::new();
        api::for_each::<RemoteCluster>(&self.ctx.client, &tenant.namespace, |remote| {
            if remote.data["spec"]["clusterRef"] == host {
                remotes.push(remote.name_any());
            }
        })
        .await?;
        apps.retain(|app| remotes.contains(&app.spec.cluster_ref.name));
        Ok(apps.iter().map(|app| definition(app, &tenant.namespace, &tenant.prefix)).collect())
    }

    /// Returns a namespace's SQL apps as their workers read them.
    async fn sql_apps(&self, namespace: &str) -> Result<Vec<StreamsApp>, KubeError> {
        let selector = format!("{COMPONENT}={}", names::labels("").component);
        let maps = api::list::<ConfigMap>(&self.ctx.client, namespace, &selector).await?;
        let parse = |map: &ConfigMap| {
            let text = map.data.as_ref()?.get(names::APP_FILE)?;
            let app: StreamsApp = serde_json::from_str(text).ok()?;
            let is_current = map.name_any() == names::common(app.metadata.name.as_ref()?);
            let functions = &app.spec.functions;
            let is_valid = functions.len() <= MAX_FUNCTIONS
                && functions.iter().all(|function| function.params.len() <= MAX_PARAMETERS);
            (is_current && is_valid && app.spec.sql.is_some()).then_some(app)
        };
        Ok(maps.iter().filter_map(parse).collect())
    }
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
