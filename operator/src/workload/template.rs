//! A pod: one container, under the restricted pod security standard.

use std::collections::BTreeMap;

use crds::Resources;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    Affinity, Capabilities, ConfigMapVolumeSource, Container, ContainerPort, DownwardAPIVolumeFile,
    DownwardAPIVolumeSource, EmptyDirVolumeSource, EnvVar, EnvVarSource, HTTPGetAction,
    ObjectFieldSelector, PodAffinityTerm, PodAntiAffinity, PodSecurityContext, PodSpec,
    PodTemplateSpec, Probe, ResourceRequirements, SeccompProfile, SecurityContext,
    TopologySpreadConstraint, Volume, VolumeMount, WeightedPodAffinityTerm,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::USER_ID;
use crate::kubernetes::labels::{CONFIG_HASH, Labels, ZONE};

/// Policy that uses the log tail when a process writes no termination message.
const LOGS_ON_ERROR: &str = "FallbackToLogsOnError";

#[derive(Clone, Copy, Debug)]
pub(crate) struct Probes {
    pub(crate) port: i32,
    pub(crate) live: &'static str,
    pub(crate) ready: &'static str,
}

#[derive(Debug)]
pub(crate) struct PodPlan<'a> {
    pub(crate) labels: Labels<'a>,
    /// Labels in addition to the owner's.
    pub(crate) extra_labels: BTreeMap<String, String>,
    /// Annotations in addition to the config hash.
    pub(crate) annotations: BTreeMap<String, String>,
    pub(crate) config_hash: String,
    pub(crate) service_account: String,
    pub(crate) container: &'static str,
    pub(crate) image: String,
    pub(crate) args: Vec<String>,
    /// Variables in addition to the pod's name and namespace.
    pub(crate) env: Vec<EnvVar>,
    pub(crate) ports: Vec<(&'static str, i32)>,
    pub(crate) probes: Probes,
    pub(crate) resources: ResourceRequirements,
    pub(crate) volumes: Vec<Volume>,
    pub(crate) mounts: Vec<VolumeMount>,
    /// Seconds from SIGTERM to SIGKILL.
    pub(crate) grace_s: i64,
    /// Whether to add zone spreading and preferred node anti-affinity. Changing it restarts pods.
    pub(crate) spread_zones: bool,
    /// Whether a failed container's log tail is stored in the pod status for the operator.
    pub(crate) logs_on_error: bool,
}

