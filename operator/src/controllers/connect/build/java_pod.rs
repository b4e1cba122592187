//! The pods of Apache Kafka's workers, and the pod that tries their plugins.
//!
//! | Container | Image | Purpose |
//! |---|---|---|
//! | `prepare` (init) | Vltava | Downloads the plugins, and writes the properties, key stores and start script |
//! | `connect` | Kafka | The worker, whose REST API listens only on loopback |
//! | `proxy` | Vltava | Authenticates and forwards REST requests, and serves the probes |
//!
//! Each is derived from the container of a Vltava worker, and thus has the variables, mounts and
//! security context of `spec.pod`.

use k8s_openapi::api::core::v1::{
    Container, ImageVolumeSource, PodSpec, PodTemplateSpec, Volume, VolumeMount,
};
use serde_json::json;

use super::super::java::{Java, PLUGINS_HASH, PROXY};
use super::super::validate::Desired;
use crate::names::connect::VOLUME;
use crate::workload::credentials::SECRET_DIR;
use crate::workload::{self, CONFIG_DIR, DATA_DIR, PodPlan, empty_volume, mount};

/// Name of the trial's last container.
pub(crate) const CHECK: &str = "check";

const SUBCOMMAND: &str = "connect-java";
const WORK_VOLUME: &str = "vltava-work";
const WORK_DIR: &str = "/run/vltava";
/// Directory of the downloads, on the data volume.
const CACHE_DIR: &str = "plugins";
/// Has a directory for each plugin image, named after its index in `spec.plugins`.
const IMAGES_DIR: &str = "/opt/vltava/images";
/// The flags of a Vltava worker that both `prepare` and `proxy` take.
const WORKER_FLAGS: [&str; 5] =
    ["--advertise-url=", "--bootstrap=", "--command-config=", "--config=", "--group-id="];

/// Converts the plan of a Vltava worker.
pub(super) fn template(desired: &Desired, java: &Java, mut plan: PodPlan<'_>) -> PodTemplateSpec {
    let flags = |names: &[&str]| -> Vec<String> {
        let is_named = |arg: &&String| names.iter().any(|name| arg.starts_with(name));
        plan.args.iter().filter(is_named).cloned().collect()
    };
    let prepare_flags = [flags(&WORKER_FLAGS), fetch_flags(java)].concat();
    let proxy_flags = [flags(&WORKER_FLAGS), flags(&["--rest-listen="])].concat();
    plan.resources = workload::resources(desired.resources.as_ref(), ["100m", "1Gi"], "2Gi");
    plan.annotations.insert(PLUGINS_HASH.to_owned(), java.plugins_hash.clone());
    desired.certificates.add_to(&mut plan);
    add_volumes(java, &mut plan);

    let mut template = desired.pod.apply_to(plan.template());
    let pod = template.spec.get_or_insert_default();
    let base = pod.containers.first().cloned().unwrap_or_default();
    workload::adapt_to_third_party(pod);
    for worker in &mut pod.containers {
        worker.command = Some(script("worker"));
        // Kafka's only health check fails during a broker outage, so there is no liveness probe.
        worker.readiness_probe.clone_from(&base.readiness_probe);
        restrict_mounts(worker.volume_mounts.get_or_insert_default());
    }
    let prepare = vltava_container(java, &base, "prepare", prepare_flags);
    pod.init_containers.get_or_insert_default().push(prepare);
    let proxy = vltava_container(java, &base, PROXY, proxy_flags);
    pod.containers.push(Container {
        ports: base.ports,
        startup_probe: base.startup_probe,
        liveness_probe: base.liveness_probe,
        ..proxy
    });
    template
}

