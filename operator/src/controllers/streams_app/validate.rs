//! Step 2 (pure): validates the spec and computes the desired state.

use std::collections::BTreeMap;

use std::sync::Arc;

use crds::streams_app::resource::StreamsApp;
use crds::{Reason, Resources, Storage};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, PodTemplateSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use k8s_openapi::jiff::Timestamp;
use kube::{Resource as _, ResourceExt as _};
use serde_json::{Value, json};

use super::dereference::{Live, Topics};
use super::{failover, recreate, reset};
use crate::config::{AppCheck, AppProblem};
use crate::controllers::user::worker::{Certificates, Login};
use crate::kubernetes::Health;
use crate::reconciler::references::{cluster_exists, cluster_serving, missing_reference};
use crate::reconciler::remote::Remote;
use crate::workload::{Image, PodExtras, hash, live_claims};

/// Maximum size of `app.yaml`. A ConfigMap is limited to 1 MiB.
const MAX_APP_BYTES: usize = 900 * 1024;
/// Fields that the workers do not read: a change of them restarts nothing.
const OPERATOR_FIELDS: &[&str] = &[
    "replicas",
    "autoscaling",
    "resources",
    "storage",
    "image",
    "tests",
    "access",
    "pod",
    "runtime",
    "container",
];

/// Desired state of the application. Later steps do not read the spec.
#[derive(Clone, Debug)]
pub(crate) struct Desired {
    pub(crate) name: String,
    pub(crate) namespace: String,
    pub(crate) owner: Option<OwnerReference>,
    pub(crate) application_id: String,
    /// The key of the operator's client.
    pub(crate) address: String,
    /// Bootstrap address of the workers.
    pub(crate) bootstrap: String,
    pub(crate) login: Option<Login>,
    pub(crate) certificates: Certificates,
    pub(crate) remote: Option<Arc<Remote>>,
    pub(crate) replicas: i32,
    /// `app.yaml`: the object as the worker reads it. JSON is YAML.
    pub(crate) app: String,
    pub(crate) config_hash: String,
    /// Whether workers from before an edit still exist.
    pub(crate) stop_all: bool,
    pub(crate) reset: reset::Request,
    /// Reset history, including this reset.
    pub(crate) resets: String,
    /// The number of the last failover, which the local state must not predate.
    pub(crate) failover: Option<i64>,
    pub(crate) has_own_topology: bool,
    /// Whether the image runs its own command, and has none of the workers' APIs.
    pub(crate) is_external: bool,
    /// Whether a table or step has `query: true`, or the image may have a queryable store.
    pub(crate) is_queryable: bool,
    /// Name of the Secret with the user and the password for the schema registry.
    pub(crate) registry_secret: Option<String>,
    /// Names of the Secrets that lookups use, by environment variable.
    pub(crate) lookup_secrets: BTreeMap<String, String>,
    pub(crate) storage: Storage,
    pub(crate) resources: Option<Resources>,
    pub(crate) pod: PodExtras,
    pub(crate) image: Image,
    /// Template of the existing pods.
    pub(crate) template: Option<PodTemplateSpec>,
    /// Immutable volume claim templates of the existing StatefulSet.
    pub(crate) claims: Option<Vec<PersistentVolumeClaim>>,
}

