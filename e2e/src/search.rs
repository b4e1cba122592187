//! A single OpenSearch or Elasticsearch node from the official jars. Without plugins it has no
//! authentication, and Elasticsearch has no data streams.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use serde_json::Value;

use crate::vltava::{Server, free_ports};
use crate::{install, process};

/// A launcher that takes `key=value` settings as arguments.
const MAIN: &str = r#"
import java.util.*;
import org.PRODUCT.common.settings.Settings;
import org.PRODUCT.node.*;

public class CLASS extends Node {
  CLASS(Settings settings) {
    super(InternalSettingsPreparer.prepareEnvironment(settings, Map.of(), null, () -> "one"),
        List.of(org.PRODUCT.transport.Netty4Plugin.class), false);
  }

  public static void main(String[] arguments) throws Exception {
    var settings = Settings.builder();
    for (String pair : arguments) settings.put(pair.split("=")[0], pair.split("=", 2)[1]);
    new CLASS(settings.build()).start();
    Thread.currentThread().join();
  }
}
"#;
const SETTINGS: &str = "network.host=127.0.0.1 discovery.type=single-node http.type=netty4 transport.type=netty4 \
    cluster.routing.allocation.disk.threshold_enabled=false";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Product {
    OpenSearch,
    Elasticsearch,
}

impl Product {
    /// Installs the product and returns its class path.
    fn install(self) -> Result<String> {
        // The last release lines that run on Java 17 without the full distribution.
        let (name, version) = match self {
            Product::OpenSearch => ("opensearch", "2.19.6"),
            Product::Elasticsearch => ("elasticsearch", "7.17.28"),
        };
        let artifacts = [
            &format!("org.{name}:{name}:{version}"),
            &format!("org.{name}.plugin:transport-netty4-client:{version}"),
            "org.apache.logging.log4j:log4j-api:2.25.4",
            "org.apache.logging.log4j:log4j-core:2.25.4",
        ];
        let class = format!("{self:?}");
        install::java_program(
            &class,
            &MAIN.replace("PRODUCT", name).replace("CLASS", &class),
            &artifacts,
        )
    }
}

/// A search server, stopped on drop.
#[derive(Debug)]
pub struct Search {
    server: Option<Server>,
    product: Product,
    address: SocketAddr,
    settings: Vec<String>,
    log: PathBuf,
    _logs: tempfile::TempDir,
}

impl Search {
    /// Starts a node with its data in `home` and extra `key=value` settings.
    pub fn start(product: Product, home: &Path, more: &[&str]) -> Result<Self> {
        let (port, logs) = (free_ports(2)?, tempfile::tempdir()?);
        let mut settings: Vec<String> =
            SETTINGS.split(' ').chain(more.iter().copied()).map(str::to_owned).collect();
        settings.push(format!("path.home={}", home.display()));
        settings.extend([format!("http.port={port}"), format!("transport.port={}", port + 1)]);
        let (address, log) = (([127, 0, 0, 1], port).into(), logs.path().join("log"));
        let mut search = Self { server: None, product, address, settings, log, _logs: logs };
        search.start_again()?;
        Ok(search)
    }

    /// Kills the server with SIGKILL.
    pub fn kill(&mut self) -> Result<()> {
        self.server.take().context("it does not run")?.kill()
    }

    /// Restarts the node with the same data and address. Returns once it serves, though indexes may
    /// still be recovering.
    pub fn start_again(&mut self) -> Result<()> {
        let mut java = install::java(&self.product.install()?);
        java.arg(format!("{:?}", self.product)).args(&self.settings);
        self.server = Some(Server::start(java, &self.log)?.listens_on(self.address)?);
        self.request("GET", "/_cluster/health?wait_for_nodes=1&wait_for_events=languid", "")
            .map(drop)
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Sends a request, failing on a non-success status.
    pub fn request(&self, method: &str, path: &str, body: &str) -> Result<Value> {
        let mut curl = Command::new("curl");
        curl.args(["-sS", "--fail-with-body", "--noproxy", "*", "-X", method])
            .arg(self.url() + path);
        if !body.is_empty() {
            curl.args(["-H", "Content-Type: application/json", "--data-binary", "@-"]);
        }
        Ok(serde_json::from_str(&process::run(&mut curl, body)?)?)
    }

    /// Counts an index's documents, including recent writes.
    pub fn count(&self, index: &str) -> Result<u64> {
        self.request("POST", &format!("/{index}/_refresh"), "")?;
        self.request("GET", &format!("/{index}/_count"), "")?["count"].as_u64().context("no count")
    }
}