/// Derives a pod that downloads and loads the plugins of `worker`, and exits. It has neither the
/// worker's credentials and volume nor the labels that its Services select.
pub(crate) fn trial(desired: &Desired, java: &Java, worker: PodSpec) -> PodTemplateSpec {
    let mut scan = Container {
        name: "scan".to_owned(),
        command: Some(script("scan")),
        readiness_probe: None,
        ..worker.containers.first().cloned().unwrap_or_default()
    };
    // The pod runs in addition to the workers, so it reserves less than they do.
    scan.resources.get_or_insert_default().requests =
        workload::resources(None, ["10m", "128Mi"], "").requests;
    scan.env.get_or_insert_default().retain(|it| !it.name.starts_with("VLTAVA_"));
    let mounts = scan.volume_mounts.get_or_insert_default();
    mounts.retain(|it| {
        it.mount_path != CONFIG_DIR && ![VOLUME, WORK_VOLUME].contains(&it.name.as_str())
    });
    mounts.extend([mount(VOLUME, DATA_DIR, false), mount(WORK_VOLUME, WORK_DIR, false)]);

    let mut volumes = vec![empty_volume(VOLUME)];
    for volume in worker.volumes.iter().flatten() {
        if volume.persistent_volume_claim.is_some() {
            // A worker on another node may have attached it.
            volumes.push(empty_volume(&volume.name));
        } else if mounts.iter().any(|it| it.name == volume.name) {
            volumes.push(volume.clone());
        }
    }
    let fetch = vltava_container(java, &scan, "fetch", fetch_flags(java));
    let mut spec = PodSpec {
        containers: vec![vltava_container(java, &scan, CHECK, work_flags())],
        init_containers: Some(vec![fetch, scan]),
        restart_policy: Some("Never".to_owned()),
        topology_spread_constraints: None,
        volumes: Some(volumes),
        ..worker
    };
    spec.affinity.get_or_insert_default().pod_anti_affinity = None;
    // The labels of `spec.pod` may be those that a NetworkPolicy allows to download.
    let metadata = desired.pod.apply_to(PodTemplateSpec::default()).metadata;
    PodTemplateSpec { metadata, spec: Some(spec) }
}

/// Keeps a connector that accesses files from reading the private key and from adding code.
fn restrict_mounts(mounts: &mut Vec<VolumeMount>) {
    // `prepare` copies the key to a store with a password.
    mounts.retain(|it| ![SECRET_DIR, WORK_DIR].contains(&it.mount_path.as_str()));
    mounts.push(mount(WORK_VOLUME, WORK_DIR, true));
    let cache = mount(VOLUME, &format!("{DATA_DIR}/{CACHE_DIR}"), true);
    mounts.push(VolumeMount { sub_path: Some(CACHE_DIR.to_owned()), ..cache });
}

fn add_volumes(java: &Java, plan: &mut PodPlan<'_>) {
    plan.volumes.push(empty_volume(WORK_VOLUME));
    plan.mounts.push(mount(WORK_VOLUME, WORK_DIR, false));
    for (index, plugin) in java.plugins.iter().enumerate().filter(|(_, it)| it.image.is_some()) {
        let name = format!("vltava-plugin-{index}");
        // As for containers, a node reuses the image that it has.
        let source = ImageVolumeSource {
            reference: plugin.image.clone(),
            pull_policy: Some("IfNotPresent".to_owned()),
        };
        plan.mounts.push(mount(&name, &format!("{IMAGES_DIR}/{index}"), true));
        plan.volumes.push(Volume { name, image: Some(source), ..Default::default() });
    }
}

/// Builds a container that is named after the command that it runs.
fn vltava_container(java: &Java, base: &Container, command: &str, flags: Vec<String>) -> Container {
    let mut resources = workload::resources(None, ["10m", "32Mi"], "256Mi");
    // A quota on CPU limits requires one on every container.
    let cpu_limit = base.resources.as_ref().and_then(|it| it.limits.as_ref()?.get("cpu"));
    resources
        .limits
        .get_or_insert_default()
        .extend(cpu_limit.map(|it| ("cpu".to_owned(), it.clone())));
    Container {
        name: command.to_owned(),
        image: Some(java.vltava_image.clone()),
        image_pull_policy: base.image_pull_policy.clone(),
        args: Some([vec![SUBCOMMAND.to_owned(), command.to_owned()], flags].concat()),
        env: base.env.clone(),
        env_from: base.env_from.clone(),
        resources: Some(resources),
        security_context: base.security_context.clone(),
        termination_message_policy: base.termination_message_policy.clone(),
        volume_mounts: base.volume_mounts.clone(),
        ..Default::default()
    }
}

fn script(mode: &str) -> Vec<String> {
    vec!["sh".to_owned(), format!("{WORK_DIR}/run.sh"), mode.to_owned()]
}

fn work_flags() -> Vec<String> {
    vec![format!("--work-dir={WORK_DIR}"), "--termination-log=/dev/termination-log".to_owned()]
}

fn fetch_flags(java: &Java) -> Vec<String> {
    let mut flags = work_flags();
    flags.push(format!("--cache-dir={DATA_DIR}/{CACHE_DIR}"));
    // The kubelet would expand `$(NAME)` in a URL.
    flags
        .extend(java.plugins.iter().map(|it| format!("--plugin={}", json!(it)).replace('$', "$$")));
    flags
}
