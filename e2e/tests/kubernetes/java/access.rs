//! A user who may only read groups, and a tenant, can neither read nor change the connectors.

use anyhow::{Result, ensure};
use e2e::kubectl::Namespace;
use e2e::users::User;
use serde_json::json;

use super::{patch, wait_until_ready};

const URL: &str = "https://java-connect:8083/connectors";
const FORBIDDEN: [(&str, &str); 8] = [
    ("GET", "?expand=info"),
    ("GET", "/orders-out"),
    ("GET", "/orders-out/config"),
    ("GET", "/orders-out/tasks"),
    ("POST", ""),
    ("PUT", "/orders-out/config"),
    ("PUT", "/orders-out/pause"),
    ("DELETE", "/orders-out"),
];
const REMOTE_CLUSTER: &str = "
apiVersion: vltava.dev/v1alpha1
kind: RemoteCluster
metadata: {name: demo}
spec: {clusterRef: {name: demo, namespace: java-connect}}
";

pub(super) fn check(namespace: &Namespace) -> Result<()> {
    let reader = User::of(namespace, "reader");
    reader.apply("demo", &json!({"authentication": {"type": "tls"}, "group": "*"}))?;
    let reader = reader.secret("client.properties")?;
    let status = vltava(namespace, &reader, &format!("http {URL}?expand=status"))?;
    ensure!(status.contains("orders-out") && !status.contains("hunter2"), "{status}");
    check_denied(namespace, &reader)?;

    let tenants = json!([{"namespace": "java-tenant", "prefix": "billing-"}]);
    patch(namespace, "clusters.vltava.dev/demo", &json!({"security": {"tenants": tenants}}))?;
    Namespace::run("java-tenant", |tenant| {
        tenant.apply(REMOTE_CLUSTER)?;
        wait_until_ready(tenant)?;
        wait_until_ready(namespace)?;
        check_denied(namespace, &tenant.secret("demo-tenant", "client.properties")?)
    })?;

    let worker = namespace.secret("java-connect", "client.properties")?;
    let config = vltava(namespace, &worker, &format!("http {URL}/orders-out/config"))?;
    ensure!(config.contains("[hidden]") && !config.contains("hunter2"), "{config}");
    for (port, error) in [(8083, "426"), (8084, "Connection refused")] {
        let command = format!("http http://java-connect-0.java-connect-workers:{port}/connectors");
        ensure_fails(vltava(namespace, &reader, &command), error)?;
    }
    Ok(())
}

fn check_denied(namespace: &Namespace, credentials: &str) -> Result<()> {
    for (method, path) in FORBIDDEN {
        ensure_fails(
            vltava(namespace, credentials, &format!("http -X {method} {URL}{path}")),
            "403",
        )?;
    }
    let bootstrap = namespace.secret("reader", "bootstrap.servers")?;
    let consume =
        format!("consume connect-java-configs --from-beginning --exit --bootstrap {bootstrap}");
    ensure_fails(vltava(namespace, credentials, &consume), "TOPIC_AUTHORIZATION_FAILED")
}

/// Runs a command with a user's credentials, outside the workers' pods.
fn vltava(namespace: &Namespace, credentials: &str, command: &str) -> Result<String> {
    let command = format!("exec -i demo-0-0 -- /vltava {command} --command-config=/dev/stdin");
    namespace.kubectl(&Vec::from_iter(command.split(' ')), credentials)
}

fn ensure_fails(result: Result<String>, cause: &str) -> Result<()> {
    let has_cause = result.as_ref().is_err_and(|error| format!("{error:#}").contains(cause));
    ensure!(has_cause, "expected {cause}: {result:?}");
    Ok(())
}
