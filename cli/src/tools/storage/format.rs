//! `kafka-storage format`.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::Args;
use client::Properties;
use protocol::Uuid;
use quorum::QuorumNode;
use quorum::controller::Entropy;
use quorum::identity::{Identity, METADATA_DIR};
use security::sasl::scram::InitialUser;
use storage::{Disk, OsDisk};

use super::log_dirs;
use super::saved_options::{Quorum, SavedOptions, VOTERS, is_controller, local_voter};
use crate::properties;
use crate::tools::features::parse_level;
use crate::tools::features::releases::{INITIAL, METADATA, Release};
use crate::tools::print::{self, join, outln};
use crate::tools::syntax::{list_items, parse_initial_controller};

#[derive(Debug, Args)]
pub(super) struct Format {
    /// The node's server.properties
    #[arg(long, short, value_name = "FILE")]
    config: PathBuf,
    /// Cluster id, such as from random-uuid
    #[arg(long, short = 't', value_name = "ID")]
    cluster_id: String,
    /// Initial user of a new cluster: 'SCRAM-SHA-512=[name=NAME,password=PASSWORD]'
    #[arg(long, short = 'S', value_name = "USER")]
    add_scram: Vec<String>,
    /// Skip directories that are already formatted
    #[arg(long, short = 'g')]
    ignore_formatted: bool,
    /// Kafka release of the initial feature levels; only 4.3 is supported
    #[arg(long, short, value_name = "VERSION")]
    release_version: Option<Release>,
    /// Initial feature level; only the default of 4.3 is supported
    #[arg(long, short, value_name = "NAME=LEVEL", value_parser = parse_level)]
    feature: Vec<(String, i16)>,
    /// Create a cluster with this node as its only voter
    #[arg(long, short, group = "quorum")]
    standalone: bool,
    /// Only join an existing cluster. No effect if controller.quorum.voters is set
    #[arg(long, short = 'N', group = "quorum")]
    no_initial_controllers: bool,
    /// Create a cluster with these voters: comma-separated ID@HOST:PORT:DIRECTORY_ID
    #[arg(long, short = 'I', value_name = "LIST", group = "quorum")]
    initial_controllers: Option<String>,
}

impl Format {
    /// Rejects feature levels other than those with which every new cluster starts.
    fn check_features(&self) -> anyhow::Result<()> {
        let initial: Release = INITIAL.parse()?;
        let mut requested: Vec<_> = self.feature.iter().map(|(name, to)| (&**name, *to)).collect();
        requested.extend(self.release_version.as_ref().map(|release| (METADATA, release.level)));
        for (name, level) in requested {
            let mut defaults = initial.defaults().chain([(METADATA, initial.level)]);
            let default = defaults.find(|(known, _)| *known == name);
            let (_, default) = default.with_context(|| format!("unknown feature {name}"))?;
            // Voters can be added and removed regardless of how the first ones were chosen.
            let is_static_quorum = (name, level) == ("kraft.version", 0);
            // A new cluster also has the dead letters of Kafka 4.4, which a group must opt in to.
            let is_dead_letter_level = (name, level) == ("share.version", 2);
            ensure!(
                level == default || is_static_quorum || is_dead_letter_level,
                "a new cluster starts with {name}={default}, not {level}; omit the option, and \
                 set a lower level later, if needed, with kafka-features downgrade"
            );
        }
        Ok(())
    }

    fn quorum(&self, config: &Properties) -> anyhow::Result<Quorum> {
        let has_voters = !properties::list(config, VOTERS).is_empty();
        let is_controller = is_controller(config);
        ensure!(
            !(has_voters && (self.standalone || self.initial_controllers.is_some())),
            "{VOTERS} is set; remove it, or omit --standalone and --initial-controllers"
        );
        if self.standalone {
            ensure!(is_controller, "--standalone requires 'controller' in process.roles");
            local_voter(config)?;
            Ok(Quorum::Standalone)
        } else if let Some(controllers) = &self.initial_controllers {
            Ok(Quorum::Voters(voters_setting(controllers)?))
        } else if has_voters {
            Ok(Quorum::Configured)
        } else if self.no_initial_controllers || !is_controller {
            Ok(Quorum::Join)
        } else {
            bail!(
                "{VOTERS} is not set on this controller; pass --standalone, --initial-controllers \
                 or --no-initial-controllers"
            )
        }
    }

    fn users(&self, cluster_id: &str) -> anyhow::Result<Vec<String>> {
        let users =
            InitialUser::parse_list(&self.add_scram.join(";")).context("invalid --add-scram")?;
        Ok(users.iter().map(|user| user.to_salted_text(cluster_id)).collect())
    }
}

/// Translates `--initial-controllers` to [`VOTERS`].
///
/// The directory ids are dropped, and voters learn each other's on first contact. Otherwise a script
/// that formats at every start would give a replaced disk the id, and the vote, of the lost one.
fn voters_setting(controllers: &str) -> anyhow::Result<String> {
    let mut voters: Vec<(i32, &str)> = Vec::new();
    for item in list_items(controllers) {
        let (id, address) = parse_initial_controller(item).with_context(|| {
            format!("--initial-controllers: '{item}' is not ID@HOST:PORT:DIRECTORY_ID")
        })?;
        ensure!(
            voters.iter().all(|(other, _)| *other != id),
            "--initial-controllers lists node {id} twice"
        );
        voters.push((id, address));
    }
    ensure!(!voters.is_empty(), "--initial-controllers is empty");
    Ok(join(voters.iter().map(|(id, address)| format!("{id}@{address}")), ","))
}

