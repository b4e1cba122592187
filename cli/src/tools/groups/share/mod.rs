//! `kafka-share-groups` (KIP-932).

mod change;
mod describe;

use std::process::ExitCode;

use anyhow::ensure;
use clap::{ArgGroup, Args};
use client::Admin;

use super::{NOT_DESCRIBE, NOT_RESET, TopicSelection, list, reset};
use crate::tools::cluster::{BrokerOptions, admin_client};
use crate::tools::print;

/// Kafka's tool to list, describe and delete share groups, and to reset their offsets
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("action").required(true))]
#[command(mut_arg("from_file", |option| option.hide(true).conflicts_with("reset_offsets")))]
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
    /// Reset the start offsets of a group that has no members
    #[arg(long, group = "action", requires_all = ["group", "topics", "target", "mode"])]
    reset_offsets: bool,
    /// Delete a group's offsets of the given topics
    #[arg(long, group = "action", requires_all = ["group", "topic"])]
    delete_offsets: bool,
    /// Group id
    #[arg(long, group = "groups", conflicts_with = "list")]
    group: Vec<String>,
    /// Select all share groups
    #[arg(long, group = "groups", conflicts_with_all = ["reset_offsets", "delete_offsets"])]
    all_groups: bool,
    /// Topic. A reset also accepts partitions, such as jobs:0,1
    #[arg(long, group = "topics", conflicts_with_all = ["list", "describe", "delete"])]
    topic: Vec<TopicSelection>,
    /// Select all topics for which the group has offsets
    #[arg(long, group = "topics", conflicts_with_all = NOT_RESET)]
    all_topics: bool,
    /// Describe start offsets and lag (the default)
    #[arg(long, group = "view", conflicts_with_all = NOT_DESCRIBE)]
    offsets: bool,
    /// Describe the members
    #[arg(long, group = "view", conflicts_with_all = NOT_DESCRIBE)]
    members: bool,
    /// Show the state. With --list, optionally filter by states, such as stable,empty
    #[arg(long, group = "view", value_name = "LIST", num_args = 0..=1, value_delimiter = ',')]
    #[arg(value_parser = ["Stable", "Empty", "Dead"], ignore_case = true)]
    #[arg(conflicts_with_all = ["delete", "reset_offsets", "delete_offsets"])]
    state: Option<Vec<String>>,
    /// Also describe epochs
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
        options.describe || options.delete || options.group.len() <= 1,
        "--reset-offsets and --delete-offsets take a single --group"
    );
    ensure!(
        options.reset_offsets || options.topic.iter().all(|topic| topic.partitions.is_none()),
        "--delete-offsets applies to whole topics; remove the partitions from --topic"
    );
    let mut settings = options.brokers.settings(&[])?;
    settings.set("default.api.timeout.ms", options.timeout);
    let admin = admin_client(settings)?.admin();
    if options.reset_offsets
        && let Some(id) = options.group.first()
    {
        ensure!(
            reset::active_state(&admin, id).await?.is_none(),
            "Share group '{id}' is not empty."
        );
    }
    let result = execute(&admin, options).await;
    // Kafka's tool fails only in the cases above.
    let _ = print::outcome("\nError: Executing share group command failed due to ", result)?;
    Ok(ExitCode::SUCCESS)
}

async fn execute(admin: &Admin, options: &Options) -> anyhow::Result<()> {
    if options.list {
        return list::print_of_type(admin, "share", options.state.as_deref()).await;
    }
    let mut groups = options.group.clone();
    if options.all_groups {
        groups.extend(list::states(admin, "share").await?.into_keys());
    }
    groups.sort();
    groups.dedup();
    if options.delete {
        return change::delete_groups(admin, &groups).await;
    }
    for group in &groups {
        if options.reset_offsets {
            change::reset_offsets(admin, options, group).await?;
        } else if options.delete_offsets {
            change::delete_offsets(admin, options, group).await?;
        } else {
            describe::print(admin, options, group).await?;
        }
    }
    Ok(())
}
