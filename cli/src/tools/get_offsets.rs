//! `kafka-get-offsets`.

use std::collections::BTreeMap;
use std::num::ParseIntError;
use std::process::ExitCode;

use anyhow::{Context, ensure};
use clap::Args;
use client::OffsetSpec;

use super::cluster::BrokerOptions;
use super::pattern::TopicPattern;
use super::print::{self, outln};
use super::syntax::parse_range;
use crate::offsets;

/// Kafka's tool to look up the offsets of partitions
#[derive(Debug, Args)]
#[command(mut_arg("bootstrap_server", |option| option.visible_alias("broker-list")))]
pub(crate) struct Options {
    #[command(flatten)]
    brokers: BrokerOptions,
    /// Regular expression for topic names. Defaults to all topics
    #[arg(long)]
    topic: Option<String>,
    /// Comma-separated partition numbers
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    partitions: Vec<i32>,
    /// Topics and partitions, such as a:0,b.*:1-3. A range excludes its end
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    #[arg(conflicts_with_all = ["topic", "partitions"])]
    topic_partitions: Vec<String>,
    /// Milliseconds since the epoch, latest (-1), earliest (-2), max-timestamp (-3), earliest-local
    /// (-4), latest-tiered (-5) or earliest-pending-upload (-6)
    #[arg(long, default_value = "latest", value_parser = parse_time)]
    time: i64,
    /// Omit internal topics
    #[arg(long)]
    exclude_internal_topics: bool,
}

fn parse_time(text: &str) -> Result<i64, ParseIntError> {
    Ok(match text {
        "latest" => -1,
        "earliest" => -2,
        "max-timestamp" => -3,
        "earliest-local" => -4,
        "latest-tiered" => -5,
        "earliest-pending-upload" => -6,
        _ => text.parse()?,
    })
}

pub(super) async fn run(options: &Options) -> anyhow::Result<ExitCode> {
    let mut rules = Vec::new();
    for rule in &options.topic_partitions {
        let (topic, range) = rule.split_once(':').unwrap_or((rule, ""));
        let range =
            parse_range(range).with_context(|| format!("invalid partitions in '{rule}'"))?;
        rules.push((Some(topic).filter(|topic| !topic.is_empty()), range));
    }
    if rules.is_empty() {
        rules.push((options.topic.as_deref(), 0..=i32::MAX));
    }
    let admin = options.brokers.admin()?;
    // Kafka sorts by name, which puts partition 10 before partition 2.
    let mut selected = BTreeMap::new();
    for (topic, range) in rules {
        let names =
            TopicPattern::any_of(topic)?.names(&admin, options.exclude_internal_topics).await?;
        for id in offsets::partitions(&admin, &names).await?.into_keys() {
            let is_listed =
                options.partitions.is_empty() || options.partitions.contains(&id.partition);
            if is_listed && range.contains(&id.partition) {
                selected.insert(id.to_string(), (id, OffsetSpec::Timestamp(options.time)));
            }
        }
    }
    ensure!(!selected.is_empty(), "no partition matches the given topics and partitions");
    for (id, result) in admin.list_offsets(&Vec::from_iter(selected.into_values())).await {
        match result {
            Ok(found) if found.offset < 0 => {}
            Ok(found) => outln!("{}:{}:{}", id.topic, id.partition, found.offset)?,
            Err(error) => print::notice(&format!("error: skipping {id}: {error}")),
        }
    }
    Ok(ExitCode::SUCCESS)
}
