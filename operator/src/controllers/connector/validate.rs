//! Step two: validates the spec and builds the Connect configuration, without I/O.

use std::collections::BTreeMap;

use crds::connect::resource::Connect;
use crds::connector::OPERATOR_KEYS;
use crds::connector::resource::Connector;
use crds::{ConnectorState, Reason};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use super::{marker, permissions, workers};
use crate::kubernetes::{Health, api};
use crate::names;
use crate::reconciler::references::{missing_reference, ready_reason};

/// The desired state. Later steps do not read the spec.
#[derive(Clone, Debug)]
pub(crate) struct Desired {
    /// Name of the connector in Connect.
    pub(crate) name: String,
    pub(crate) url: String,
    /// Includes the class, name, task count and mark.
    pub(crate) config: BTreeMap<String, String>,
    pub(crate) state: ConnectorState,
}

/// Returns the desired state, and the Connect that runs the connector.
pub(crate) fn validate<'a>(
    object: &Connector,
    found: Option<&'a Connect>,
) -> Result<(Desired, &'a Connect), Health> {
    let spec = &object.spec;
    if let Some(key) = spec.config.keys().find(|k| OPERATOR_KEYS.contains(&k.as_str())) {
        let text = format!(
            "spec.config may not set {key}: use the fields class and tasksMax; the name is the object's"
        );
        return Err(Health::invalid_spec(text));
    }
    if spec.autoscaling.is_some() && !permissions::is_sink(object) {
        let text = "spec.autoscaling needs a sink connector: a source has no lag";
        return Err(Health::invalid_spec(text));
    }
    let found = usable_connect(object, found)?;
    let connect = found.name_any();
    let namespace = object.namespace().unwrap_or_default();
    let name = object.kafka_name().to_owned();
    let mut config = spec.config.clone();
    config.insert("name".to_owned(), name.clone());
    config.insert("connector.class".to_owned(), spec.class.clone());
    config.insert("tasks.max".to_owned(), spec.tasks_max.to_string());
    marker::insert(&mut config, &namespace, &connect, &name);
    let url = names::connect::url(&connect, &namespace);
    Ok((Desired { name, url, config, state: spec.state }, found))
}

/// Returns the Connect if the Connector may use it and any worker is ready.
fn usable_connect<'a>(
    object: &Connector,
    found: Option<&'a Connect>,
) -> Result<&'a Connect, Health> {
    let Some(name) = object.connect_name() else {
        let text = "the spec must have either connectRef or workers";
        return Err(Health::invalid_spec(text));
    };
    let Some(connect) = found else {
        let namespace = object.namespace().unwrap_or_default();
        let text = format!(
            "there is no Connect {name} in namespace {namespace}: create it or correct spec.connectRef.name"
        );
        return Err(missing_reference(object, Reason::ConnectNotFound, text, Timestamp::now()));
    };
    if api::is_deleted(connect) {
        let text = format!("Connect {name} is being deleted");
        return Err(Health::reconciling(Reason::ConnectNotReady, text));
    }
    if let Some(health) = workers::ownership_conflict(object, connect) {
        return Err(health);
    }
    let status = connect.status.as_ref();
    if status.is_some_and(|status| status.ready_replicas > 0) {
        return Ok(connect);
    }
    if connect.spec.replicas == 0 && status.is_none_or(|status| status.replicas == 0) {
        let text = format!("Connect {name} is scaled to zero");
        return Err(Health::Ready(Reason::ConnectorSuspended, text));
    }
    Err(workers::unready_health(object, connect).unwrap_or_else(|| {
        let reason = status.map_or_default(|status| ready_reason(&status.conditions));
        let text = format!("waiting for Connect {name}, which is not ready: {reason}");
        Health::reconciling(Reason::ConnectNotReady, text)
    }))
}
