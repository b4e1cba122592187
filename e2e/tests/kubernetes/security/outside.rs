//! Clients outside Kubernetes: kcat on this machine, with nothing but a User's Secret.
//!
//! kind has neither load balancers nor gateways. A node answers for the addresses that the test gives to Services, as MetalLB would, and
//! HAProxy passes TLS on by the host names and backends of the operator's TLSRoutes and Ingresses.

use std::fmt::Write as _;
use std::net::{IpAddr, SocketAddr};
use std::process::Command;

use anyhow::{Context, Result, anyhow, ensure};
use e2e::kubectl::{Namespace, kubectl};
use e2e::users::User;
use e2e::vltava::{Server, free_ports};
use e2e::{node, process, wait};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{DEADLINE, NAME};

const TOPIC: &str = "outside";
const GATEWAY_PORT: u16 = 8443;
/// The last byte of the gateway's address. Those of the load balancers follow it.
const FIRST_ADDRESS: u8 = 200;
const LISTENERS: [&str; 5] = ["nodes", "balanced", "routed", "ingress", "forwarded"];
const TLS_ROUTES: &str = "\
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tlsroutes.gateway.networking.k8s.io
  annotations: {api-approved.kubernetes.io: 'unapproved, for a test'}
spec:
  group: gateway.networking.k8s.io
  scope: Namespaced
  names: {kind: TLSRoute, plural: tlsroutes}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
";

pub(super) struct Outside<'a> {
    namespace: &'a Namespace,
    node: String,
    gateway: IpAddr,
    forwarded_port: u16,
    folder: TempDir,
}

impl<'a> Outside<'a> {
    pub(super) fn prepare(namespace: &'a Namespace) -> Result<Self> {
        kubectl(["apply", "-f", "-"], TLS_ROUTES)?;
        let node = node::control_plane()?;
        let gateway = node::add_address(&node, FIRST_ADDRESS)?;
        Ok(Self {
            namespace,
            node,
            gateway,
            forwarded_port: free_ports(3)?,
            folder: TempDir::new()?,
        })
    }

    /// The Cluster's `spec.listeners`.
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

    /// Gives the Services of type LoadBalancer addresses while `edit` makes them.
    pub(super) fn while_balancing(&self, edit: impl FnOnce() -> Result<()> + Send) -> Result<()> {
        let pod = |id| self.namespace.object(&format!("pod/{NAME}-{id}-0"));
        let pods = [pod(0)?, pod(1)?, pod(2)?];
        std::thread::scope(|scope| {
            let editing = scope.spawn(edit);
            let balancers = wait::until("four load balancers", DEADLINE, || {
                let mut services = self.list("services")?;
                services.retain(|service| service["spec"]["type"] == "LoadBalancer");
                ensure!(services.len() == 4, "there are {}", services.len());
                Ok(services)
            })?;
            for (service, last) in balancers.iter().zip(FIRST_ADDRESS + 1..) {
                // The Services keep clients' addresses, so only a node with one of their pods takes traffic.
                let id =
                    service["spec"]["selector"]["vltava.dev/broker-id"].as_str().unwrap_or("0");
                let node = text(&pods[id.parse::<usize>()?]["spec"]["nodeName"]);
                let ingress = json!([{"ip": node::add_address(node, last)?}]);
                let status = json!({"status": {"loadBalancer": {"ingress": ingress}}}).to_string();
                let name = text(&service["metadata"]["name"]);
                self.namespace.kubectl(
                    &["patch", "service", name, "--subresource=status", "--patch", &status],
                    "",
                )?;
            }
            editing.join().map_err(|_| anyhow!("the edit panicked"))?
        })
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
            std::fs::write(self.folder.path().join("ca.crt"), user.secret("ca.crt")?)?;
            std::fs::write(self.folder.path().join("keys"), user.secret("librdkafka.properties")?)?;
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

    /// kcat with a file of host names of its own.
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
        process::run(command.args(arguments).current_dir(self.folder.path()), input)
    }

    fn gateway(&self) -> Result<Server> {
        let address = SocketAddr::new(self.gateway, GATEWAY_PORT);
        let mut hosts = "127.0.0.1 localhost\n".to_owned();
        let mut config = format!(
            "defaults\n mode tcp\n timeout connect 10s\n timeout client 1m\n timeout server 1m\nlisten gateway\n bind {address}\n \
             tcp-request inspect-delay 10s\n tcp-request content accept if {{ req.ssl_hello_type 1 }}\n"
        );
        for (host, service, port) in self.routes()? {
            let service = self.namespace.object(&format!("service/{service}"))?;
            let backend = text(&service["spec"]["clusterIP"]);
            writeln!(hosts, "{} {host}", self.gateway)?;
            writeln!(
                config,
                " use-server {host} if {{ req.ssl_sni {host} }}\n server {host} {backend}:{port} weight 0"
            )?;
        }
        let path = |name| self.folder.path().join(name);
        std::fs::write(path("hosts"), hosts)?;
        std::fs::write(path("haproxy.cfg"), config)?;
        let mut haproxy = node::in_network(&self.node, "haproxy");
        haproxy.args(["-n", "100", "-f"]).arg(path("haproxy.cfg"));
        Server::start(haproxy, &path("haproxy.log"))?.listens_on(address)
    }

    /// Host name, Service and port of each TLSRoute and Ingress.
    fn routes(&self) -> Result<Vec<(String, String, Value)>> {
        let routes = self.list("tlsroutes,ingresses")?;
        let route = |object: &Value| {
            let (spec, rule) = (&object["spec"], &object["spec"]["rules"][0]);
            let (by_route, by_ingress) =
                (&rule["backendRefs"][0], &rule["http"]["paths"][0]["backend"]["service"]);
            let (host, backend, port) = match object["kind"] == "TLSRoute" {
                true => (&spec["hostnames"][0], by_route, &by_route["port"]),
                false => (&rule["host"], by_ingress, &by_ingress["port"]["number"]),
            };
            (text(host).to_owned(), text(&backend["name"]).to_owned(), port.clone())
        };
        Ok(routes.iter().map(route).collect())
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
            Server::start(command, &self.folder.path().join(format!("forward-{number}.log")))?
                .says("Forwarding from")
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
