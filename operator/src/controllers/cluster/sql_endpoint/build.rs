//! Builds the endpoint's objects. No I/O.

use crds::cluster::sql_endpoint::{EffectiveLimits, PORT, SqlEndpoint};
use k8s_openapi::api::core::v1::PodTemplateSpec;
use kube::ResourceExt as _;

use super::validate::Desired;
use crate::controllers::cluster::gateway::{Children, Documents, Gateway, Prepared, Workload};
use crate::controllers::cluster::security;
use crate::names::{schema_registry, sql_endpoint as names};
use crate::workload::{self, ADMIN_PORT, Image};

/// A service mesh infers the protocol from this name.
const NAMED_PORT: (&str, i32) = ("tcp-postgresql", PORT as i32);

pub(super) fn build(
    gateway: &Gateway<'_>,
    (spec, desired): (&SqlEndpoint, &Desired<'_>),
    prepared: &Prepared,
    resources: Documents,
) -> Children {
    let default_image = &gateway.ctx.config.image;
    let image = Image::choose(spec.image.as_deref(), prepared.image_source(), default_image);
    let template = template(gateway, (spec, desired), prepared, image.name.clone());
    let mut service = gateway.service(NAMED_PORT);
    // A client cancels a query over a second connection, which must reach the same instance.
    service.spec.get_or_insert_default().session_affinity = Some("ClientIP".to_owned());
    Children {
        resources,
        service,
        ingress: vec![
            gateway.client_rule(PORT.into()),
            security::metrics_rule(ADMIN_PORT, &gateway.network()),
        ],
        set: gateway.stateful_set(prepared, template, &image, spec.replicas),
    }
}

fn template(
    gateway: &Gateway<'_>,
    (spec, desired): (&SqlEndpoint, &Desired<'_>),
    prepared: &Prepared,
    image: String,
) -> PodTemplateSpec {
    let has_login = prepared.login.is_some();
    let memory_limit = format!("{}Mi", desired.memory_mib);
    let workload = Workload {
        container: names::CONTAINER,
        command: "sql-endpoint",
        image,
        port: NAMED_PORT,
        health_port: ADMIN_PORT,
        resources: workload::resources(spec.resources.as_ref(), ["100m", "256Mi"], &memory_limit),
    };
    let mut pod = gateway.pod(prepared, workload);
    pod.spread_zones = true;
    pod.ports.push(("admin", ADMIN_PORT));
    pod.args.push(format!("--admin-listen=0.0.0.0:{ADMIN_PORT}"));
    if has_login && let Some(listener) = desired.token_listener {
        pod.args.push(format!("--user-claim={}", listener.user_claim()));
    }
    if let Some(registry) = &spec.schema_registry_ref {
        let namespace = gateway.cluster.namespace().unwrap_or_default();
        let url = schema_registry::url(&registry.name, &namespace);
        let url = if has_login { url.replacen("http:", "https:", 1) } else { url };
        pod.args.push(format!("--registry={url}"));
    }
    pod.args.extend(limit_flags(&desired.limits));
    pod.args.extend(spec.log_statements.then(|| "--log-statements".to_owned()));
    pod.template()
}

/// Passes the defaults too, since the memory limit depends on them and another image has its own.
fn limit_flags(limits: &EffectiveLimits) -> [String; 6] {
    [
        format!("--query-memory={}Ki", limits.query_memory_bytes >> 10),
        format!("--query-timeout-seconds={}", limits.timeout_seconds),
        format!("--result-size={}Ki", limits.result_bytes >> 10),
        format!("--queries={}", limits.queries),
        format!("--queries-per-user={}", limits.queries_per_user),
        format!("--index-memory={}Ki", limits.index_memory_bytes >> 10),
    ]
}
