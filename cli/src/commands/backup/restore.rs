//! `vltava backup restore`: restores topics into a running cluster.

use std::io::{self, Write};

use anyhow::{Context, bail, ensure};
use archive_api::{Phase, RestoreRequest, RestoreStatus, Source, Status, TopicSelection, admin};
use clap::Args;
use serde::Serialize;

use super::report::{Format, PointView, Report};
use super::session::{Observed, Session, SessionArgs};
use super::target::TargetArgs;
use crate::terminal::Terminal;
use crate::{escape, output, properties};

/// Marks a generated name, so that a later run that resumes the restore also forgets it.
const GENERATED_PREFIX: &str = "vltava-cli-";

#[derive(Debug, Args)]
pub(super) struct RestoreArgs {
    /// Topic to restore, optionally under a new name; repeat the flag for more. The new topic must not
    /// exist
    #[arg(
        long = "topic",
        value_name = "NAME[=NEW_NAME]",
        value_parser = parse_topic,
        required_unless_present = "name"
    )]
    topics: Vec<TopicSelection>,
    /// Topic setting that replaces the archived one. If the archived retention would delete restored
    /// records, the restore sets retention.suspended=true
    #[arg(short, long = "config", value_name = "KEY=VALUE", value_parser = properties::parse_pair)]
    configs: Vec<(String, String)>,
    /// Read the archive that the cluster was recovered from (archive.recovery.url)
    #[arg(long)]
    from_recovery: bool,
    /// Name under which the cluster keeps the result. If that restore exists, wait for it; --topic is
    /// then optional
    #[arg(long)]
    name: Option<String>,
    #[command(flatten)]
    session: SessionArgs,
    #[command(flatten)]
    target: TargetArgs,
}

#[derive(Debug, Serialize)]
struct Restored {
    name: String,
    point: Option<PointView>,
    copied_bytes: u64,
    /// The differences between the result and the request.
    warning: Option<String>,
}

pub(super) async fn run(
    args: RestoreArgs,
    format: Format,
    terminal: &Terminal,
) -> anyhow::Result<()> {
    let topics = args.topics.into_iter();
    let configs = || args.configs.iter().cloned().collect();
    let request = RestoreRequest {
        source: if args.from_recovery { Source::Recovery } else { Source::Own },
        target: args.target.into(),
        topics: topics.map(|topic| TopicSelection { configs: configs(), ..topic }).collect(),
    };
    let is_name_only = request == RestoreRequest::default() && args.configs.is_empty();
    ensure!(is_name_only || !request.topics.is_empty(), "the other flags need --topic");
    let name = args.name.unwrap_or_else(|| format!("{GENERATED_PREFIX}{:08x}", fastrand::u32(..)));

    let (session, status) = Session::open(&args.session, terminal).await?;
    let previous_phase = status.restores.get(&name).map(|restore| restore.phase);
    if is_name_only {
        ensure!(previous_phase.is_some(), "the cluster has no restore named '{name}'");
    } else {
        let created = session.change(&admin::create_restore(&name, &request)).await;
        created.with_context(|| format!("cannot start restore '{name}'"))?;
    }
    terminal.line(&match previous_phase {
        None => format!(
            "Started restore {name}. If this command is interrupted, the restore continues; wait \
             for it with `vltava backup restore --name {name}`."
        ),
        Some(Phase::Pending | Phase::Running) => format!("Restore {name} is in progress."),
        Some(Phase::Completed | Phase::Failed) => format!(
            "Restore {name} has already ended, so this command restores nothing and reports the \
             earlier result."
        ),
    });

    let restore = session.watch(|status| observe(status, &name)).await;
    let restore = restore.with_context(|| format!("restore '{name}' has not finished"))?;
    if name.starts_with(GENERATED_PREFIX)
        && let Err(error) = session.change(&admin::delete_restore(&name)).await
    {
        terminal.line(&format!(
            "warning: {error:#}; forget the restore with `vltava backup delete --restore {name}`"
        ));
    }
    if restore.phase == Phase::Failed {
        let reason = restore.message.as_deref().unwrap_or("see the controller's log");
        bail!("restore '{name}' has failed: {reason}");
    }
    if let Some(topic) = restore.deleted_topics.first() {
        bail!(
            "restore '{name}' has completed, but its topic '{topic}' has since been deleted or \
             recreated; to restore again, use another --name, or first run `vltava backup delete \
             --restore {name}`"
        );
    }
    if let Some(caveat) = &restore.message {
        terminal.warning(&escape::line(caveat));
    }
    let point = restore.point.map(Into::into);
    Ok(Restored { name, point, copied_bytes: restore.copied_bytes, warning: restore.message }
        .print(format)?)
}

fn parse_topic(text: &str) -> anyhow::Result<TopicSelection> {
    let (name, new_name) = match text.split_once('=') {
        Some((name, new_name)) => (name, Some(new_name)),
        None => (text, None),
    };
    ensure!(!name.is_empty() && new_name != Some(""), "expected NAME or NAME=NEW_NAME");
    let new_name = new_name.map(str::to_owned);
    Ok(TopicSelection { name: name.to_owned(), new_name, ..TopicSelection::default() })
}

fn observe(mut status: Status, name: &str) -> Observed<RestoreStatus> {
    let Some(restore) = status.restores.remove(name) else { return Observed::Absent };
    let state = match restore.phase {
        Phase::Completed | Phase::Failed => return Observed::Finished(restore),
        Phase::Pending => "Waiting for the restore to begin".to_owned(),
        Phase::Running => {
            let [copied, total] = [restore.copied_bytes, restore.total_bytes].map(output::bytes);
            format!("Copied {copied} of {total}")
        }
    };
    Observed::InProgress(match restore.message.or(status.error) {
        Some(reason) => format!("{state}: {reason}"),
        None => state,
    })
}

impl Report for Restored {
    fn write_text(&self, out: &mut impl Write) -> io::Result<()> {
        let source = self.point.as_ref().map_or_default(|point| format!(" from {point}"));
        let name = escape::line(&self.name);
        let size = output::bytes(self.copied_bytes);
        writeln!(out, "Restore {name} has completed{source}, and copied {size}.")?;
        writeln!(out, "Records that were written after that point are not included.")
    }
}
