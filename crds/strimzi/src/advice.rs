//! Findings for the fields that no translation takes. Each field name means the same wherever
//! Strimzi uses it.

use serde_json::Value;

use crate::report::Location;

type Table = &'static [(&'static [&'static str], &'static str)];

/// Fields that affect neither clients, data, security nor monitoring.
const INAPPLICABLE: Table = &[
    (&["jvmOptions", "jmxSecret", "tmpDirSizeLimit"], "Vltava does not run on a JVM"),
    (&["statefulset"], "Strimzi ignores this template since version 0.35"),
    (&["zookeeper", "tlsSidecar"], "Vltava does not use ZooKeeper"),
    (&["enableServiceLinks"], "Vltava does not read the variables of Services"),
    (
        &["brokerRackInitImage", "clientRackInitImage", "clusterRoleBinding", "initContainer"],
        "the operator reads the nodes, so pods need no init container",
    ),
    (
        &["buildPod", "buildContainer", "buildConfig", "buildServiceAccount"],
        "the operator builds no images",
    ),
];

/// Fields whose function Vltava provides in another way.
const SUPERSEDED: Table = &[
    (
        &["metricsConfig", "metrics", "enableMetrics"],
        "Vltava always serves Prometheus metrics, on another port and under other names; replace \
         your PodMonitors, dashboards and alerts with those of the Helm chart",
    ),
    (
        &["kafkaExporter"],
        "brokers export consumer lag as vltava_broker_group_lag_records; update your dashboards \
         and alerts",
    ),
    (&["image"], "Vltava runs its own image; set spec.image to use your own registry"),
    (&["listOffsets"], "the offsets of a paused or stopped Connector are in status.offsets"),
    (&["alterOffsets"], "offsets are not read from a ConfigMap; use vltava.dev/alter-offsets"),
];

/// Fields without which the behavior changes.
const UNTRANSLATED: Table = &[
    (&["jmxOptions", "jmxTrans"], "Vltava has no JMX; use its Prometheus metrics"),
    (&["quotas"], "a Cluster has no default quotas; set spec.quotas in each User"),
    (
        &["validityDays", "renewalDays", "certificateExpirationPolicy"],
        "the CA is valid for ten years and other certificates for one, and all are renewed with \
         the same key; to rotate a User's earlier, set spec.rotation.maxAgeDays",
    ),
    (
        &[
            "externalBootstrapService",
            "externalBootstrapIngress",
            "externalBootstrapRoute",
            "perPodService",
            "perPodIngress",
            "perPodRoute",
        ],
        "annotations are set per listener; copy them to spec.listeners[].annotations before you \
         apply, especially those that keep a load balancer private",
    ),
    (
        &["apiService", "clusterCaCert", "deployment", "persistentVolumeClaim", "podSet"],
        "generated objects have no templates; set labels and annotations on the resource, and \
         list their keys in its annotation vltava.dev/inherit",
    ),
    (&["goals"], "a Rebalance has fixed goals; review its status.proposal before you approve it"),
    (&["ownerReferences"], "owners are not copied, because deleting one would delete the resource"),
    (&["deletionTimestamp"], "the original is being deleted; check that you still need it"),
];

pub(crate) const JAVA_BEHAVIOR: &str =
    "Vltava does not run on a JVM, so these agents and security or proxy settings have no effect";

/// Reports the field `key` at `location`.
pub(crate) fn report(location: &Location<'_>, key: &str, value: &Value) {
    let find = |table: Table| {
        table.iter().find(|(keys, _)| keys.contains(&key)).map(|(_, message)| *message)
    };
    if key == "jvmOptions" && changes_java_behavior(value) {
        location.untranslated(JAVA_BEHAVIOR);
    } else if let Some(message) = find(INAPPLICABLE) {
        location.inapplicable(message);
    } else if let Some(message) = find(SUPERSEDED) {
        location.note(message);
    } else {
        location
            .untranslated(find(UNTRANSLATED).unwrap_or("Vltava has no equivalent of this field"));
    }
}

/// Returns whether options of a JVM may do more than tune it.
pub(crate) fn changes_java_behavior(options: &Value) -> bool {
    let text = options.to_string().to_lowercase();
    ["agent", "proxy", "security", "ssl", "tls", "valuefrom"].iter().any(|word| text.contains(word))
}
