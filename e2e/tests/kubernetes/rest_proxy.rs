//! A Cluster's REST proxy uses each caller's credentials and is deleted with its field.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::Namespace;
use e2e::users::User;
use e2e::wait;
use serde_json::{Value, json};

use crate::operator;

const MANUAL: &str = include_str!("../../../docs/guides/connect/rest-proxy-kubernetes.md");
const CLUSTER: &str = "clusters.vltava.dev/demo";
const DEADLINE: Duration = Duration::from_secs(180);

#[test]
fn proxy_enforces_caller_permissions_and_follows_spec() -> Result<()> {
    operator::installed()?;
    Namespace::run("rest-proxy", |namespace| {
        let (_, rest) = MANUAL.split_once("```yaml\n").context("the manual has no object")?;
        namespace.apply(rest.split_once("```").context("its YAML has no end")?.0)?;
        let url = wait::until("the proxy", DEADLINE, || {
            let status = namespace.object(CLUSTER)?["status"]["restProxy"].take();
            ensure!(status["ready"] == true && status["readyReplicas"] == 2, "{status}");
            status["url"].as_str().map(str::to_owned).context("it has no address")
        })?;
        let ready = MANUAL.lines().find_map(|line| line.strip_prefix("kubectl "));
        let ready = ready.context("the manual has no kubectl command")?.replace('\'', "");
        namespace.kubectl(&Vec::from_iter(ready.split(' ')), "")?;
        let brokers = namespace.pods("broker")?;
        enforces_caller_permissions(namespace, &url)?;

        let patch = r#"{"spec": {"restProxy": null}}"#;
        namespace.kubectl(&["patch", CLUSTER, "--type=merge", "--patch", patch], "")?;
        wait::until("the proxy to go", DEADLINE, || {
            let kinds = "statefulsets,pods,services,networkpolicies,secrets,users.vltava.dev";
            let names = namespace.kubectl(&["get", kinds, "--output=name"], "")?;
            ensure!(!names.contains("demo-rest-proxy"), "{names}");
            ensure!(
                namespace.object(CLUSTER)?["status"].get("restProxy").is_none(),
                "it is in the status"
            );
            Ok(())
        })?;
        ensure!(namespace.pods("broker")? == brokers, "a broker was restarted");
        Ok(())
    })
}

fn enforces_caller_permissions(namespace: &Namespace, url: &str) -> Result<()> {
    for name in ["orders", "salaries"] {
        let topic = json!({"apiVersion": "vltava.dev/v1alpha1", "kind": "Topic", "metadata": {"name": name},
            "spec": {"clusterRef": {"name": "demo"}}});
        namespace.apply(&topic.to_string())?;
    }
    let alice = User::of(namespace, "alice");
    alice.apply(
        "demo",
        &json!({"authentication": {"type": "scram-sha-512"}, "reads": ["orders"], "group": "shop"}),
    )?;
    namespace.wait_until_ready()?;
    let login = format!("https://{}:{}@", alice.secret("username")?, alice.secret("password")?);
    // From the broker's pod, which trusts the cluster's authority.
    let request =
        |arguments: &[&str]| namespace.exec("broker", &[&["http"], arguments].concat(), "");
    let as_alice = |url: &str| url.replacen("https://", &login, 1);

    let topics = format!("{url}/topics");
    for (url, status) in [(topics.replacen("https", "http", 1), "426"), (topics.clone(), "401")] {
        let rejection = request(&[&url]).err().context("a caller without a login was served")?;
        ensure!(
            rejection.to_string().contains(&format!("the server returned {status}")),
            "{rejection}"
        );
    }
    let seen = wait::until("the topics", DEADLINE, || request(&[&as_alice(&topics)]))?;
    ensure!(serde_json::from_str::<Value>(&seen)? == json!(["orders"]), "{seen}");

    // The consumer URL names a specific instance, which the certificate must cover.
    let made =
        request(&["-X", "POST", "--data", "{}", &as_alice(&format!("{url}/consumers/shop"))])?;
    let made: Value = serde_json::from_str(&made)?;
    let consumer = made["base_uri"].as_str().context("the consumer has no address")?;
    ensure!(consumer.contains(".demo-rest-proxy-instances."), "{consumer}");
    request(&["-X", "DELETE", &as_alice(consumer)]).map(drop)
}
