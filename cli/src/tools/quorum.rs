//! `kafka-metadata-quorum`.

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, ensure};
use clap::{ArgGroup, Args, Subcommand};
use client::{QuorumInfo, RaftVoter};
use protocol::Uuid;
use protocol::messages::add_raft_voter_request::Listener;
use protocol::messages::describe_quorum_response::{Node, PartitionData, ReplicaState};

use super::cluster::{CHANGE_TIMEOUT_MS, Cluster, ClusterOptions, address};
use super::print::{self, Width, join, outln};
use super::settings::Settings;
use super::syntax::parse_listener;
use crate::properties;

/// Kafka's tool to describe and change the metadata quorum
#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(flatten)]
    cluster: ClusterOptions,
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Describe the quorum
    #[command(group = ArgGroup::new("view").required(true))]
    Describe {
        /// Show a summary
        #[arg(long, group = "view")]
        status: bool,
        /// Show each node's progress
        #[arg(long, group = "view")]
        replication: bool,
        /// Show relative times
        #[arg(long, conflicts_with = "status")]
        human_readable: bool,
    },
    /// Add the node that --command-config describes as a voter
    AddController {
        /// Only print the change
        #[arg(long)]
        dry_run: bool,
    },
    /// Remove a voter
    RemoveController {
        /// Node id
        #[arg(long, short = 'i', value_name = "N")]
        #[arg(value_parser = clap::value_parser!(i32).range(0..))]
        controller_id: i32,
        /// Directory id, as shown by describe --replication
        #[arg(long, short = 'd', value_name = "ID", allow_hyphen_values = true)]
        controller_directory_id: Uuid,
        /// Only print the change
        #[arg(long)]
        dry_run: bool,
    },
}

