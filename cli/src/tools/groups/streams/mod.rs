//! `kafka-streams-groups`, for groups that use the streams protocol (KIP-1071).

mod change;
mod describe;

use std::process::ExitCode;

use anyhow::ensure;
use clap::{ArgGroup, Args};
use client::Admin;
use protocol::messages::streams_group_describe_response::{DescribedGroup, Subtopology};

use super::{NOT_DESCRIBE, NOT_RESET, TopicSelection, list, reset};
use crate::tools::cluster::{BrokerOptions, admin_client};
use crate::tools::print;

const STATES: [&str; 6] = ["Stable", "Empty", "Dead", "NotReady", "Assigning", "Reconciling"];

/// Kafka's tool to list, describe and delete streams groups, and to reset their offsets
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("action").required(true))]
pub(crate) struct Options {
    #[command(flatten)]
    brokers: BrokerOptions,
    /// List groups
    #[arg(long, group = "action")]
    list: bool,
    /// Describe groups
    #[arg(long, group = "action", requires = "groups")]
    describe: bool,
    /// Delete groups that have no members
    #[arg(long, group = "action", requires = "groups")]
    delete: bool,
    /// Reset the input offsets of groups that have no members
    #[arg(long, group = "action", requires_all = ["groups", "target", "mode"])]
    reset_offsets: bool,
    /// Delete a group's offsets of input topics
    #[arg(long, group = "action", requires_all = ["group", "inputs"])]
    #[arg(conflicts_with = "all_groups")]
    delete_offsets: bool,
    /// Group id
    #[arg(long, group = "groups", conflicts_with = "list")]
    group: Vec<String>,
    /// Select all streams groups
    #[arg(long, group = "groups")]
    all_groups: bool,
    /// Input topic, optionally with partitions, such as orders:0,1
    #[arg(long, group = "inputs", value_name = "TOPIC")]
    #[arg(conflicts_with_all = ["list", "describe", "delete", "from_file"])]
    input_topic: Vec<TopicSelection>,
    /// Select all input topics for which the group has offsets
    #[arg(long, group = "inputs", conflicts_with_all = ["list", "describe", "delete"])]
    all_input_topics: bool,
    /// Describe offsets and lag (the default)
    #[arg(long, group = "view", conflicts_with_all = NOT_DESCRIBE)]
    offsets: bool,
    /// Describe the members and their tasks
    #[arg(long, group = "view", conflicts_with_all = NOT_DESCRIBE)]
    members: bool,
    /// Show the state. With --list, optionally filter by states, such as stable,empty
    #[arg(long, group = "view", value_name = "LIST", num_args = 0..=1, value_delimiter = ',')]
    #[arg(value_parser = STATES, ignore_case = true)]
    #[arg(conflicts_with_all = ["delete", "reset_offsets", "delete_offsets"])]
    state: Option<Vec<String>>,
    /// Also describe epochs, offsets and target assignments
    #[arg(long, conflicts_with_all = NOT_DESCRIBE)]
    verbose: bool,
    #[command(flatten)]
    target: reset::Target,
    /// Apply the reset
    #[arg(long, group = "mode", conflicts_with_all = NOT_RESET)]
    execute: bool,
    /// Only print the new offsets
    #[arg(long, group = "mode", conflicts_with_all = NOT_RESET)]
    dry_run: bool,
    /// Print the new offsets as CSV, for --from-file
    #[arg(long, conflicts_with_all = NOT_RESET)]
    export: bool,
    /// With a reset, also delete this changelog or repartition topic
    #[arg(long, value_name = "TOPIC", conflicts_with_all = NOT_RESET, conflicts_with = "dry_run")]
    delete_internal_topic: Vec<String>,
    /// With --delete or a reset, also delete all changelog and repartition topics
    #[arg(long, conflicts_with_all = ["list", "describe", "delete_offsets", "dry_run"])]
    #[arg(conflicts_with = "delete_internal_topic")]
    delete_all_internal_topics: bool,
    /// Maximum time to retry a request
    #[arg(long, value_name = "MS")]
    timeout: Option<u32>,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<ExitCode> {
    ensure!(
        options.list || options.state.as_ref().is_none_or(Vec::is_empty),
        "--state takes a value only with --list"
    );
    ensure!(
        !options.delete_offsets || options.group.len() == 1,
        "--delete-offsets takes a single --group"
    );
    let mut settings = options.brokers.settings(&[])?;
    settings.set("default.api.timeout.ms", options.timeout);
    let result = execute(&admin_client(settings)?.admin(), options).await;
    print::outcome("\nError: Executing streams group command failed due to ", result)
}

async fn execute(admin: &Admin, options: &Options) -> anyhow::Result<()> {
    if options.list {
        return list::print_of_type(admin, "streams", options.state.as_deref()).await;
    }
    let mut groups = options.group.clone();
    if options.all_groups {
        groups.extend(list::states(admin, "streams").await?.into_keys());
    }
    groups.sort();
    groups.dedup();
    if options.reset_offsets {
        return change::reset_offsets(admin, options, &groups).await;
    }
    if options.delete {
        return change::delete_groups(admin, &groups, options.delete_all_internal_topics).await;
    }
    for group in &groups {
        if options.delete_offsets {
            change::delete_offsets(admin, options, group).await?;
        } else {
            describe::print(admin, options, &admin.describe_streams_group(group).await?).await?;
        }
    }
    Ok(())
}

fn subtopologies(group: &DescribedGroup) -> &[Subtopology] {
    let topology = group.topology.as_ref();
    topology.and_then(|topology| topology.subtopologies.as_deref()).unwrap_or_default()
}