/// Returns whether a list in the syntax of [`VOTERS`] has this node, and whether it has others.
fn membership(voters: &str, node_id: i32) -> (bool, bool) {
    let prefix = format!("{node_id}@");
    let has = |is_self: bool| list_items(voters).any(|voter| voter.starts_with(&prefix) == is_self);
    (has(true), has(false))
}

struct SystemEntropy;

impl Entropy for SystemEntropy {
    fn bytes(&mut self) -> [u8; 16] {
        fastrand::u128(..).to_be_bytes()
    }
}

pub(super) fn run(options: &Format) -> anyhow::Result<()> {
    let config = properties::read(&options.config)?;
    let dirs = log_dirs(&config)?;
    let node_id = config.get("node.id").and_then(|id| id.trim().parse::<i32>().ok());
    let node_id = node_id.filter(|id| *id >= 0).context("node.id must be a number from 0")?;
    let cluster_id = options.cluster_id.trim();
    ensure!(
        !cluster_id.is_empty() && !cluster_id.contains(|c: char| c.is_control() || c == '\\'),
        "--cluster-id is empty or has invalid characters; generate one with random-uuid"
    );
    options.check_features()?;
    let saved =
        SavedOptions { quorum: options.quorum(&config)?, users: options.users(cluster_id)? };
    let (is_voter, has_other_voters) = match &saved.quorum {
        Quorum::Configured => membership(config.get(VOTERS).map_or("", String::as_str), node_id),
        Quorum::Voters(voters) => membership(voters, node_id),
        Quorum::Standalone => (true, false),
        Quorum::Join => (false, true),
    };
    if config.get("metadata.log.dir").is_some_and(|dir| Path::new(dir.trim()) != dirs[0]) {
        let first = dirs[0].display();
        print::notice(&format!(
            "warning: metadata.log.dir is not used; {first} holds the metadata"
        ));
    }

    let owner = Identity { cluster_id: cluster_id.to_owned(), node_id, directory_id: Uuid::ZERO };
    let empty = empty_dirs(&dirs, &owner, options.ignore_formatted)?;
    if empty.is_empty() {
        return outln!("All of the log directories are already formatted.");
    }
    if empty.contains(&dirs[0].as_path()) {
        // The node would create a new cluster, and delete the replicas that it does not know.
        ensure!(
            has_other_voters || empty.len() == dirs.len(),
            "{} has lost the only copy of the metadata, but other log directories are formatted; \
             mount or restore it, or empty all of them to create a new cluster",
            dirs[0].display()
        );
        let kind = match saved.quorum {
            Quorum::Configured | Quorum::Join => "metadata",
            _ if is_voter => "dynamic metadata voter",
            _ => "dynamic metadata",
        };
        prepare(&dirs[0], kind)?;
        // Before the identity, so that an interrupted run leaves the directory unformatted.
        saved.write(&dirs[0]).with_context(|| format!("cannot write to {}", dirs[0].display()))?;
    }
    let identity =
        Identity::establish(&OsDisk, &dirs[0], node_id, Some(cluster_id), &mut SystemEntropy)?;
    for dir in empty.into_iter().filter(|dir| *dir != dirs[0]) {
        prepare(dir, "data")?;
        identity.establish_further(&OsDisk, dir, &mut SystemEntropy)?;
    }
    Ok(())
}

fn prepare(dir: &Path, kind: &str) -> anyhow::Result<()> {
    outln!("Formatting {kind} directory {} with {METADATA} {INITIAL}.", dir.display())?;
    Ok(OsDisk.create_dir(dir)?)
}

/// Returns the directories to format, after checking all of them without writing.
fn empty_dirs<'a>(
    dirs: &'a [PathBuf],
    owner: &Identity,
    ignore_formatted: bool,
) -> anyhow::Result<Vec<&'a Path>> {
    let mut empty = Vec::new();
    for dir in dirs {
        let name = dir.display();
        owner.check_further(&OsDisk, dir)?;
        if Identity::exists(&OsDisk, dir)? {
            ensure!(
                ignore_formatted,
                "log directory {name} is already formatted; pass --ignore-formatted to skip it"
            );
        } else {
            ensure!(
                !has_data(dir).with_context(|| format!("cannot read {name}"))?,
                "log directory {name} has data but no meta.properties; restore that file, or use \
                 an empty directory"
            );
            empty.push(dir.as_path());
        }
    }
    Ok(empty)
}

/// Returns whether `dir` has a metadata log, or a subdirectory that could be treated as a replica.
fn has_data(dir: &Path) -> anyhow::Result<bool> {
    if !dir.try_exists()? {
        return Ok(false);
    }
    if QuorumNode::was_opened(&OsDisk, &dir.join(METADATA_DIR))? {
        return Ok(true);
    }
    // An interrupted run leaves the metadata directory without a log.
    let expected = ["lost+found", METADATA_DIR, &format!("{METADATA_DIR}.new")].map(str::to_owned);
    for entry in dir.read_dir()? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.path().is_dir() && !name.starts_with('.') && !expected.contains(&name) {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn initial_controllers_become_static_voters() {
        let list = "0@a:1:JEXY6aqzQY-32P5TStzaFg, 10@[::1]:2:MvDxzVmcRsaTz33bUuRU6A";
        let voters = voters_setting(list).unwrap();
        assert_eq!(voters, "0@a:1,10@[::1]:2");
        assert_eq!(membership(&voters, 0), (true, true));
        assert_eq!(membership(&voters, 1), (false, true));
        assert_eq!(membership("1@a:1", 1), (true, false));
        for invalid in ["", "0@a:1", &format!("{list},{list}")] {
            assert!(voters_setting(invalid).is_err(), "{invalid}");
        }
    }
}
