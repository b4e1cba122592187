//! `vltava topic`: list, create, describe, change and delete topics.

use std::collections::BTreeMap;
use std::io::Write;
use std::process::ExitCode;

use anyhow::{Context, bail};
use clap::{Args, Subcommand};
use client::{
    Admin, AlterOptions, ApiError, ConfigOp, NewPartitions, NewTopic, OffsetSpec, TopicPartition,
};
use protocol::suggest::nearest_key;

use super::cluster::ClusterArgs;
use crate::output::{self, Table};
use crate::{escape, offsets, properties};

const EXAMPLES: &str = "\
Examples:
  vltava topic list
  vltava topic create lines -p 3 --config retention.ms=86400000
  vltava topic describe lines
  vltava topic alter lines -p 6 --config cleanup.policy=compact --reset retention.ms
  vltava topic delete lines";

/// List, create, describe, change and delete topics
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TopicArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(subcommand)]
    command: TopicCommand,
}

#[derive(Debug, Subcommand)]
enum TopicCommand {
    /// List topics
    List {
        /// Include internal topics such as __consumer_offsets and __transaction_state
        #[arg(long)]
        internal: bool,
    },
    /// Create a topic
    Create(CreateArgs),
    /// Show partitions, offsets and settings
    Describe {
        /// The topic
        topic: String,
    },
    /// Add partitions or change settings
    Alter(AlterArgs),
    /// Delete topics with all their records
    Delete {
        /// The topics
        #[arg(required = true)]
        topics: Vec<String>,
    },
}

#[derive(Debug, Args)]
struct CreateArgs {
    /// The topic
    topic: String,
    /// Number of partitions. Defaults to the broker's num.partitions
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    partitions: Option<i32>,
    /// Replication factor. Defaults to the broker's default.replication.factor
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replicas: Option<i16>,
    /// Kafka topic setting
    #[arg(short, long = "config", value_name = "KEY=VALUE", value_parser = properties::parse_pair)]
    configs: Vec<(String, String)>,
    /// Succeed if the topic already exists
    #[arg(long)]
    if_not_exists: bool,
}

#[derive(Debug, Args)]
struct AlterArgs {
    /// The topic
    topic: String,
    /// New number of partitions; it can only grow
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    partitions: Option<i32>,
    /// Kafka topic setting
    #[arg(short, long = "config", value_name = "KEY=VALUE", value_parser = properties::parse_pair)]
    configs: Vec<(String, String)>,
    /// Setting to reset to its default
    #[arg(long = "reset", value_name = "KEY")]
    resets: Vec<String>,
}

pub(crate) async fn run(args: TopicArgs) -> anyhow::Result<ExitCode> {
    let admin = args.cluster.client()?.admin();
    match args.command {
        TopicCommand::List { internal } => list(&admin, internal).await?,
        TopicCommand::Create(args) => create(&admin, args).await?,
        TopicCommand::Describe { topic } => describe(&admin, &topic).await?,
        TopicCommand::Alter(args) => alter(&admin, args).await?,
        TopicCommand::Delete { topics } => report(admin.delete_topics(&topics).await?, "delete")?,
    }
    Ok(ExitCode::SUCCESS)
}

async fn list(admin: &Admin, internal: bool) -> anyhow::Result<()> {
    let mut topics = admin.list_topics().await?;
    topics.retain(|topic| internal || !topic.is_internal);
    let names: Vec<String> = topics.into_iter().map(|topic| topic.name).collect();
    let mut table = Table::new(["TOPIC", "PARTITIONS", "REPLICAS"]);
    for topic in admin.describe_topics(&names).await? {
        let replicas = topic.partitions.first().map_or(0, |partition| partition.replicas.len());
        table.row([topic.name, topic.partitions.len().to_string(), replicas.to_string()]);
    }
    table.print(&mut output::stdout())?;
    Ok(())
}

async fn create(admin: &Admin, args: CreateArgs) -> anyhow::Result<()> {
    let topic = NewTopic {
        name: args.topic,
        partitions: args.partitions.unwrap_or(-1),
        replication_factor: args.replicas.unwrap_or(-1),
        configs: args.configs.into_iter().collect::<BTreeMap<_, _>>(),
    };
    let mut results = admin.create_topics(vec![topic]).await?;
    if args.if_not_exists {
        results.retain(|(_, result)| {
            !matches!(result, Err(error) if error.code == protocol::ErrorCode::TOPIC_ALREADY_EXISTS)
        });
    }
    report(results, "create")
}

