//! Builds the console's objects. No I/O.

use crds::cluster::console::{Console, PORT};
use k8s_openapi::api::core::v1::{ExecAction, PodTemplateSpec};

use super::public_access;
use crate::controllers::cluster::gateway::{Children, Documents, Gateway, Prepared, Workload};
use crate::names::console as names;
use crate::workload::{self, Image};

const NAMED_PORT: (&str, i32) = ("console", PORT as i32);
/// Sessions are in memory.
const REPLICAS: i32 = 1;

pub(super) fn build(
    gateway: &Gateway<'_>,
    spec: &Console,
    prepared: &Prepared,
    resources: Documents,
) -> Children {
    let is_public = prepared.login.is_some() && spec.public_url.is_some();
    let image_source =
        prepared.image_source().filter(|set| !is_public || public_access::is_enabled(set));
    let image = Image::choose(spec.image.as_deref(), image_source, &gateway.ctx.config.image);
    let template = template(gateway, spec, prepared, image.name.clone());
    Children {
        resources,
        service: gateway.service(NAMED_PORT),
        ingress: vec![gateway.client_rule(PORT.into())],
        set: gateway.stateful_set(prepared, template, &image, REPLICAS),
    }
}

fn template(
    gateway: &Gateway<'_>,
    spec: &Console,
    prepared: &Prepared,
    image: String,
) -> PodTemplateSpec {
    let has_login = prepared.login.is_some();
    let workload = Workload {
        container: names::CONTAINER,
        command: "console",
        image,
        port: NAMED_PORT,
        health_port: PORT.into(),
        resources: workload::resources(spec.resources.as_ref(), ["10m", "32Mi"], "512Mi"),
    };
    let mut pod = gateway.pod(prepared, workload);
    pod.args.extend(spec.read_only.then(|| "--read-only".to_owned()));
    if has_login {
        public_access::add_to(&mut pod, &gateway.cluster.spec, spec);
    }
    // Otherwise, a user on the network could create a connector that exfiltrates the Secrets.
    if spec.read_only || !has_login {
        let cluster = gateway.labels.owner.to_owned();
        pod.extra_labels.insert(names::CONNECT_CLIENT_KEY.to_owned(), cluster);
    }
    let mut template = pod.template();
    if !has_login {
        probe_with_command(&mut template);
    }
    template
}

/// Replaces the HTTP probes, since the kubelet cannot reach a pod's loopback.
fn probe_with_command(template: &mut PodTemplateSpec) {
    let containers = template.spec.iter_mut().flat_map(|pod| &mut pod.containers);
    let probes = containers
        .flat_map(|it| [&mut it.startup_probe, &mut it.liveness_probe, &mut it.readiness_probe]);
    for probe in probes.flatten() {
        let url = format!("http://127.0.0.1:{PORT}{}", Gateway::HEALTH_PATH);
        let command = Some(vec!["/vltava".to_owned(), "http".to_owned(), url]);
        probe.http_get = None;
        probe.exec = Some(ExecAction { command });
    }
}
