//! Runs the steps of a migration and prints their reports.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, bail};
use client::{Client, ClientConfig, ClientSecurity};
use connect_mirror::migrate::{Blocker, MigrateOptions, Migration, Status};

use super::{MigrateArgs, Scope, Step};
use crate::{escape, properties};

/// Short enough that a wrong address or an outage is reported quickly.
const RETRY_TIMEOUT_MS: u32 = 15_000;

pub(crate) async fn run(args: MigrateArgs) -> anyhow::Result<ExitCode> {
    match args.step {
        Step::Copy { scope, until_ready, replication_factor } => {
            copy(&connect(scope, replication_factor).await?, until_ready).await?;
        }
        Step::Verify(scope) => verify(&connect(scope, None).await?).await?,
        Step::Finish(scope) => finish(&connect(scope, None).await?).await?,
    }
    Ok(ExitCode::SUCCESS)
}

async fn connect(scope: Scope, replication_factor: Option<i16>) -> anyhow::Result<Migration> {
    let source = client(scope.source, scope.source_config.as_deref());
    let source = source.context("invalid settings for the source")?;
    let target = client(scope.target, scope.target_config.as_deref());
    let target = target.context("invalid settings for the target")?;
    let mut options = MigrateOptions::default();
    options.topics = scope.topics;
    options.excluded_topics = scope.exclude_topics;
    options.excluded_groups = scope.exclude_groups;
    options.copies_acls = !scope.exclude_acls;
    options.replication_factor = replication_factor;
    options.quiet_period = Duration::from_secs(scope.quiet_period.into());
    Ok(Migration::connect(source, target, options).await?)
}

fn client(bootstrap: Option<String>, file: Option<&Path>) -> anyhow::Result<Client> {
    let properties = file.map(properties::read).transpose()?.unwrap_or_default();
    let bootstrap = bootstrap.as_ref().or(properties.get("bootstrap.servers"));
    let bootstrap = bootstrap.context("the properties file has no bootstrap.servers")?;
    let mut config = ClientConfig::new(bootstrap).with_client_id("vltava-migrate");
    config.retry_timeout_ms = RETRY_TIMEOUT_MS;
    config.validate()?;
    Ok(Client::with_security(config, ClientSecurity::from_properties(&properties)?))
}

async fn copy(migration: &Migration, until_ready: bool) -> anyhow::Result<()> {
    let stop = crate::shutdown::on_signal()?;
    let (mut reported_omissions, mut last_line) = (BTreeSet::new(), String::new());
    let copying = migration.copy(|status| {
        status.omissions.difference(&reported_omissions).for_each(|it| print_omission(it));
        reported_omissions.clone_from(&status.omissions);
        let line = progress(status);
        if line != last_line {
            print(&line);
            last_line = line;
        }
        if until_ready && status.is_ready() {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    });
    match stop.run_until_cancelled(Box::pin(copying)).await {
        Some(result) => Ok(result?),
        None if until_ready => bail!("stopped before a cut-over was safe"),
        None => Ok(()),
    }
}

fn progress(status: &Status) -> String {
    let Status { topics, partitions, groups, total_offsets: total, .. } = status;
    let copied = total.saturating_sub(status.remaining_offsets);
    let state = if status.is_ready() {
        "Ready to cut over: run `vltava migrate finish`.".to_owned()
    } else {
        format!("Not ready: {}.", Blocker::summary(&status.blockers))
    };
    format!(
        "Copied {copied} of {total} offsets (topics: {topics}, partitions: {partitions}, groups: \
         {groups}). {state}"
    )
}

async fn verify(migration: &Migration) -> anyhow::Result<()> {
    let result = Box::pin(migration.verify()).await?;
    for topic in &result.missing_topics {
        print(&Blocker::TopicMissing(topic.clone()).to_string());
    }
    result.differences.iter().for_each(|it| print(&it.to_string()));
    if !result.differences.is_empty() || !result.missing_topics.is_empty() {
        bail!(
            "the target differs from the source; delete the listed topics on the target and copy \
             them again"
        );
    }
    print(&format!(
        "Verified: {} records in {} partitions are identical, {} offsets are not copied yet.",
        result.records, result.partitions, result.remaining_offsets
    ));
    Ok(())
}

async fn finish(migration: &Migration) -> anyhow::Result<()> {
    let status = Box::pin(migration.finish()).await?;
    status.omissions.iter().for_each(|it| print_omission(it));
    print(&format!(
        "Finished (topics: {}, groups: {}). The target is writable: start the clients there.",
        status.topics, status.groups
    ));
    Ok(())
}

fn print_omission(omission: &str) {
    print(&format!("Not copied: {omission}"));
}

/// Ignores a closed pipe, which must neither stop a copy nor turn a failure into success.
fn print(line: &str) {
    let _ = writeln!(io::stdout(), "{}", escape::line(line));
}