async fn alter(admin: &Admin, args: AlterArgs) -> anyhow::Result<()> {
    if args.partitions.is_none() && args.configs.is_empty() && args.resets.is_empty() {
        bail!("nothing to change; give --partitions, --config or --reset");
    }
    if !args.resets.is_empty() {
        let checked = check_resets(admin, &args.topic, &args.resets).await;
        checked.with_context(|| format!("cannot change topic '{}'", args.topic))?;
    }
    if let Some(total) = args.partitions {
        let partitions = [NewPartitions::increase_to(&args.topic, total)];
        let options = AlterOptions::default().validate_only(true);
        report(admin.create_partitions_with(&partitions, options).await?, "grow")?;
    }
    let sets = args.configs.into_iter().map(|(key, value)| (key, ConfigOp::Set(value)));
    let ops: Vec<_> =
        sets.chain(args.resets.into_iter().map(|key| (key, ConfigOp::Delete))).collect();
    if !ops.is_empty() {
        let context = || format!("cannot change topic '{}'", args.topic);
        admin.alter_topic_configs(&args.topic, ops).await.with_context(context)?;
    }
    // Added partitions cannot be removed, so they come last.
    if let Some(total) = args.partitions {
        report(admin.create_partitions(&[(args.topic.clone(), total)]).await?, "grow")?;
    }
    Ok(())
}

/// Rejects a key that the topic does not have, because brokers accept the deletion of any key.
async fn check_resets(admin: &Admin, topic: &str, keys: &[String]) -> anyhow::Result<()> {
    for (_, configs) in admin.describe_topic_configs(&[topic.to_owned()]).await? {
        let known: Vec<String> = configs?.into_iter().map(|entry| entry.name).collect();
        if let Some(key) = keys.iter().find(|key| !known.contains(key)) {
            let suggestion = nearest_key(key, known.iter().map(String::as_str));
            let hint = suggestion.map_or_default(|it| format!("; did you mean '{it}'?"));
            bail!("it has no setting '{key}'{hint}");
        }
    }
    Ok(())
}

/// Reports the results and returns the first error.
fn report(results: Vec<(String, Result<(), ApiError>)>, verb: &str) -> anyhow::Result<()> {
    for (topic, result) in results {
        result.with_context(|| format!("cannot {verb} topic '{topic}'"))?;
    }
    Ok(())
}

async fn describe(admin: &Admin, topic: &str) -> anyhow::Result<()> {
    let names = [topic.to_owned()];
    let context = || format!("cannot describe topic '{topic}'");
    let description = admin.describe_topics(&names).await.with_context(context)?;
    let description = description.into_iter().next().with_context(context)?;
    if let Some(error) = description.error.clone() {
        return Err(error).with_context(context);
    }
    let partitions: Vec<_> = description
        .partitions
        .iter()
        .map(|p| TopicPartition::new(&description.name, p.id))
        .collect();
    let starts = offsets::list_online(admin, &partitions, OffsetSpec::Earliest)
        .await
        .with_context(context)?;
    let ends =
        offsets::list_online(admin, &partitions, OffsetSpec::Latest).await.with_context(context)?;
    let configs = admin.describe_topic_configs(&names).await.with_context(context)?;
    let mut out = output::stdout();
    writeln!(out, "topic {}  id {}", escape::line(topic), description.topic_id)?;
    let mut table = Table::new(["PARTITION", "LEADER", "REPLICAS", "IN-SYNC", "START", "END"]);
    for (partition, id) in description.partitions.iter().zip(&partitions) {
        let ids = |ids: &[i32]| ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
        table.row([
            partition.id.to_string(),
            if partition.leader < 0 { "none".to_owned() } else { partition.leader.to_string() },
            ids(&partition.replicas),
            if partition.isr.is_empty() { "none".to_owned() } else { ids(&partition.isr) },
            offsets::cell(starts.get(id).copied()),
            offsets::cell(ends.get(id).copied()),
        ]);
    }
    table.print(&mut out)?;
    let mut settings = Table::new(["SETTING", "VALUE"]);
    let mut has_settings = false;
    for (_, configs) in configs {
        for entry in configs.with_context(context)?.into_iter().filter(|entry| !entry.is_default) {
            has_settings = true;
            settings.row([entry.name, entry.value.unwrap_or_else(|| "(secret)".to_owned())]);
        }
    }
    if has_settings {
        settings.print(&mut out)?;
    }
    out.flush()?;
    Ok(())
}
