//! `vltava backup resume`: lets a cluster continue an archive that has a later history than its own.

use std::io::{self, Write};

use anyhow::{Context, ensure};
use archive_api::{Status, admin};
use clap::Args;

use super::session::{Observed, Session, SessionArgs};
use crate::terminal::Terminal;

#[derive(Debug, Args)]
pub(super) struct ResumeArgs {
    #[command(flatten)]
    session: SessionArgs,
}

pub(super) async fn run(args: ResumeArgs, terminal: &Terminal) -> anyhow::Result<()> {
    let (session, status) = Session::open(&args.session, terminal).await?;
    let sequence = status.superseded_by.context(
        "the cluster does not report a restore point of another copy, so there is nothing to resume",
    )?;
    session.change(&admin::resume(sequence)).await.context("cannot resume the archive")?;
    let has_resumed = session.watch(|status| observe(&status, sequence)).await?;
    ensure!(has_resumed, "another copy of the cluster still writes to the archive; stop it first");
    writeln!(
        io::stdout(),
        "The archive continues from this cluster's state. Its previous state remains in the backups \
         named superseded-N, from which you can restore topics."
    )?;
    Ok(())
}

/// Finishes with whether the cluster has resumed after point `sequence`.
fn observe(status: &Status, sequence: u64) -> Observed<bool> {
    let has_resumed = status.newest_point.is_some_and(|point| point.sequence > sequence);
    match status.superseded_by {
        Some(newest) if newest > sequence => Observed::Finished(false),
        None if has_resumed => Observed::Finished(true),
        None => {
            let reason =
                status.backup_delay_reason().map(|it| format!(": {it}")).unwrap_or_default();
            Observed::InProgress(format!("Waiting for the next complete restore point{reason}"))
        }
        Some(_) => {
            Observed::InProgress("Checking that no other copy writes to the archive".to_owned())
        }
    }
}
