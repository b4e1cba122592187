//! Maps a change of an object to the resources that depend on it.

use crds::Topic;
use crds::cluster::resource::Cluster;
use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use crds::streams_app::resource::StreamsApp;
use crds::user::resource::User;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Resource, ResourceExt as _};

use crate::controllers::user::cluster_namespace;
use crate::kubernetes::Guarded;
use crate::kubernetes::labels::CLUSTER_KEY;

/// Maps a broker's pod or volume to its cluster. StatefulSets do not reflect a lost or unwanted
/// volume, or the scheduling of a pod, which needs its zone before its container starts.
pub(crate) fn of_cluster<K: Resource>(object: K) -> Option<ObjectRef<Guarded<Cluster>>> {
    let metadata = object.meta();
    let name = metadata.labels.as_ref()?.get(CLUSTER_KEY)?;
    Some(ObjectRef::new(name).within(metadata.namespace.as_ref()?))
}

/// Maps a Connector to its Connect, which deletes the connector once the object is gone.
pub(crate) fn of_connector(connector: Guarded<Connector>) -> Option<ObjectRef<Guarded<Connect>>> {
    let connector = connector.0.ok()?;
    let namespace = connector.namespace()?;
    Some(ObjectRef::new(&connector.connect_name()?).within(&namespace))
}

/// Maps a change of a Connect to the Connectors that run on it.
pub(crate) fn on_connect(
    store: Store<Guarded<Connector>>,
) -> impl Fn(Guarded<Connect>) -> Vec<ObjectRef<Guarded<Connector>>> + Send + Sync + 'static {
    move |connect: Guarded<Connect>| {
        let namespace = connect.namespace();
        let name = Some(connect.name_any());
        let state = store.state();
        let runs_on = |c: &Connector| c.namespace() == namespace && c.connect_name() == name;
        let dependents = state.iter().filter(|guard| guard.0.as_ref().is_ok_and(runs_on));
        dependents.map(|guard| ObjectRef::from_obj(guard.as_ref())).collect()
    }
}

/// Maps a change of a Cluster to its Users, in whatever namespace.
pub(crate) fn users_of(
    store: Store<Guarded<User>>,
) -> impl Fn(Guarded<Cluster>) -> Vec<ObjectRef<Guarded<User>>> + Send + Sync + 'static {
    move |cluster: Guarded<Cluster>| {
        let namespace = cluster.namespace().unwrap_or_default();
        let name = cluster.name_any();
        let state = store.state();
        let is_dependent =
            |u: &User| u.spec.cluster_ref.name == name && cluster_namespace(u) == namespace;
        let dependents = state.iter().filter(|guard| guard.0.as_ref().is_ok_and(is_dependent));
        dependents.map(|guard| ObjectRef::from_obj(guard.as_ref())).collect()
    }
}

/// Maps a change of a Topic to the applications that name it.
pub(crate) fn on_topic(
    store: Store<Guarded<StreamsApp>>,
) -> impl Fn(Guarded<Topic>) -> Vec<ObjectRef<Guarded<StreamsApp>>> + Send + Sync + 'static {
    move |topic: Guarded<Topic>| {
        let Ok(topic) = topic.0 else { return Vec::new() };
        let state = store.state();
        let name = topic.kafka_name();
        // A search is cheaper than parsing for every event, and an extra reconcile is harmless.
        let is_in_sql = |sql: &str| sql.to_ascii_lowercase().contains(&name.to_ascii_lowercase());
        let uses_topic = |app: &StreamsApp| {
            app.namespace() == topic.namespace()
                && (app.spec.topics().any(|used| used == name)
                    || app.spec.sql.as_deref().is_some_and(is_in_sql))
        };
        let dependents = state.iter().filter(|guard| guard.0.as_ref().is_ok_and(uses_topic));
        dependents.map(|guard| ObjectRef::from_obj(guard.as_ref())).collect()
    }
}
