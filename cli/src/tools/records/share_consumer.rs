//! `kafka-console-share-consumer`.

use std::io::{self, IsTerminal, Write};
use std::num::NonZeroUsize;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use client::AcknowledgeType::{self, Accept, Reject, Release};
use client::{Admin, ConsumeError, ShareConsumer, ShareRecord};

use super::formatter::{Formatter, Layout};
use super::interrupt::until_signal;
use super::printing::{FormatOptions, timestamp_type, write_line};
use crate::output;
use crate::tools::cluster::BrokerOptions;
use crate::tools::print::{self, outln};

/// The default client id and group id.
const NAME: &str = "console-share-consumer";
const DEFAULT_MAX_POLL_RECORDS: usize = 500;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Kafka's tool to print and acknowledge records as a member of a share group
#[derive(Debug, Args)]
#[command(mut_arg("command_config", |option| option.visible_alias("consumer-config")))]
pub(crate) struct Options {
    #[command(flatten)]
    brokers: BrokerOptions,
    /// Topic to read
    #[arg(long)]
    topic: String,
    /// Share group to join; console-share-consumer by default
    #[arg(long)]
    group: Option<String>,
    /// Exit after this many records
    #[arg(long, value_name = "N", default_value_t = -1)]
    max_messages: i64,
    /// Exit if no record arrives within this time
    #[arg(long, value_name = "MS", default_value_t = -1)]
    timeout_ms: i64,
    /// Reject the records instead of accepting them
    #[arg(long)]
    reject: bool,
    /// Release the records instead of accepting them
    #[arg(long, conflicts_with = "reject")]
    release: bool,
    /// Consumer property; overrides --command-config
    #[arg(long, visible_alias = "consumer-property", value_name = "KEY=VALUE")]
    command_property: Vec<String>,
    #[command(flatten)]
    format: FormatOptions,
    /// Reject records that cannot be deserialized
    #[arg(long)]
    reject_message_on_error: bool,
    /// Print shutdown_complete before exiting
    #[arg(long)]
    enable_systest_events: bool,
}

impl Options {
    fn outcome(&self) -> AcknowledgeType {
        match (self.reject, self.release) {
            (true, _) => Reject,
            (_, true) => Release,
            _ => Accept,
        }
    }
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<ExitCode> {
    let mut settings = options.brokers.settings(&options.command_property)?;
    let group = settings.take_or("group.id", options.group.as_deref().unwrap_or(NAME));
    ensure!(
        options.group.as_ref().is_none_or(|option| *option == group),
        "--group contradicts the property group.id; remove one of them"
    );
    let max_poll_records = settings.parse("max.poll.records")?;
    let client = settings.client(NAME)?;
    settings.finish()?;
    let mut printer = Printer {
        options,
        formatter: options.format.formatter(Layout::Plain)?,
        consumer: ShareConsumer::new(&client, &group, &[&options.topic]),
        admin: client.admin(),
        max_poll_records: max_poll_records.map_or(DEFAULT_MAX_POLL_RECORDS, NonZeroUsize::get),
        timestamp_type: String::new(),
        count: 0,
    };
    let result = until_signal(printer.run()).await;
    printer.consumer.close().await;
    print::notice(&format!("Processed a total of {} messages", printer.count));
    if options.enable_systest_events {
        outln!("shutdown_complete")?;
    }
    result
}

struct Printer<'a> {
    options: &'a Options,
    formatter: Formatter,
    consumer: ShareConsumer,
    admin: Admin,
    max_poll_records: usize,
    timestamp_type: String,
    count: usize,
}

impl Printer<'_> {
    async fn run(&mut self) -> anyhow::Result<()> {
        let limit = usize::try_from(self.options.max_messages).unwrap_or(usize::MAX);
        let timeout =
            self.options.timeout_ms.try_into().map_or(Duration::MAX, Duration::from_millis);
        while self.count < limit {
            let received = tokio::time::timeout(timeout, self.receive(limit - self.count)).await;
            match received.context("no record arrived within --timeout-ms").flatten() {
                Ok(records) => self.print(&records).await?,
                Err(error) => {
                    // Kafka's tool also succeeds after a timeout or a failed poll.
                    print::notice(&format!("ERROR {error:#}"));
                    break;
                }
            }
        }
        Ok(())
    }

    /// Locks at most `limit` records, because each would use up a delivery attempt.
    async fn receive(&mut self, limit: usize) -> anyhow::Result<Vec<ShareRecord>> {
        loop {
            match self.consumer.poll(limit.min(self.max_poll_records), Duration::MAX).await {
                Err(ConsumeError::Client(error)) if error.is_retriable() => {
                    tracing::warn!("{error}; retrying");
                    tokio::time::sleep(RETRY_INTERVAL).await;
                }
                records => return Ok(records?.into_iter().take(limit).collect()),
            }
        }
    }

    /// Prints records, and acknowledges them once the output is flushed.
    async fn print(&mut self, records: &[ShareRecord]) -> anyhow::Result<()> {
        self.formatter.fetch_schemas(records.iter().map(|delivered| &delivered.record)).await?;
        if self.formatter.prints_timestamps() && self.timestamp_type.is_empty() {
            self.timestamp_type = timestamp_type(&self.admin, &self.options.topic).await;
        }
        let mut out = output::stdout();
        let is_terminal = io::stdout().is_terminal();
        let mut printed = Vec::new();
        let mut invalid = Vec::new();
        let result = records.iter().try_for_each(|delivered| {
            let ShareRecord { record, delivery_count, .. } = delivered;
            let position = || format!("{} at offset {}", record.topic_partition(), record.offset);
            let line = self.formatter.line(record, &self.timestamp_type, Some(*delivery_count));
            match line.with_context(position) {
                Ok(line) => {
                    write_line(&mut out, &line, is_terminal)?;
                    printed.push(delivered);
                }
                Err(error) if self.options.reject_message_on_error => {
                    print::notice(&format!("ERROR rejecting {error:#}"));
                    invalid.push(delivered);
                }
                Err(error) => return Err(error),
            }
            Ok(())
        });
        out.flush()?;
        drop(out);
        for (records, outcome) in [(printed, self.options.outcome()), (invalid, Reject)] {
            self.count += records.len();
            if let Err(error) = self.consumer.acknowledge(records, outcome).await {
                print::notice(&format!("warning: records may be delivered again: {error}"));
            }
        }
        result
    }
}
