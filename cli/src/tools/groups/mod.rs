//! `kafka-consumer-groups`.

pub(super) mod all;
mod delete;
mod describe;
mod list;
mod offsets_file;
mod reset;
pub(super) mod share;
pub(super) mod streams;

use std::process::ExitCode;

use anyhow::ensure;
use clap::{ArgGroup, Args};
use client::{Admin, Client, TopicPartition};

use super::cluster::{BrokerOptions, admin_client};
use super::print::{self, outln};
use crate::offsets;

const NOT_DESCRIBE: [&str; 4] = ["list", "delete", "reset_offsets", "delete_offsets"];
const NOT_RESET: [&str; 4] = ["list", "describe", "delete", "delete_offsets"];

/// Kafka's tool to list, describe and delete consumer groups, and to reset their offsets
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
    /// Reset the offsets of groups that have no members
    #[arg(long, group = "action", requires_all = ["groups", "target"])]
    reset_offsets: bool,
    /// Delete a group's offsets of the given topics
    #[arg(long, group = "action", requires_all = ["group", "topic"])]
    #[arg(conflicts_with_all = ["all_groups", "all_topics"])]
    delete_offsets: bool,
    /// Check the syntax of a subscription pattern
    #[arg(long, group = "action", value_name = "REGEX")]
    #[arg(conflicts_with_all = ["groups", "topic", "target", "view"])]
    validate_regex: Option<String>,
    /// Group id
    #[arg(long, group = "groups", conflicts_with = "list")]
    group: Vec<String>,
    /// Select all consumer groups
    #[arg(long, group = "groups")]
    all_groups: bool,
    /// Topic, optionally with partitions, such as orders:0,1
    #[arg(long, conflicts_with_all = ["list", "describe", "delete", "all_topics", "from_file"])]
    topic: Vec<TopicSelection>,
    /// Select all topics for which the group has offsets
    #[arg(long)]
    all_topics: bool,
    /// Describe offsets and lag (the default)
    #[arg(long, group = "view", conflicts_with_all = NOT_DESCRIBE)]
    offsets: bool,
    /// Describe the members
    #[arg(long, group = "view", conflicts_with_all = NOT_DESCRIBE)]
    members: bool,
    /// Show the state. With --list, optionally filter by states, such as stable,empty
    #[arg(long, group = "view", value_name = "LIST", num_args = 0..=1, value_delimiter = ',')]
    #[arg(value_parser = list::STATES, ignore_case = true)]
    #[arg(conflicts_with_all = ["delete", "reset_offsets", "delete_offsets"])]
    state: Option<Vec<String>>,
    /// With --list, show the type and optionally filter by it
    #[arg(long = "type", value_name = "LIST", num_args = 0..=1, value_delimiter = ',')]
    #[arg(value_parser = ["Classic", "Consumer"], ignore_case = true)]
    #[arg(conflicts_with_all = ["describe", "delete", "reset_offsets", "delete_offsets"])]
    types: Option<Vec<String>>,
    /// Also describe epochs and assignments
    #[arg(long, conflicts_with_all = NOT_DESCRIBE)]
    verbose: bool,
    #[command(flatten)]
    target: reset::Target,
    /// Apply the reset
    #[arg(long, conflicts_with_all = ["list", "describe", "dry_run"])]
    execute: bool,
    /// Only print the new offsets (the default)
    #[arg(long, conflicts_with_all = NOT_RESET)]
    dry_run: bool,
    /// Print the new offsets as CSV, for --from-file
    #[arg(long, conflicts_with_all = NOT_RESET)]
    export: bool,
    /// Maximum time to retry a request
    #[arg(long, value_name = "MS")]
    timeout: Option<u32>,
}

/// A value of `--topic`.
#[derive(Debug, Clone)]
struct TopicSelection {
    name: String,
    partitions: Option<Vec<i32>>,
}

impl std::str::FromStr for TopicSelection {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (name, partitions) = match text.split_once(':') {
            Some((name, list)) => {
                (name, Some(list.split(',').map(str::parse).collect::<Result<_, _>>()?))
            }
            None => (text, None),
        };
        Ok(Self { name: name.to_owned(), partitions })
    }
}

impl TopicSelection {
    async fn resolve(&self, admin: &Admin) -> anyhow::Result<Vec<TopicPartition>> {
        Ok(match &self.partitions {
            Some(partitions) => {
                partitions.iter().map(|index| TopicPartition::new(&self.name, *index)).collect()
            }
            None => offsets::partitions(admin, std::slice::from_ref(&self.name))
                .await?
                .into_keys()
                .collect(),
        })
    }
}

pub(super) async fn run(options: &Options) -> anyhow::Result<ExitCode> {
    if let Some(regex) = &options.validate_regex {
        match regex::Regex::new(regex) {
            Ok(_) => outln!("The regular expression `{regex}` is valid.")?,
            Err(error) => outln!("The regular expression `{regex}` is invalid: {error}.")?,
        }
        return Ok(ExitCode::SUCCESS);
    }
    ensure!(
        options.list || options.state.as_ref().is_none_or(Vec::is_empty),
        "--state takes a value only with --list"
    );
    let mut settings = options.brokers.settings(&[])?;
    settings.set("default.api.timeout.ms", options.timeout);
    let result = execute(&admin_client(settings)?, options).await;
    // Kafka's tool fails only on invalid usage.
    let _ = print::outcome("\nError: Executing consumer group command failed due to ", result)?;
    Ok(ExitCode::SUCCESS)
}

async fn execute(client: &Client, options: &Options) -> anyhow::Result<()> {
    let admin = client.admin();
    if options.list {
        return list::print(&admin, options.types.as_deref(), options.state.as_deref()).await;
    }
    let mut groups = options.group.clone();
    if options.all_groups {
        groups.extend(list::fetch(&admin).await?.into_keys());
    }
    groups.sort();
    groups.dedup();
    if options.reset_offsets {
        return reset::run(&admin, options, &groups).await;
    }
    if options.delete {
        return delete::groups(&admin, &groups).await;
    }
    for group in &groups {
        if options.delete_offsets {
            delete::offsets(&admin, group, &options.topic).await?;
        } else {
            describe::print(client, options, group).await?;
        }
    }
    Ok(())
}
