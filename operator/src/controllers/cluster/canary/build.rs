//! Builds the canary's objects. No I/O.

use crds::cluster::canary::{Canary, PORT, TOPIC};
use crds::cluster::resource::Cluster;
use crds::user::AclOperation::{Create, Delete, Read, Write};
use crds::user::AclResourceType::Topic;
use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::{Resource as _, ResourceExt as _};

use crate::config::OperatorConfig;
use crate::controllers::cluster::companion::{Children, Live, inherit_pull_secrets};
use crate::controllers::cluster::security;
use crate::controllers::user::Permissions;
use crate::controllers::user::worker::Login;
use crate::kubernetes::labels::Map;
use crate::names::canary as names;
use crate::workload::{self, Image, PodExtras, PodPlan, Probes, StatefulSetPlan, hash};

/// Succeeds without the brokers, since the canary must keep running during their outage.
const HEALTH_PATH: &str = "/healthz";

pub(super) fn build(
    cluster: &Cluster,
    (spec, extras): (&Canary, &PodExtras),
    live: &Live,
    config: &OperatorConfig,
) -> Children {
    let name = cluster.name_any();
    let namespace = cluster.namespace().unwrap_or_default();
    let labels = names::labels(&name);
    let metadata = labels.meta(names::common(&name), &namespace, cluster.controller_owner_ref(&()));
    let login = live.login.login(live.set.as_ref());
    let image_source = if live.is_upgrade_due { None } else { live.set.as_ref() };
    let image = Image::choose(spec.image.as_deref(), image_source, &config.image);
    let set = StatefulSetPlan {
        meta: ObjectMeta { annotations: Some(image.annotation()), ..metadata.clone() },
        selector: labels.selector(),
        replicas: 1,
        service: names::common(&name),
        template: extras.apply_to(template(cluster, spec, login.as_ref(), image.name)),
        claims: Vec::new(),
        delete_claims: false,
    };
    let network = cluster.spec.security.as_ref().and_then(|it| it.network_policy.clone());
    let rule = security::metrics_rule(PORT.into(), &network.unwrap_or_default());
    let policy =
        live.brokers_have_policy.then(|| security::ingress_policy(metadata, labels, vec![rule]));
    // Describe on the cluster, which all workers have, reveals reassignments and drained brokers.
    let mut permissions = Permissions::of_workers();
    permissions.allow(Topic, TOPIC, &[Create, Delete, Read, Write]);
    Children { policy, services: Vec::new(), set: set.object(), permissions }
}

fn template(
    cluster: &Cluster,
    spec: &Canary,
    login: Option<&Login>,
    image: String,
) -> PodTemplateSpec {
    let name = cluster.name_any();
    let namespace = cluster.namespace().unwrap_or_default();
    let bootstrap = match login {
        Some(login) => login.bootstrap.clone(),
        None => crate::names::cluster::bootstrap(&name, &namespace),
    };
    let mut args = vec![
        "canary".to_owned(),
        format!("--bootstrap={bootstrap}"),
        format!("--listen=0.0.0.0:{PORT}"),
    ];
    args.extend(spec.interval_ms.map(|ms| format!("--interval-ms={ms}")));
    args.extend(spec.timeout_ms.map(|ms| format!("--timeout-ms={ms}")));
    let mut pod = PodPlan {
        labels: names::labels(&name),
        extra_labels: Map::new(),
        annotations: Map::new(),
        config_hash: hash::of(args.iter().map(String::as_str)),
        service_account: crate::names::cluster::common(&name),
        container: names::CONTAINER,
        image,
        args,
        env: Vec::new(),
        ports: vec![("metrics", PORT.into())],
        probes: Probes { port: PORT.into(), live: HEALTH_PATH, ready: HEALTH_PATH },
        resources: workload::resources(spec.resources.as_ref(), ["10m", "32Mi"], "256Mi"),
        volumes: Vec::new(),
        mounts: Vec::new(),
        grace_s: 10,
        spread_zones: false,
        logs_on_error: true,
    };
    if let Some(login) = login {
        login.add_to(&mut pod);
    }
    let mut template = pod.template();
    inherit_pull_secrets(cluster, &mut template);
    template
}
