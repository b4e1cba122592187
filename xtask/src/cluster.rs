//! `cargo xtask cluster`: manages a local three-node kind cluster using the scripts in
//! `e2e/cluster`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command as Process;

use anyhow::{Context, Result};

use crate::binary::Build;
use crate::packages::{self, Tool};
use crate::process::{self, command, output};
use crate::workspace;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Create the cluster (about half a minute; longer the first time)
    Up(Name),
    /// Build an unoptimised image and load it into the cluster's nodes
    Load(Name),
    /// Remove the cluster
    Down(Name),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Name {
    /// The cluster's name
    #[arg(long, default_value = "vltava")]
    name: String,
}

pub(crate) fn run(command: &Command) -> Result<()> {
    match command {
        Command::Up(Name { name }) => {
            packages::ensure(&tools())?;
            let cluster = Cluster::new(name)?;
            cluster.up()?;
            println!("\nto use it:\n  export KUBECONFIG={}", cluster.kubeconfig().display());
            println!("  export PATH={}:$PATH   # kubectl, helm, kind", cluster.bin_dir().display());
            Ok(())
        }
        Command::Load(Name { name }) => {
            let image = Cluster::new(name)?.load(Build::Test, &Build::Test.binary()?)?;
            let (repository, tag) = image.rsplit_once(':').context("the image has no tag")?;
            println!(
                "\nloaded; to install the operator with it:\n  helm upgrade --install vltava charts/vltava --namespace vltava-system --create-namespace --set image.repository={repository} --set image.tag={tag}"
            );
            Ok(())
        }
        Command::Down(Name { name }) => Cluster::new(name)?.down(),
    }
}

/// Returns the required programs. Without a running Docker, they include the tools to build a node,
/// which requires root on Debian.
pub(crate) fn tools() -> Vec<Tool> {
    let mut tools = vec![Tool::manual(
        "go",
        "Kubernetes, kind and helm are built from Go modules; 1.24 or later",
    )];
    if !is_docker_running() {
        tools.extend([
            Tool::debian(
                "dockerd",
                "docker.io",
                "nodes are containers; a running Docker serves as well",
            ),
            Tool::debian("debootstrap", "debootstrap", "the node image"),
            Tool::debian("jq", "jq", "image archives"),
            Tool::debian("iptables", "iptables", "Docker's bridge"),
            Tool::debian("ip", "iproute2", "Docker's bridge"),
            Tool::debian("ps", "procps", "the scripts that make the node image"),
        ]);
    }
    tools
}

fn is_docker_running() -> bool {
    output(command("docker").arg("info")).is_ok()
}

/// Returns a command that runs a script in `e2e/cluster`.
pub(crate) fn script(name: &str) -> Process {
    command(workspace::root().join("e2e/cluster").join(name))
}

/// A named cluster, which may not be running.
#[derive(Debug)]
pub(crate) struct Cluster {
    name: String,
    cache: PathBuf,
}

impl Cluster {
    pub(crate) fn new(name: &str) -> Result<Self> {
        Ok(Self { name: name.to_owned(), cache: workspace::cache_dir()?.join("cluster") })
    }

    fn script(&self, name: &str) -> Process {
        let mut script = script(name);
        script.env("CLUSTER_NAME", &self.name);
        script
    }

    pub(crate) fn up(&self) -> Result<()> {
        process::run(&mut self.script("up.sh"))
    }

    /// Builds the image, loads it into every node and returns its name.
    pub(crate) fn load(&self, build: Build, binary: &Path) -> Result<String> {
        // The script prints progress to stderr and the image name to stdout.
        let output = self
            .script("load.sh")
            .arg(binary)
            .args(build.arguments())
            .stderr(std::process::Stdio::inherit())
            .output()
            .context("cannot start load.sh")?;
        anyhow::ensure!(output.status.success(), "loading the image failed ({})", output.status);
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }

    pub(crate) fn down(&self) -> Result<()> {
        process::run(&mut self.script("down.sh"))
    }

    pub(crate) fn kubeconfig(&self) -> PathBuf {
        self.cache.join(format!("{}.kubeconfig", self.name))
    }

    /// Returns the directory with the cluster's versions of kubectl, helm and kind.
    pub(crate) fn bin_dir(&self) -> PathBuf {
        self.cache.join("bin")
    }

    /// Returns the environment variables that point tests at the cluster and image.
    pub(crate) fn environment(&self, image: &str) -> Result<Vec<(&'static str, OsString)>> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let bin_dir = self.bin_dir();
        let path = std::iter::once(bin_dir.as_path().to_path_buf())
            .chain(std::env::split_paths(&path).filter(|dir| dir != Path::new("")));
        Ok(vec![
            ("KUBECONFIG", self.kubeconfig().into()),
            ("PATH", std::env::join_paths(path)?),
            ("VLTAVA_IMAGE", image.into()),
        ])
    }
}
