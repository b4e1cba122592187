//! Services.

use crds::Reason;
use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use crate::context::Context;
use crate::labels::Map;
use crate::verdict::Verdict;

/// Builds a Service for all ready pods.
pub(crate) fn service(metadata: ObjectMeta, selector: Map, ports: &[(&str, i32)]) -> Service {
    let port = |(name, number): &(&str, i32)| ServicePort {
        name: Some((*name).to_owned()),
        port: *number,
        target_port: Some(IntOrString::Int(*number)),
        protocol: Some("TCP".to_owned()),
        ..Default::default()
    };
    Service {
        metadata,
        spec: Some(ServiceSpec {
            selector: Some(selector),
            ports: Some(ports.iter().map(port).collect()),
            ..Default::default()
        }),
        ..Default::default()
    }
}

/// Builds a headless Service that includes unready pods.
pub(crate) fn headless(metadata: ObjectMeta, selector: Map, ports: &[(&str, i32)]) -> Service {
    let mut service = service(metadata, selector, ports);
    if let Some(spec) = &mut service.spec {
        spec.cluster_ip = Some("None".to_owned());
        spec.publish_not_ready_addresses = Some(true);
    }
    service
}

/// Checks that the Service responds, since its endpoints lag pod readiness.
pub(crate) async fn ask_service(ctx: &Context, url: &str, replicas: i32) -> Verdict {
    let answer = ctx.http.get(format!("{url}/readyz")).send().await;
    match answer.and_then(reqwest::Response::error_for_status) {
        Ok(_) if replicas == 1 => Verdict::ready("1 instance serves".to_owned()),
        Ok(_) => Verdict::ready(format!("{replicas} instances serve")),
        Err(error) => Verdict::working(
            Reason::EndpointNotReady,
            format!("the instances do not answer at {url}: {}", error.without_url()),
        ),
    }
}
