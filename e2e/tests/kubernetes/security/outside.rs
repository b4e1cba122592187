//! Clients outside Kubernetes: kcat on this machine, with nothing but a User's Secret.

mod balancers;
mod gateway;

use std::net::IpAddr;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::{Namespace, kubectl};
use e2e::users::User;
use e2e::vltava::{Server, free_ports};
use e2e::{node, process};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::NAME;

const TOPIC: &str = "outside";
const GATEWAY_PORT: u16 = 8443;
/// The last byte of the gateway's address. Those of the load balancers follow it.
const FIRST_ADDRESS: u8 = 200;
const LISTENERS: [&str; 5] = ["nodes", "balanced", "routed", "ingress", "forwarded"];

pub(super) struct Outside<'a> {
    namespace: &'a Namespace,
    node: String,
    gateway: IpAddr,
    forwarded_port: u16,
    dir: TempDir,
}

impl<'a> Outside<'a> {
    pub(super) fn prepare(namespace: &'a Namespace) -> Result<Self> {
        kubectl(["apply", "-f", "-"], gateway::TLS_ROUTES)?;
        let node = node::control_plane()?;
        let gateway = node::add_address(&node, FIRST_ADDRESS)?;
        Ok(Self { namespace, node, gateway, forwarded_port: free_ports(3)?, dir: TempDir::new()? })
    }

    pub(super) fn listeners(&self) -> Value {
        let by_name = |name: &str, kind: &str, port: u16| {
            json!({
                "name": name, "type": kind, "port": port, "advertisedPort": GATEWAY_PORT,
                "advertisedHost": format!("{{id}}.{name}.test"), "bootstrap": {"host": format!("{name}.test"), "port": GATEWAY_PORT},
            })
        };
        let mut routed = by_name("routed", "tlsRoute", 9102);
        routed["gateway"] = json!({"name": "gateway"});
        json!([
            {"name": "nodes", "type": "nodePort", "port": 9100},
            {"name": "balanced", "type": "loadBalancer", "port": 9101},
            routed,
            by_name("ingress", "ingress", 9103),
            {"name": "forwarded", "type": "portForward", "port": 9104, "advertisedPort": self.forwarded_port},
        ])
    }

    /// Writes to a partition on each broker, and reads it back, through each listener.
    pub(super) fn connect_through_each_listener(&self) -> Result<()> {
        let create = ["exec", "demo-0-0", "--", "/vltava", "topic", "create", TOPIC, "-p", "3"];
        self.namespace.kubectl(&create, "")?;
        let _servers = (self.gateway()?, self.forward_ports()?);
        for listener in LISTENERS {
            let user = User::of(self.namespace, listener);
            let login = json!({"type": "scram-sha-512"});
            user.apply(NAME, &json!({"authentication": login, "listener": listener, "reads": [TOPIC], "writes": [TOPIC]}))?;
            std::fs::write(self.dir.path().join("ca.crt"), user.secret("ca.crt")?)?;
            std::fs::write(self.dir.path().join("keys"), user.secret("librdkafka.properties")?)?;
            for partition in ["0", "1", "2"] {
                self.kcat(&["-P", "-p", partition], listener).with_context(|| listener)?;
            }
            let read = self.kcat(&["-C", "-e"], "")?;
            ensure!(
                read.lines().filter(|line| *line == listener).count() == 3,
                "{listener}: {read}"
            );
            eprintln!("through {listener}, at {}", user.secret("bootstrap.servers")?);
        }
        Ok(())
    }

    /// Runs kcat with a custom hosts file.
    fn kcat(&self, arguments: &[&str], input: &str) -> Result<String> {
        let mut command = Command::new("unshare");
        command.args([
            "--mount",
            "sh",
            "-c",
            r#"mount --bind hosts /etc/hosts && exec kcat "$@""#,
            "kcat",
        ]);
        command.args(["-F", "keys", "-X", "ssl.ca.location=ca.crt", "-m", "30", "-t", TOPIC]);
        process::run(command.args(arguments).current_dir(self.dir.path()), input)
    }

    /// Runs the commands that the Cluster's status gives.
    fn forward_ports(&self) -> Result<Vec<Server>> {
        let cluster = self.namespace.object(&format!("cluster/{NAME}"))?;
        let listeners =
            cluster["status"]["security"]["listeners"].as_array().context("no listeners")?;
        let commands =
            listeners.iter().filter_map(|listener| listener["commands"].as_array()).flatten();
        let start = |(number, line): (usize, &Value)| {
            let mut command = Command::new("kubectl");
            command.args(text(line).split(' ').skip(1));
            Server::start(command, &self.dir.path().join(format!("forward-{number}.log")))?
                .wait_for_log("Forwarding from")
        };
        commands.enumerate().map(start).collect()
    }

    fn list(&self, kinds: &str) -> Result<Vec<Value>> {
        self.namespace.object(kinds)?["items"].as_array().cloned().context("no list")
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
