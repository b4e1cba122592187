//! KafkaNodePool: `spec.brokers`, `spec.pools` and `spec.pod` of a Cluster.

use crds::common::MAX_REPLICAS;
use serde_json::{Map, Value, json};

use crate::fields::Fields;
use crate::object::Object;
use crate::output::Output;
use crate::report::Location;
use crate::selectors::Selectors;
use crate::storage::{self, Volume};
use crate::{inherit, pod};

const NEXT_NODE_IDS: &str = "strimzi.io/next-node-ids";
/// The templates that a Kafka and its pools both have, and that have no setting per pool in Vltava.
const SHARED_TEMPLATES: [&str; 2] = ["persistentVolumeClaim", "podSet"];

/// The settings that a pool inherits from its Kafka. A pool replaces each one as a whole.
#[derive(Debug)]
pub(crate) struct Defaults {
    pod: Option<Output>,
    container: Option<Output>,
    resources: Option<Output>,
}

impl Defaults {
    pub(crate) fn read(spec: &mut Fields<'_>, template: &mut Fields<'_>) -> Self {
        Self {
            pod: pod::pod(template),
            container: pod::container(template, "kafkaContainer"),
            resources: pod::resources(spec),
        }
    }
}

/// The translation of a cluster's pools.
#[derive(Debug)]
pub(crate) struct Layout {
    /// The fields `brokers`, `pools` and `deletionPolicy`.
    pub(crate) spec: Output,
    /// The pod settings that all pools share.
    pub(crate) pod: Output,
    pub(crate) brokers: BrokerIds,
}

/// The IDs that the operator gives the brokers of the new Cluster.
#[derive(Debug, Default)]
pub(crate) struct BrokerIds {
    pub(crate) ids: Vec<i64>,
    /// Whether Strimzi's brokers are known to have other IDs.
    pub(crate) are_changed: bool,
}

#[derive(Debug)]
pub(crate) struct Pool<'r> {
    name: String,
    replicas: i64,
    is_broker: bool,
    is_controller: bool,
    /// The IDs of Strimzi's nodes, or at least the first one. Empty if unknown.
    known_ids: Vec<i64>,
    labels: Map<String, Value>,
    volumes: Vec<Volume<'r>>,
    overrides: Defaults,
    /// The templates in [`SHARED_TEMPLATES`].
    templates: Fields<'r>,
    location: Location<'r>,
}

impl<'r> Pool<'r> {
    pub(crate) fn read(mut object: Object<'r>) -> Self {
        let known_ids = known_ids(&mut object);
        let labels = object.pod_labels(&Selectors::default());
        object.omit_metadata("a pool is part of its Cluster and has no metadata");
        let spec = &mut object.spec;
        let roles = spec.strings("roles");
        if roles.is_empty() || roles.iter().any(|role| role != "broker" && role != "controller") {
            spec.at("roles").error("expected broker, controller or both");
        }
        let has_role = |role: &str| roles.iter().any(|listed| listed == role);
        let mut template = spec.map("template");
        let mut pool = Self {
            name: object.id.name.replace('.', "-"),
            is_broker: has_role("broker"),
            is_controller: has_role("controller"),
            known_ids,
            labels,
            overrides: Defaults::read(spec, &mut template),
            templates: template.split(&SHARED_TEMPLATES),
            ..Self::inline(spec)
        };
        if !pool.is_broker && pool.volumes.len() > 1 {
            pool.volumes.truncate(1);
            pool.location.key("storage").untranslated("a controller has only the metadata volume");
        }
        pool
    }

    /// Reads the replicas and storage of a Kafka without node pools.
    pub(crate) fn inline(spec: &mut Fields<'r>) -> Self {
        spec.require(&["replicas", "storage"]);
        let replicas = spec.integer("replicas").unwrap_or(1);
        let valid = replicas.clamp(0, MAX_REPLICAS.into());
        if replicas != valid {
            spec.at("replicas").error(format!("expected 0 to {MAX_REPLICAS}"));
        }
        Self {
            name: "kafka".to_owned(),
            replicas: valid,
            is_broker: true,
            is_controller: true,
            known_ids: Vec::new(),
            labels: Map::new(),
            volumes: spec.optional_map("storage").map_or_default(storage::volumes),
            overrides: Defaults { pod: None, container: None, resources: None },
            templates: spec.split(&[]),
            location: spec.location.clone(),
        }
    }

    fn pod(&self, defaults: &Defaults, selectors: &Selectors) -> Output {
        let pod = self.overrides.pod.as_ref().or(defaults.pod.as_ref());
        let container = self.overrides.container.as_ref().or(defaults.container.as_ref());
        let mut pod =
            pod.cloned().unwrap_or_default().merged(container.cloned().unwrap_or_default());
        pod.add_missing("labels", self.labels.clone());
        let generated = selectors.pool_labels(&self.name, self.is_broker, self.is_controller);
        pod.add_missing("labels", generated);
        pod
    }

    fn resources(&self, defaults: &Defaults) -> Option<Output> {
        self.overrides.resources.as_ref().or(defaults.resources.as_ref()).cloned()
    }
}

/// Returns the IDs in the status of a pool, or else the first one that it requests.
fn known_ids(pool: &mut Object<'_>) -> Vec<i64> {
    let requested = pool.annotations.string(NEXT_NODE_IDS).unwrap_or_default();
    let first =
        requested.split(|c: char| !c.is_ascii_digit()).find_map(|id| id.parse::<i64>().ok());
    match pool.status["nodeIds"].as_array() {
        Some(ids) => ids.iter().filter_map(Value::as_i64).collect(),
        None => first.into_iter().collect(),
    }
}

