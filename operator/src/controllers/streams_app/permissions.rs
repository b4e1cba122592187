//! The ACLs that an application's workers need on a secured cluster. No I/O.

use crds::streams_app::resource::StreamsApp;
use crds::user::AclOperation::{
    AlterConfigs, Create, Delete, Describe, DescribeConfigs, Read, Write,
};
use crds::user::AclResourceType::{Group, Topic, TransactionalId};

use super::dereference::Live;
use crate::config::app_library::AppTopics;
use crate::controllers::user::Permissions;
use crate::controllers::user::worker::Login;
use crate::kubernetes::Health;

/// Workers look up this topic to detect transaction support.
const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// Blocks the switch to authentication if the workers would lose access to their topics.
pub(super) fn rejection(object: &StreamsApp, live: &Live) -> Option<Health> {
    let set = live.set.as_ref();
    let enables_authentication =
        live.login.login(set).is_some() && set.and_then(Login::of).is_none();
    let text = "the topology is in the image, and the cluster allows only topics that are named: list them in spec.access";
    (enables_authentication && object.spec.has_own_topology() && object.spec.access.is_none())
        .then(|| Health::invalid_spec(text))
}

pub(super) fn of(object: &StreamsApp, topics: &AppTopics) -> Permissions {
    let spec = &object.spec;
    let id = object.application_id();
    // An external application has no API whose callers' ACLs it must read.
    let mut permissions =
        if spec.is_external() { Permissions::default() } else { Permissions::of_workers() };
    for topic in &topics.inputs {
        permissions.allow(Topic, topic, &[Read, DescribeConfigs]);
    }
    // A rebuild reads the outputs to find the rows to retract.
    for topic in &topics.outputs {
        permissions.allow(Topic, topic, &[Read, Write, DescribeConfigs]);
        if spec.sql.is_some() {
            permissions.allow(Topic, topic, &[Create]);
        }
    }
    for topic in spec.processing.iter().flat_map(|p| p.side_topics()) {
        permissions.allow(Topic, topic, &[Write, Create, DescribeConfigs]);
    }
    // Workers raise the limits of internal topics, and delete records of repartition topics that
    // they have read.
    let internal_prefix = format!("{id}-*");
    permissions.allow(
        Topic,
        &internal_prefix,
        &[Read, Write, Create, Delete, DescribeConfigs, AlterConfigs],
    );
    permissions.allow(TransactionalId, &internal_prefix, &[Write]);
    permissions.allow(Topic, TRANSACTIONS_TOPIC, &[Describe]);
    // They set the group's number of standby replicas.
    permissions.allow(Group, id, &[Read, AlterConfigs]);
    if spec.has_own_topology() {
        // For the image's command `reset`.
        permissions.allow(Group, id, &[Delete]);
    }
    permissions.add_access(spec.access.as_ref());
    permissions
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn sql_has_the_permissions_of_pipelines_and_can_create_its_outputs() {
        let app = |spec| StreamsApp::new("revenue", serde_json::from_value(spec).unwrap());
        let sql = app(json!({"clusterRef": {"name": "demo"}, "image": "vltava:1", "sql": ".."}));
        let pipelines = app(json!({
            "clusterRef": {"name": "demo"},
            "sources": [{"name": "in", "topic": "orders"}],
            "pipelines": [{"name": "copy", "from": "in", "to": {"topic": "revenue"}}]}));
        let topics = AppTopics::of(&pipelines.spec, None);
        assert_eq!(Vec::from_iter(&topics.inputs), ["orders"]);
        assert_eq!(Vec::from_iter(&topics.outputs), ["revenue"]);
        let mut expected = of(&pipelines, &topics);
        assert_ne!(of(&sql, &topics), expected);
        expected.allow(Topic, "revenue", &[Create]);
        assert_eq!(of(&sql, &topics), expected);
    }
}