pub(super) async fn run(options: &Options) -> anyhow::Result<ExitCode> {
    match options.action {
        Action::Describe { status, human_readable, .. } => {
            let cluster = options.cluster.connect().await?;
            let quorum = Quorum::fetch(&cluster).await?;
            if status {
                quorum.print_status(&cluster.describe().await?.cluster_id.unwrap_or_default())?;
            } else {
                quorum.print_replication(human_readable)?;
            }
        }
        Action::AddController { dry_run } => add(&options.cluster, dry_run).await?,
        Action::RemoveController {
            controller_id: id,
            controller_directory_id: directory_id,
            dry_run,
        } => {
            let cluster = options.cluster.connect().await?;
            if !dry_run {
                cluster.admin.remove_raft_voter(&RaftVoter { id, directory_id }).await?;
            }
            let verb = if dry_run { "DRY RUN of removing" } else { "Removed" };
            outln!("{verb} KRaft controller {id} with directory id {directory_id}")?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

struct Quorum {
    log: PartitionData,
    leader: ReplicaState,
    nodes: Vec<Node>,
}

impl Quorum {
    async fn fetch(cluster: &Cluster) -> anyhow::Result<Self> {
        let QuorumInfo { log, nodes, .. } = cluster.admin.describe_quorum_replication().await?;
        let leader = log.current_voters.iter().find(|voter| voter.replica_id == log.leader_id);
        Ok(Self { leader: leader.context("the quorum has no leader")?.clone(), log, nodes })
    }

    fn print_status(&self, cluster_id: &str) -> anyhow::Result<()> {
        let Self { log, leader, .. } = self;
        let slowest =
            log.current_voters.iter().min_by_key(|voter| voter.log_end_offset).unwrap_or(leader);
        let lag_ms = match (leader.last_caught_up_timestamp, slowest.last_caught_up_timestamp) {
            _ if slowest.replica_id == leader.replica_id => 0,
            (-1, _) | (_, -1) => -1,
            (leader, slowest) => leader - slowest,
        };
        let list = |replicas: &[ReplicaState]| {
            format!("[{}]", join(replicas.iter().map(|replica| self.json(replica)), ", "))
        };
        for (label, value) in [
            ("ClusterId:", cluster_id.to_owned()),
            ("LeaderId:", log.leader_id.to_string()),
            ("LeaderEpoch:", log.leader_epoch.to_string()),
            ("HighWatermark:", log.high_watermark.to_string()),
            ("MaxFollowerLag:", (leader.log_end_offset - slowest.log_end_offset).to_string()),
            ("MaxFollowerLagTimeMs:", lag_ms.to_string()),
            ("CurrentVoters:", list(&log.current_voters)),
            ("CurrentObservers:", list(&log.observers)),
        ] {
            outln!("{label:24}{value}")?;
        }
        Ok(())
    }

    fn json(&self, replica: &ReplicaState) -> String {
        let mut fields = vec![format!(r#""id": {}"#, replica.replica_id)];
        if !replica.replica_directory_id.is_zero() {
            fields.push(format!(r#""directoryId": "{}""#, replica.replica_directory_id));
        }
        let nodes = self.nodes.iter().filter(|node| node.node_id == replica.replica_id);
        let endpoints = join(
            nodes
                .flat_map(|node| &node.listeners)
                .map(|listener| endpoint(&listener.name, &listener.host, listener.port)),
            r#"", ""#,
        );
        if !endpoints.is_empty() {
            fields.push(format!(r#""endpoints": ["{endpoints}"]"#));
        }
        format!("{{{}}}", fields.join(", "))
    }

    fn print_replication(&self, is_relative: bool) -> anyhow::Result<()> {
        let now_ms = jiff::Timestamp::now().as_millisecond();
        let time = |ms: i64| {
            if is_relative && ms >= 0 { format!("{} ms ago", now_ms - ms) } else { ms.to_string() }
        };
        let row = |replica: &ReplicaState, role: &str| {
            [
                replica.replica_id.to_string(),
                replica.replica_directory_id.to_string(),
                replica.log_end_offset.to_string(),
                (self.leader.log_end_offset - replica.log_end_offset).to_string(),
                time(replica.last_fetch_timestamp),
                time(replica.last_caught_up_timestamp),
                role.to_owned(),
                String::new(),
            ]
        };
        let followers =
            self.log.current_voters.iter().filter(|voter| voter.replica_id != self.log.leader_id);
        let mut rows = vec![row(&self.leader, "Leader")];
        rows.extend(followers.map(|voter| row(voter, "Follower")));
        rows.extend(self.log.observers.iter().map(|observer| row(observer, "Observer")));
        // The empty column ends each row with a tab.
        let titles = [
            "NodeId",
            "DirectoryId",
            "LogEndOffset",
            "Lag",
            "LastFetchTimestamp",
            "LastCaughtUpTimestamp",
            "Status",
            "",
        ];
        print::table(titles.map(|title| (title, Width::AtLeast(0))), &rows, "\t")
    }
}

fn endpoint(name: &str, host: &str, port: u16) -> String {
    format!("{name}://{}", address(host, port.into()))
}

async fn add(options: &ClusterOptions, dry_run: bool) -> anyhow::Result<()> {
    let mut settings = options.brokers.settings(&[])?;
    let (voter, listeners) =
        new_voter(&mut settings).context("--command-config must describe the new controller")?;
    let cluster = options.connect_with(settings).await?;
    if !dry_run {
        cluster
            .admin
            .add_raft_voter_with_listeners(&voter, listeners.clone(), CHANGE_TIMEOUT_MS)
            .await?;
    }
    outln!(
        "{} controller {} with directory id {} and endpoints: {}",
        if dry_run { "DRY RUN of adding" } else { "Added" },
        voter.id,
        voter.directory_id,
        join(
            listeners.iter().map(|listener| endpoint(
                &listener.name,
                &listener.host,
                listener.port
            )),
            ", "
        ),
    )
}

fn new_voter(settings: &mut Settings) -> anyhow::Result<(RaftVoter, Vec<Listener>)> {
    let id = settings.parse("node.id")?.context("node.id is missing")?;
    ensure!(
        settings.take_or("process.roles", "").contains("controller"),
        "process.roles lacks 'controller'"
    );
    let dirs = settings
        .take("metadata.log.dir")
        .or(settings.take("log.dirs"))
        .context("log.dirs is missing")?;
    let path = Path::new(dirs.split(',').next().unwrap_or_default().trim()).join("meta.properties");
    let directory_id = properties::read(&path)?.get("directory.id").and_then(|id| id.parse().ok());
    let configured =
        ["advertised.listeners", "listeners"].map(|key| settings.take_or(key, "")).join(",");
    let names = settings
        .take("controller.listener.names")
        .context("controller.listener.names is missing")?;
    let listeners = names.split(',').map(|name| {
        let mut configured = configured.split(',').filter_map(parse_listener);
        configured
            .find(|listener| listener.name.eq_ignore_ascii_case(name.trim()))
            .with_context(|| format!("listeners lacks {name}://HOST:PORT"))
    });
    let directory_id =
        directory_id.with_context(|| format!("{} has no valid directory.id", path.display()))?;
    Ok((RaftVoter { id, directory_id }, listeners.collect::<Result<_, _>>()?))
}