/// Translates the metadata of claims and pod sets. A pool's is translated only if all pools have
/// the same, because a label that excludes one pool from backups must not reach another.
pub(crate) fn inherit_templates(
    kafka: &mut Object<'_>,
    template: &mut Fields<'_>,
    pools: &mut [Pool<'_>],
) {
    for key in SHARED_TEMPLATES {
        let first = pools.first().map_or_default(|pool| pool.templates.peek(key).clone());
        if !first.is_null() && pools.iter().all(|pool| *pool.templates.peek(key) == first) {
            template.omit(key, "not used, because every pool overrides it");
            for pool in pools.iter_mut() {
                inherit::translate(kafka, &mut pool.templates, key);
            }
        }
        inherit::translate(kafka, template, key);
    }
}

/// Translates the pools of a cluster. `kafka` is the location of `spec.kafka`.
pub(crate) fn layout(
    mut pools: Vec<Pool<'_>>,
    defaults: &Defaults,
    common: &pod::Common,
    selectors: &Selectors,
    kafka: &Location<'_>,
) -> Layout {
    if !pools.iter().any(|pool| pool.is_broker && pool.replicas > 0) {
        kafka.error("the cluster has no brokers; convert it together with its KafkaNodePools");
    }
    // Both operators number the nodes pool by pool, and Strimzi lists its pools by name.
    pools.sort_by_key(|pool| (pool.known_ids.first().copied(), pool.name.clone()));
    note_changed_voters(&pools);
    note_unused_defaults(&pools, defaults, kafka);

    // Vltava's pools inherit field by field, so only settings that all pools have can be shared.
    let pod = |pool: &Pool<'_>| common.add_to(pool.pod(defaults, selectors));
    let shared_pod =
        pools.first().map(pod).filter(|first| pools.iter().all(|it| pod(it) == *first));
    // A pool without resources would inherit those of `brokers`.
    let all_have_resources = pools.iter().all(|pool| pool.resources(defaults).is_some());
    // The nodes of `brokers` get the lowest IDs, so only the first pool can become that field.
    let default_pool = pools.first().filter(|first| {
        first.is_broker
            && pools.iter().skip(1).all(|other| !other.is_broker)
            && first.volumes.len() <= 1
            && shared_pod.is_some()
            && (all_have_resources || first.resources(defaults).is_none())
    });

    let nodes = |pool: &Pool<'_>| {
        let mut volumes = pool.volumes.iter().map(|volume| volume.spec.clone());
        Output::default()
            .with("replicas", pool.replicas)
            .with("storage", volumes.next())
            .with("extraVolumes", volumes.collect::<Vec<_>>())
            .with("resources", pool.resources(defaults))
    };
    let listed = pools.iter().skip(usize::from(default_pool.is_some())).map(|pool| {
        Output::default()
            .with("name", pool.name.as_str())
            .with("role", if pool.is_broker { "broker" } else { "controller" })
            .merged(nodes(pool))
            .with("pod", shared_pod.is_none().then(|| pod(pool)))
    });
    let listed: Vec<_> = listed.collect();
    let volumes: Vec<_> = pools.iter().flat_map(|pool| &pool.volumes).collect();
    let is_disposable = storage::is_disposable(&volumes);
    let retention = is_disposable.then(|| json!({"whenScaled": "Delete"}));
    let brokers = default_pool.map_or_else(|| Output::default().with("replicas", 0), nodes);
    let spec = Output::default()
        .with("brokers", brokers.with("persistentVolumeClaimRetentionPolicy", retention))
        .with("pools", listed)
        .with("deletionPolicy", is_disposable.then_some("delete"));
    Layout { spec, pod: shared_pod.unwrap_or_default(), brokers: broker_ids(&pools) }
}

fn broker_ids(pools: &[Pool<'_>]) -> BrokerIds {
    let mut brokers = BrokerIds::default();
    let mut next = 0_i64;
    for pool in pools {
        let ids = next..next + pool.replicas;
        next = ids.end;
        if pool.is_broker {
            brokers.are_changed |= ids.clone().zip(&pool.known_ids).any(|(new, old)| new != *old);
            brokers.ids.extend(ids);
        }
    }
    brokers
}

fn note_changed_voters(pools: &[Pool<'_>]) {
    let has_controllers = pools.iter().any(|pool| !pool.is_broker && pool.replicas > 0);
    for pool in pools.iter().filter(|pool| pool.is_broker) {
        let location = pool.location.key("roles");
        match (pool.is_controller, has_controllers) {
            (true, true) => {
                location.note("these nodes are only brokers; the controller pool votes");
            }
            (false, false) => {
                location.note("without a controller pool, these brokers can also vote");
            }
            _ => {}
        }
    }
}

fn note_unused_defaults(pools: &[Pool<'_>], defaults: &Defaults, kafka: &Location<'_>) {
    let note = |location: Location<'_>, is_set: fn(&Defaults) -> bool| {
        if is_set(defaults) && pools.iter().all(|pool| is_set(&pool.overrides)) {
            location.inapplicable("not used, because every pool overrides it");
        }
    };
    note(kafka.key("template").key("pod"), |settings| settings.pod.is_some());
    note(kafka.key("template").key("kafkaContainer"), |settings| settings.container.is_some());
    note(kafka.key("resources"), |settings| settings.resources.is_some());
}