pub(crate) fn validate(
    object: &StreamsApp,
    live: &Live,
    default_image: &str,
    check: AppCheck,
) -> Result<Desired, Health> {
    let spec = &object.spec;
    let has_own_topology = spec.has_own_topology();
    if !has_own_topology {
        check_topology(object, check)?;
    }
    if !(0..=crds::common::MAX_REPLICAS).contains(&spec.replicas) {
        let text = format!(
            "spec.replicas is {}: write 0 to {}",
            spec.replicas,
            crds::common::MAX_REPLICAS
        );
        return Err(Health::invalid_spec(text));
    }
    let reference = &spec.cluster_ref.name;
    // New workers crash without a broker, but running workers tolerate an outage.
    let cluster = match live.set {
        None => cluster_serving(object, live.cluster.as_ref(), reference)?,
        Some(_) => cluster_exists(object, live.cluster.as_ref(), reference)?,
    };
    cluster.check_prefix("spec.applicationId", object.application_id())?;
    for topic in live.used_topics.with_side_topics(spec) {
        cluster.check_prefix("topic", &topic)?;
    }
    cluster.check_autoscaling(spec.autoscaling.as_ref())?;
    check_topics(object, &live.topics, reference, live.set.is_some())?;
    let app = app(object)?;
    // Changing an image with a built-in topology changes the application version.
    let own_image = if has_own_topology { spec.image.as_deref() } else { None };
    let config_hash = hash::of([app.as_str()].into_iter().chain(own_image));
    let (reset, resets) = reset::request(object, live.set.as_ref());
    // Only an unedited application keeps its default image. An edit restarts the workers anyway,
    // and may use steps that an older release does not support.
    let unedited = if recreate::is_edited(live, &config_hash) { None } else { live.set.as_ref() };
    let image_source = if live.is_upgrade_due { None } else { live.login.image_source(unedited) };
    let image = Image::choose(spec.image.as_deref(), image_source, default_image);
    let now = Timestamp::now();
    let stop_all = recreate::must_stop_all(live, &config_hash, spec.replicas, now)
        || (live.needs_one_image
            && recreate::may_mix_images(live, &image.name, spec.replicas, now));
    let login = live.login.login(live.set.as_ref());
    let mut pod = PodExtras::of(spec.pod.as_ref())?;
    if spec.is_external() {
        pod = pod.with_container(spec.container.clone().unwrap_or_default())?;
    }
    Ok(Desired {
        name: object.name_any(),
        namespace: object.namespace().unwrap_or_default(),
        owner: object.controller_owner_ref(&()),
        application_id: object.application_id().to_owned(),
        address: cluster.address.clone(),
        bootstrap: login.as_ref().map_or(cluster.bootstrap(), |login| &login.bootstrap).to_owned(),
        login,
        certificates: live.certificates.clone(),
        remote: cluster.remote().cloned(),
        replicas: spec.replicas,
        stop_all,
        app,
        config_hash,
        reset,
        resets,
        failover: cluster.failover.or_else(|| failover::recorded(live.set.as_ref()?)),
        has_own_topology,
        is_external: spec.is_external(),
        is_queryable: (has_own_topology && !spec.is_external())
            || spec.app().queryable_stores().next().is_some(),
        registry_secret: spec.schema_registry.as_ref().and_then(|r| r.credentials_secret.clone()),
        lookup_secrets: spec.app().lookup_secrets(),
        storage: spec.storage.clone(),
        resources: spec.resources.clone(),
        pod,
        image,
        template: live.set.as_ref().and_then(|set| Some(set.spec.as_ref()?.template.clone())),
        claims: live_claims(live.set.as_ref()),
    })
}

/// Rejects an application that does not compile, leaving running workers unchanged.
fn check_topology(object: &StreamsApp, check: AppCheck) -> Result<(), Health> {
    let spec = serde_json::to_value(&object.spec);
    let spec = spec.map_err(|e| Health::invalid_spec(format!("the spec is not JSON: {e}")))?;
    let problems = check(&spec);
    if problems.is_empty() { Ok(()) } else { Err(rejection(&problems, "")) }
}

/// Reports the first problem followed by `hint`, and counts the rest.
pub(super) fn rejection(problems: &[AppProblem], hint: &str) -> Health {
    let first = problems.first().map(|first| format!("spec.{}: {}", first.path, first.message));
    let more = match problems.len() {
        0 | 1 => String::new(),
        n => format!(" (and {} more)", n - 1),
    };
    Health::invalid_spec(format!("{}{hint}{more}", first.unwrap_or_default()))
}

/// Checks that the topics exist before a pod starts or restarts, as Kafka Streams does.
fn check_topics(
    object: &StreamsApp,
    topics: &Topics,
    cluster: &str,
    is_deployed: bool,
) -> Result<(), Health> {
    match topics {
        Topics::Present => Ok(()),
        Topics::Unknown(_) if is_deployed => Ok(()),
        Topics::Unknown(text) => Err(Health::reconciling(
            Reason::Unreachable,
            format!("the broker does not answer: {text}"),
        )),
        Topics::Missing { unknown, .. } if !unknown.is_empty() => {
            let list = unknown.join(", ");
            let text = format!(
                "Cluster {cluster} has no topic {list}: create a Topic or correct the name"
            );
            Err(missing_reference(object, Reason::TopicNotFound, text, Timestamp::now()))
        }
        Topics::Missing { declared, .. } => {
            let list = declared.join(", ");
            Err(Health::reconciling(
                Reason::WaitingForTopic,
                format!("waiting for Topic {list} to be created"),
            ))
        }
    }
}

fn app(object: &StreamsApp) -> Result<String, Health> {
    let reject = |text: String| Health::invalid_spec(text);
    let mut spec = serde_json::to_value(&object.spec)
        .map_err(|e| reject(format!("the spec is not JSON: {e}")))?;
    if let Value::Object(fields) = &mut spec {
        fields.retain(|field, _| !OPERATOR_FIELDS.contains(&field.as_str()));
        fields.insert("applicationId".to_owned(), json!(object.application_id()));
    }
    let manifest = json!({
        "apiVersion": crds::API_VERSION,
        "kind": "StreamsApp",
        "metadata": {"name": object.name_any()},
        "spec": spec,
    });
    let text = serde_json::to_string_pretty(&manifest)
        .map_err(|e| reject(format!("the spec is not JSON: {e}")))?;
    if text.len() > MAX_APP_BYTES {
        let text = format!(
            "the application has {} bytes, and a ConfigMap takes {MAX_APP_BYTES}: divide it",
            text.len()
        );
        return Err(reject(text));
    }
    Ok(text + "\n")
}