impl PodPlan<'_> {
    /// Builds the template, which does not depend on the operator's version.
    pub(crate) fn template(self) -> PodTemplateSpec {
        let mut labels = self.labels.all();
        labels.extend(self.extra_labels.clone());
        let hostname = "kubernetes.io/hostname";
        let mut spread = vec![self.spread(hostname)];
        if self.spread_zones {
            spread.insert(0, self.spread(ZONE));
        }
        let affinity = self.spread_zones.then(|| self.affinity(hostname));
        let scratch = Volume {
            name: "tmp".to_owned(),
            empty_dir: Some(EmptyDirVolumeSource {
                size_limit: Some(quantity("64Mi")),
                ..Default::default()
            }),
            ..Default::default()
        };
        let mut annotations = self.annotations.clone();
        annotations.insert(CONFIG_HASH.to_owned(), self.config_hash.clone());
        let volumes = self.volumes.iter().cloned().chain([scratch]).collect();
        PodTemplateSpec {
            metadata: Some(ObjectMeta {
                labels: Some(labels),
                annotations: Some(annotations),
                ..Default::default()
            }),
            spec: Some(PodSpec {
                service_account_name: Some(self.service_account.clone()),
                automount_service_account_token: Some(false),
                enable_service_links: Some(false),
                security_context: Some(pod_security()),
                termination_grace_period_seconds: Some(self.grace_s),
                topology_spread_constraints: Some(spread),
                affinity,
                volumes: Some(volumes),
                containers: vec![self.container()],
                ..Default::default()
            }),
        }
    }

    /// Spreads an owner's pods across the topology `key`.
    fn spread(&self, key: &str) -> TopologySpreadConstraint {
        TopologySpreadConstraint {
            max_skew: 1,
            topology_key: key.to_owned(),
            when_unsatisfiable: "ScheduleAnyway".to_owned(),
            label_selector: Some(self.labels.label_selector()),
            ..Default::default()
        }
    }

    /// Spreading only balances counts. Anti-affinity also applies to each pair when nodes are
    /// scarce.
    fn affinity(&self, key: &str) -> Affinity {
        let term = WeightedPodAffinityTerm {
            weight: 100,
            pod_affinity_term: PodAffinityTerm {
                label_selector: Some(self.labels.label_selector()),
                topology_key: key.to_owned(),
                ..Default::default()
            },
        };
        Affinity {
            pod_anti_affinity: Some(PodAntiAffinity {
                preferred_during_scheduling_ignored_during_execution: Some(vec![term]),
                ..Default::default()
            }),
            ..Default::default()
        }
    }

    fn container(self) -> Container {
        let port = |(name, number): (&str, i32)| ContainerPort {
            name: Some(name.to_owned()),
            container_port: number,
            protocol: Some("TCP".to_owned()),
            ..Default::default()
        };
        let scratch = VolumeMount {
            name: "tmp".to_owned(),
            mount_path: "/tmp".to_owned(),
            ..Default::default()
        };
        let pod =
            [field("POD_NAME", "metadata.name"), field("POD_NAMESPACE", "metadata.namespace")];
        let Probes { port: probe_port, live, ready } = self.probes;
        Container {
            name: self.container.to_owned(),
            image: Some(self.image),
            image_pull_policy: Some("IfNotPresent".to_owned()),
            args: Some(self.args),
            termination_message_policy: self.logs_on_error.then(|| LOGS_ON_ERROR.to_owned()),
            env: Some(pod.into_iter().chain(self.env).collect()),
            ports: Some(self.ports.into_iter().map(port).collect()),
            // A broker is live during log recovery, so the 10-minute limit only catches a hung
            // start.
            startup_probe: Some(probe(live, probe_port, 1, 600)),
            liveness_probe: Some(probe(live, probe_port, 10, 6)),
            readiness_probe: Some(probe(ready, probe_port, 2, 3)),
            resources: Some(self.resources),
            security_context: Some(container_security()),
            volume_mounts: Some(self.mounts.into_iter().chain([scratch]).collect()),
            ..Default::default()
        }
    }
}

/// Removes Vltava's arguments, ports and probes from a pod that runs another program. Also enlarges
/// `/tmp`, where a JVM unpacks native libraries at every start.
pub(crate) fn adapt_to_third_party(pod: &mut PodSpec) {
    for container in &mut pod.containers {
        container.args = None;
        container.ports = None;
        container.startup_probe = None;
        container.liveness_probe = None;
        container.readiness_probe = None;
    }
    for volume in pod.volumes.iter_mut().flatten().filter(|volume| volume.name == "tmp") {
        volume.empty_dir.get_or_insert_default().size_limit = Some(quantity("2Gi"));
    }
}

/// Returns an annotation of a StatefulSet's next pod.
pub(crate) fn template_annotation<'a>(set: &'a StatefulSet, key: &str) -> Option<&'a String> {
    set.spec.as_ref()?.template.metadata.as_ref()?.annotations.as_ref()?.get(key)
}

/// The hash of the configuration that a pod, or the pods of a template, run with.
pub(crate) fn config_hash_of(metadata: &ObjectMeta) -> Option<&str> {
    Some(metadata.annotations.as_ref()?.get(CONFIG_HASH)?)
}

/// Returns the configuration hash of a StatefulSet's next pod.
pub(crate) fn template_config_hash(set: &StatefulSet) -> Option<&str> {
    config_hash_of(set.spec.as_ref()?.template.metadata.as_ref()?)
}

/// Returns whether to keep the 0.1.0 template, which lacks [`PodPlan::logs_on_error`]. An
/// operator upgrade must not restart workers, so the template changes only with the image or
/// configuration.
pub(crate) fn keeps_legacy_template(
    live: Option<&PodTemplateSpec>,
    image: &str,
    config_hash: &str,
) -> bool {
    let is_unchanged = |live: &PodTemplateSpec| {
        let worker = live.spec.as_ref()?.containers.first()?;
        let hash = config_hash_of(live.metadata.as_ref()?)?;
        let is_legacy = worker.termination_message_policy.as_deref() != Some(LOGS_ON_ERROR);
        Some(is_legacy && hash == config_hash && worker.image.as_deref() == Some(image))
    };
    live.and_then(is_unchanged) == Some(true)
}

