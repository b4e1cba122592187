//! A single OpenSearch or Elasticsearch node from the official jars. Without plugins it has no
//! authentication, and Elasticsearch has no data stream API.

use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::{MetadataExt, chown};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::postgres::{NOBODY, as_user};
use crate::vltava::{Server, free_ports};
use crate::{install, process, wait};

const STARTUP: Duration = Duration::from_secs(300);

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
    /// Version 7.
    Elasticsearch,
    Elasticsearch8,
}

impl Product {
    /// Installs the product and returns the command that starts it.
    fn command(self, home: &Path, settings: &[String]) -> Result<Command> {
        // The last release lines that run on Java 17 without the full distribution.
        let (name, version) = match self {
            Product::OpenSearch => ("opensearch", "2.19.6"),
            Product::Elasticsearch => ("elasticsearch", "7.17.28"),
            Product::Elasticsearch8 => return distribution(home, settings),
        };
        let artifacts = [
            &format!("org.{name}:{name}:{version}"),
            &format!("org.{name}.plugin:transport-netty4-client:{version}"),
            "org.apache.logging.log4j:log4j-api:2.26.1",
            "org.apache.logging.log4j:log4j-core:2.26.1",
        ];
        let class = format!("{self:?}");
        let source = MAIN.replace("PRODUCT", name).replace("CLASS", &class);
        let mut java = install::java_17_program(&class, &source, &artifacts)?;
        java.arg(class).args(settings).arg(format!("path.home={}", home.display()));
        Ok(java)
    }
}

/// Unpacks Elastic's minimal distribution into `home`. Telemetry is disabled.
fn distribution(home: &Path, settings: &[String]) -> Result<Command> {
    const VERSION: &str = "8.19.4";
    const JVM: &str = "-Xms512m -Xmx512m -XX:TieredStopAtLevel=1 -Delastic.apm.enabled=false";
    const DISABLED: [&str; 3] = ["telemetry.metrics", "telemetry.tracing", "xpack.security"];
    let name = format!("elasticsearch-{VERSION}");
    let dependency = format!(
        "<dependency><groupId>org.elasticsearch.distribution.integ-test-zip</groupId>\
         <artifactId>elasticsearch</artifactId><version>{VERSION}</version><type>zip</type></dependency>"
    );
    let downloads = install::maven(&name, &install::maven_project(&name, &dependency))?;
    // Elasticsearch cannot run as root.
    let user = (downloads.metadata()?.uid() == 0).then_some(NOBODY);
    let command = |program: &str| as_user(user, Path::new(program), home);
    if !home.join(&name).exists() {
        chown(home, user, user)?;
        std::fs::copy(downloads.join(format!("{name}.zip")), home.join("zip"))?;
        process::run(command("jar").args(["xf", "zip"]), "")?;
    }
    let properties = process::try_run(command("java").args(["-XshowSettings", "-version"]), "")?;
    let java_home = properties.stderr.lines().find_map(|it| it.trim().strip_prefix("java.home = "));
    let mut server = command("bash");
    server.env("ES_JAVA_HOME", java_home.context("no java.home")?).env("ES_JAVA_OPTS", JVM);
    server.arg(home.join(name).join("bin/elasticsearch"));
    server.args(DISABLED.map(|feature| format!("-E{feature}.enabled=false")));
    server.args(settings.iter().map(|setting| format!("-E{setting}")));
    Ok(server)
}

/// A search server, stopped on drop.
#[derive(Debug)]
pub struct Search {
    server: Option<Server>,
    product: Product,
    address: SocketAddr,
    settings: Vec<String>,
    home: PathBuf,
    log: PathBuf,
    _logs: tempfile::TempDir,
}

impl Search {
    /// Starts a node with its data in `home` and extra `key=value` settings.
    pub fn start(product: Product, home: &Path, more: &[&str]) -> Result<Self> {
        let port = free_ports(2)?;
        let logs = tempfile::tempdir()?;
        let mut settings: Vec<String> =
            SETTINGS.split(' ').chain(more.iter().copied()).map(str::to_owned).collect();
        settings.extend([format!("http.port={port}"), format!("transport.port={}", port + 1)]);
        let address = ([127, 0, 0, 1], port).into();
        let log = logs.path().join("log");
        let mut search = Self {
            server: None,
            product,
            address,
            settings,
            home: home.to_owned(),
            log,
            _logs: logs,
        };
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
        let java = self.product.command(&self.home, &self.settings)?;
        let mut server = Server::start(java, &self.log)?;
        // The full distribution can need longer than `listens_on` waits.
        wait::until("the node to listen or exit", STARTUP, || {
            ensure!(!server.runs() || TcpStream::connect(self.address).is_ok(), server.log());
            Ok(())
        })?;
        self.server = Some(server.listens_on(self.address)?);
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
