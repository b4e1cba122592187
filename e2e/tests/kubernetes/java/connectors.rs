//! MongoDB's and Iceberg's connectors on two Java workers. One test covers everything, because
//! starting the workers takes most of its time.

use anyhow::{Context, Result, ensure};
use e2e::kubectl::{Namespace, condition};
use e2e::node;
use serde_json::{Value, json};
use test_install::java_connect as install;

use super::systems::Systems;
use super::{IMAGE, access, patch, renew_certificate, run, samples, wait_for, wait_until_ready};

const CONNECT: &str = "connect/java";
const SINK: &str = "connector/orders-out";
const OBJECTS: &str = "
apiVersion: v1
kind: Secret
metadata: {name: mongodb}
stringData: {uri: 'mongodb://mongodb:27017/?directConnection=true&appName=hunter2'}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: warehouse}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: control-iceberg}
spec: {clusterRef: {name: demo}}
---
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata: {name: orders-out}
spec:
  connectRef: {name: java}
  class: com.mongodb.kafka.connect.MongoSinkConnector
  config:
    connection.uri: ${dir:/mnt/secrets/mongodb:uri}
    connection.ssl.keystorePassword: hunter2
    topics: mongo.shop.orders
    database: copy
    collection: orders
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.storage.StringConverter
";

#[test]
fn copy_every_document_despite_faults_and_protect_their_secrets() -> Result<()> {
    run("java-connect", |namespace| {
        let mut systems = Systems::start(namespace, node::connect_pods_to_host()?)?;
        systems.insert()?;
        deploy(namespace, &systems)?;
        systems.wait_until_copied(namespace)?;
        access::check(namespace)?;
        reports_unknown_class(namespace)?;
        keeps_workers_despite_broken_plugins(namespace, &systems)?;

        systems.insert()?;
        // Between them, the two workers run every task.
        for pod in namespace.pods("connect")? {
            node::kill_process(&namespace.object(&format!("pod/{}", pod.name))?)?;
            systems.insert()?;
        }
        systems.wait_until_copied(namespace)?;
        renew_certificate(namespace, ("java", "connect"), || systems.insert())?;
        check_sink_lifecycle(namespace)?;
        systems.insert()?;
        systems.wait_until_copied(namespace)
    })
}

fn deploy(namespace: &Namespace, systems: &Systems) -> Result<()> {
    let [mut connect, source, mut lake] = samples("docs/guides/connect/java-connectors.md")?;
    let spec = &mut connect["spec"];
    let mut mongodb = spec["plugins"][0].take();
    mongodb["repository"] = json!("http://plugins");
    let checksum = install::sha256(&install::iceberg_connector()?)?;
    spec["plugins"] = json!([mongodb, plugin("iceberg", "iceberg.tgz", &checksum)]);
    spec["image"] = json!(IMAGE);
    spec["replicas"] = json!(2);
    spec["config"] = json!({"offset.flush.interval.ms": 5000});
    spec["secrets"] = json!([{"name": "mongodb", "secretRef": {"name": "mongodb"}}]);
    spec["pod"] = json!({
        "securityContext": {"runAsUser": 1000},
        "volumes": [{"name": "warehouse", "persistentVolumeClaim": {"claimName": "warehouse"}}],
        "volumeMounts": [{"name": "warehouse", "mountPath": systems.warehouse()}],
        // Only the pods of one node can share the volume.
        "nodeSelector": {"topology.kubernetes.io/zone": "a"},
    });
    let config = &mut lake["spec"]["config"];
    config["iceberg.catalog.warehouse"] = json!(systems.warehouse());
    config["iceberg.control.commit.interval-ms"] = json!(10_000);
    namespace.apply(&format!("{OBJECTS}---\n{connect}\n---\n{source}\n---\n{lake}"))?;
    wait_until_ready(namespace)
}

fn plugin(name: &str, file: &str, checksum: &str) -> Value {
    json!({"name": name, "url": format!("http://plugins/{file}"), "sha256": checksum})
}

fn wait_until_stalled(namespace: &Namespace, name: &str, cause: &str) -> Result<()> {
    wait_for(&format!("{name} to report {cause:?}"), || {
        let object = namespace.object(name)?;
        let stalled = condition(&object, "Stalled").context("it has no status")?;
        ensure!(stalled["status"] == "True" && stalled.to_string().contains(cause), "{stalled}");
        eprintln!("{}", stalled["message"]);
        Ok(())
    })
}

fn reports_unknown_class(namespace: &Namespace) -> Result<()> {
    namespace.apply(
        "apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata: {name: unknown}
spec: {connectRef: {name: java}, class: example.Missing, config: {topics: lines}}",
    )?;
    wait_until_stalled(namespace, "connector/unknown", "plugins: [")?;
    namespace.kubectl(&["delete", "connector/unknown"], "").map(drop)
}

fn keeps_workers_despite_broken_plugins(namespace: &Namespace, systems: &Systems) -> Result<()> {
    let pods = namespace.pods("connect")?;
    let working = namespace.object(CONNECT)?["spec"]["plugins"].take();
    let checksum = systems.serve_broken_plugin()?;
    for (plugin, cause) in [
        (plugin("altered", "broken.jar", &"0".repeat(64)), checksum.as_str()),
        (plugin("absent", "absent.jar", &checksum), "404"),
        (plugin("broken", "broken.jar", &checksum), "example.Missing"),
    ] {
        patch(namespace, CONNECT, &json!({"plugins": [plugin]}))?;
        wait_until_stalled(namespace, CONNECT, cause)?;
    }
    patch(namespace, CONNECT, &json!({"plugins": working}))?;
    wait_until_ready(namespace)?;
    ensure!(namespace.pods("connect")? == pods, "a worker has restarted");
    Ok(())
}

/// Pauses, stops, resets, resumes and restarts a connector through its resource.
fn check_sink_lifecycle(namespace: &Namespace) -> Result<()> {
    let wait_for_status = |field: &str, text: &str| {
        wait_for(&format!("{text} in status.{field}"), || {
            let status = namespace.object(SINK)?["status"].take();
            ensure!(status[field].to_string().contains(text), "{status}");
            Ok(())
        })
    };
    let set_state = |state: &str| {
        patch(namespace, SINK, &json!({"state": state}))?;
        wait_for_status("state", &state.to_uppercase())
    };
    wait_for_status("consumerLag", "records")?;
    set_state("paused")?;
    wait_for_status("offsets", "kafka_offset")?;
    set_state("stopped")?;
    namespace.kubectl(&["annotate", SINK, "vltava.dev/reset-offsets=1"], "")?;
    wait_for_status("resetOffsets", "Done")?;
    set_state("running")?;
    namespace.kubectl(&["annotate", SINK, "vltava.dev/restart=1"], "")?;
    wait_for_status("restart", "Done")
}