fn probe(path: &str, port: i32, period_s: i32, failures: i32) -> Probe {
    Probe {
        http_get: Some(HTTPGetAction {
            path: Some(path.to_owned()),
            port: IntOrString::Int(port),
            scheme: Some("HTTP".to_owned()),
            ..Default::default()
        }),
        period_seconds: Some(period_s),
        timeout_seconds: Some(3),
        failure_threshold: Some(failures),
        ..Default::default()
    }
}

/// Builds an environment variable from a pod field.
pub(crate) fn field(name: &str, path: &str) -> EnvVar {
    let source = EnvVarSource { field_ref: Some(field_ref(path)), ..Default::default() };
    EnvVar { name: name.to_owned(), value_from: Some(source), ..Default::default() }
}

fn pod_security() -> PodSecurityContext {
    PodSecurityContext {
        run_as_non_root: Some(true),
        run_as_user: Some(USER_ID),
        run_as_group: Some(USER_ID),
        fs_group: Some(USER_ID),
        fs_group_change_policy: Some("OnRootMismatch".to_owned()),
        seccomp_profile: Some(SeccompProfile {
            type_: "RuntimeDefault".to_owned(),
            ..Default::default()
        }),
        ..Default::default()
    }
}

fn container_security() -> SecurityContext {
    SecurityContext {
        allow_privilege_escalation: Some(false),
        read_only_root_filesystem: Some(true),
        run_as_non_root: Some(true),
        capabilities: Some(Capabilities {
            drop: Some(vec!["ALL".to_owned()]),
            ..Default::default()
        }),
        ..Default::default()
    }
}

pub(crate) fn empty_volume(name: &str) -> Volume {
    Volume {
        name: name.to_owned(),
        empty_dir: Some(EmptyDirVolumeSource::default()),
        ..Default::default()
    }
}

pub(crate) fn config_volume(name: &str, config_map: String) -> Volume {
    let source = ConfigMapVolumeSource { name: config_map, ..Default::default() };
    Volume { name: name.to_owned(), config_map: Some(source), ..Default::default() }
}

/// Builds a downward API volume that tracks the pod's labels.
pub(crate) fn labels_volume(name: &str, file: &str) -> Volume {
    let labels = DownwardAPIVolumeFile {
        path: file.to_owned(),
        field_ref: Some(field_ref("metadata.labels")),
        ..Default::default()
    };
    let source = DownwardAPIVolumeSource { items: Some(vec![labels]), ..Default::default() };
    Volume { name: name.to_owned(), downward_api: Some(source), ..Default::default() }
}

fn field_ref(path: &str) -> ObjectFieldSelector {
    ObjectFieldSelector { api_version: Some("v1".to_owned()), field_path: path.to_owned() }
}

pub(crate) fn mount(name: &str, path: &str, read_only: bool) -> VolumeMount {
    VolumeMount {
        name: name.to_owned(),
        mount_path: path.to_owned(),
        read_only: read_only.then_some(true),
        ..Default::default()
    }
}

pub(crate) fn variable(name: &str, value: &str) -> EnvVar {
    EnvVar { name: name.to_owned(), value: Some(value.to_owned()), value_from: None }
}

pub(crate) fn quantity(text: &str) -> Quantity {
    Quantity(text.to_owned())
}

/// The spec's resources, or the defaults where it has none at all.
pub(crate) fn resources(
    spec: Option<&Resources>,
    requests: [&str; 2],
    memory_limit: &str,
) -> ResourceRequirements {
    let to_quantities = |map: &BTreeMap<String, String>| {
        let quantities: BTreeMap<_, _> =
            map.iter().map(|(k, v)| (k.clone(), quantity(v))).collect();
        (!quantities.is_empty()).then_some(quantities)
    };
    match spec {
        Some(spec) => ResourceRequirements {
            requests: to_quantities(&spec.requests),
            limits: to_quantities(&spec.limits),
            ..Default::default()
        },
        None => ResourceRequirements {
            requests: Some(BTreeMap::from([
                ("cpu".to_owned(), quantity(requests[0])),
                ("memory".to_owned(), quantity(requests[1])),
            ])),
            limits: Some(BTreeMap::from([("memory".to_owned(), quantity(memory_limit))])),
            ..Default::default()
        },
    }
}
