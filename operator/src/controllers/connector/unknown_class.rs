//! Explains how to run a connector class that the workers do not have.

use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use kube::ResourceExt as _;

use crate::clients::connect_rest::RestError;

/// Both runtimes use Kafka's text. Kafka's workers can send it with status 500.
const ERROR: &str = "Failed to find any class that implements Connector";
/// In flow style, because a condition's message has one line.
const PLUGINS: &str = "plugins: [{name: NAME, url: URL, sha256: CHECKSUM}]";

/// Replaces the workers' error for an unknown class. Returns other errors unchanged.
pub(super) fn explain(failure: RestError, object: &Connector, connect: &Connect) -> RestError {
    if !failure.to_string().contains(ERROR) {
        return failure;
    }
    let remedy = if connect.spec.runs_kafka() {
        format!("add its plugin to the spec of that Connect: {PLUGINS}")
    } else {
        format!(
            "recreate the Connector with connectRef: {{name: java}} and these Java workers: \
             {{apiVersion: {}, kind: Connect, metadata: {{name: java}}, \
             spec: {{clusterRef: {{name: {}}}, runtime: kafka, {PLUGINS}}}}}",
            crds::API_VERSION,
            connect.spec.cluster_ref.name
        )
    };
    RestError::Rejected(format!(
        "Connect {} has no connector class {}: correct spec.class, or {remedy}",
        connect.name_any(),
        object.spec.class
    ))
}
