//! Builds the proxy's objects, without I/O.

use std::collections::BTreeMap;

use crds::cluster::resource::Cluster;
use crds::cluster::rest_proxy::{PORT, RestProxy};
use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::{Resource as _, ResourceExt as _};

use super::CONTAINER;
use crate::config::OperatorConfig;
use crate::controllers::cluster::companion::{Children, Live};
use crate::controllers::cluster::security;
use crate::controllers::user::Permissions;
use crate::controllers::user::worker::Login;
use crate::names::rest_proxy as names;
use crate::workload::{self, Image, PodExtras, PodPlan, Probes, StatefulSetPlan, hash};

/// Grace period for finishing requests and leaving consumer groups.
const GRACE_S: i64 = 30;
const PORTS: [(&str, i32); 1] = [("rest", PORT as i32)];

pub(super) fn build(
    object: &Cluster,
    (spec, extras): (&RestProxy, &PodExtras),
    live: &Live,
    config: &OperatorConfig,
) -> Children {
    let name = object.name_any();
    let namespace = object.namespace().unwrap_or_default();
    let labels = names::labels(&name);
    let meta = |name| labels.meta(name, &namespace, object.controller_owner_ref(&()));
    let login = live.login.login(live.set.as_ref());
    let image_source =
        if live.is_upgrade_due { None } else { live.login.image_source(live.set.as_ref()) };
    let image = Image::choose(spec.image.as_deref(), image_source, &config.image);
    let set = StatefulSetPlan {
        meta: ObjectMeta { annotations: Some(image.annotation()), ..meta(names::common(&name)) },
        selector: labels.selector(),
        replicas: spec.replicas,
        service: names::headless(&name),
        template: extras.apply_to(template((&name, &namespace), spec, login.as_ref(), image.name)),
        claims: Vec::new(),
        delete_claims: false,
    };
    let network = object.spec.security.as_ref().and_then(|it| it.network_policy.clone());
    let requires_authentication = login.is_some_and(|login| !login.is_optional);
    let rule = security::proxy_rule(
        PORT.into(),
        &network.unwrap_or_default(),
        requires_authentication,
        &config.own_namespace,
    );
    let policy = security::ingress_policy(meta(names::common(&name)), labels, vec![rule]);
    Children {
        policy: live.brokers_have_policy.then_some(policy),
        services: vec![
            workload::headless(meta(names::headless(&name)), labels.selector(), &PORTS),
            workload::service(meta(names::common(&name)), labels.selector(), &PORTS),
        ],
        set: set.object(),
        permissions: Permissions::of_workers(),
    }
}

fn template(
    (name, namespace): (&str, &str),
    spec: &RestProxy,
    login: Option<&Login>,
    image: String,
) -> PodTemplateSpec {
    let args = args((name, namespace), spec, login);
    let mut pod = PodPlan {
        labels: names::labels(name),
        extra_labels: BTreeMap::new(),
        annotations: BTreeMap::new(),
        config_hash: hash::of(args.iter().map(String::as_str)),
        service_account: crate::names::cluster::common(name),
        container: CONTAINER,
        image,
        args,
        env: Vec::new(),
        ports: PORTS.into(),
        probes: Probes { port: PORT.into(), live: "/livez", ready: "/readyz" },
        resources: workload::resources(spec.resources.as_ref(), ["50m", "64Mi"], "512Mi"),
        volumes: Vec::new(),
        mounts: Vec::new(),
        grace_s: GRACE_S,
        spread_zones: true,
        logs_on_error: true,
    };
    if let Some(login) = login {
        login.add_to(&mut pod);
    }
    pod.template()
}

fn args((name, namespace): (&str, &str), spec: &RestProxy, login: Option<&Login>) -> Vec<String> {
    // This address serves anonymous callers while they are allowed. The login file has the
    // authenticated listener.
    let bootstrap = match login {
        Some(login) if !login.is_optional => login.bootstrap.clone(),
        _ => crate::names::cluster::bootstrap(name, namespace),
    };
    let mut args = vec![
        "rest".to_owned(),
        format!("--bootstrap={bootstrap}"),
        format!("--listen=0.0.0.0:{PORT}"),
    ];
    // A single instance echoes the request's host, which also works externally. The kubelet expands
    // `$(POD_NAME)`.
    if spec.replicas > 1 {
        args.push(format!(
            "--advertise-url={}",
            names::instance_url(name, namespace, "$(POD_NAME)")
        ));
    }
    if let Some(registry) = &spec.schema_registry_ref {
        args.push(format!(
            "--registry-url={}",
            crate::names::schema_registry::url(&registry.name, namespace)
        ));
    }
    args
}
