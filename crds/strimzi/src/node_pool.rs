//! KafkaNodePool: `spec.brokers`, `spec.pools` and `spec.pod` of a Cluster.

use crds::common::MAX_REPLICAS;
use serde_json::json;

use crate::fields::Fields;
use crate::object::Object;
use crate::output::Output;
use crate::pod;
use crate::report::Location;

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

#[derive(Debug)]
pub(crate) struct Pool<'r> {
    name: String,
    pub(crate) replicas: i64,
    pub(crate) is_broker: bool,
    is_controller: bool,
    volumes: Vec<Output>,
    overrides: Defaults,
    location: Location<'r>,
}

impl<'r> Pool<'r> {
    pub(crate) fn read(mut object: Object<'r>) -> Self {
        for fields in [&mut object.labels, &mut object.annotations] {
            for key in fields.keys() {
                fields.reject(&key, "a pool is part of its Cluster and has no metadata");
            }
        }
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
            overrides: Defaults::read(spec, &mut template),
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
            volumes: spec.optional_map("storage").map(volumes).unwrap_or_default(),
            overrides: Defaults { pod: None, container: None, resources: None },
            location: spec.location.clone(),
        }
    }

    fn pod(&self, defaults: &Defaults) -> Output {
        let pod = self.overrides.pod.as_ref().or(defaults.pod.as_ref());
        let container = self.overrides.container.as_ref().or(defaults.container.as_ref());
        pod.cloned().unwrap_or_default().merged(container.cloned().unwrap_or_default())
    }

    fn resources(&self, defaults: &Defaults) -> Option<Output> {
        self.overrides.resources.as_ref().or(defaults.resources.as_ref()).cloned()
    }
}

/// Returns the fields `brokers` and `pools`, and the pod settings that all pools share. `kafka` is
/// the location of `spec.kafka`.
pub(crate) fn layout(
    pools: &[Pool<'_>],
    defaults: &Defaults,
    kafka: &Location<'_>,
) -> (Output, Output) {
    if !pools.iter().any(|pool| pool.is_broker && pool.replicas > 0) {
        kafka.error("the cluster has no brokers; convert it together with its KafkaNodePools");
    }
    note_changed_voters(pools);
    note_unused_defaults(pools, defaults, kafka);

    // Vltava's pools inherit field by field, so only settings that all pools have can be shared.
    let first_pod = pools.first().map(|pool| pool.pod(defaults));
    let shared_pod = first_pod.filter(|pod| pools.iter().all(|pool| pool.pod(defaults) == *pod));
    // A pool without resources would inherit those of `brokers`.
    let all_have_resources = pools.iter().all(|pool| pool.resources(defaults).is_some());
    let broker_pools: Vec<_> = pools.iter().filter(|pool| pool.is_broker).collect();
    let default_pool = match broker_pools[..] {
        [only] if only.volumes.len() <= 1 && shared_pod.is_some() => {
            (all_have_resources || only.resources(defaults).is_none()).then_some(only)
        }
        _ => None,
    };

    let nodes = |pool: &Pool<'_>| {
        Output::default()
            .with("replicas", pool.replicas)
            .with("storage", pool.volumes.first().cloned())
            .with("extraVolumes", pool.volumes.iter().skip(1).cloned().collect::<Vec<_>>())
            .with("resources", pool.resources(defaults))
    };
    let listed =
        pools.iter().filter(|pool| default_pool.is_none() || !pool.is_broker).map(|pool| {
            Output::default()
                .with("name", pool.name.as_str())
                .with("role", if pool.is_broker { "broker" } else { "controller" })
                .merged(nodes(pool))
                .with("pod", shared_pod.is_none().then(|| pool.pod(defaults)))
        });
    let brokers = default_pool.map_or_else(|| json!({"replicas": 0}), |pool| nodes(pool).into());
    let output = Output::default().with("brokers", brokers).with("pools", Vec::from_iter(listed));
    (output, shared_pod.unwrap_or_default())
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
            location.note("not used, because every pool overrides it");
        }
    };
    note(kafka.key("template").key("pod"), |settings| settings.pod.is_some());
    note(kafka.key("template").key("kafkaContainer"), |settings| settings.container.is_some());
    note(kafka.key("resources"), |settings| settings.resources.is_some());
}

/// Returns the volumes of a node, starting with the one that holds the metadata.
fn volumes(mut storage: Fields<'_>) -> Vec<Output> {
    if !storage.take_if("type", "jbod") {
        return vec![volume(storage)];
    }
    let mut volumes = storage.list("volumes");
    if volumes.is_empty() {
        storage.at("volumes").error("expected at least one volume");
    }
    volumes.sort_by_key(|v| (v.peek("kraftMetadata") != "shared", v.peek("id").as_i64()));
    volumes.into_iter().map(volume).collect()
}

fn volume(mut volume: Fields<'_>) -> Output {
    volume.integer("id");
    volume.take_if("kraftMetadata", "shared");
    if volume.take_if("type", "ephemeral") {
        let message = "Vltava has no ephemeral storage; each node gets a persistent volume";
        volume.at("type").untranslated(message);
        let size = volume.string("sizeLimit").unwrap_or_else(|| crds::Storage::default().size);
        return Output::default().with("size", size);
    }
    if volume.string("type").as_deref() != Some("persistent-claim") {
        volume.at("type").error("expected persistent-claim, ephemeral or jbod");
    }
    if volume.boolean("deleteClaim") == Some(true) {
        volume.at("deleteClaim").untranslated(
            "volumes are retained when the Cluster is deleted; to delete them on scale-down, set \
             spec.brokers.persistentVolumeClaimRetentionPolicy.whenScaled",
        );
    }
    volume.require(&["size"]);
    Output::default()
        .with("size", volume.string("size"))
        .with("storageClassName", volume.string("class"))
}
