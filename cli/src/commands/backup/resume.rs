//! `vltava backup resume`: lets a cluster continue an archive that has a later history than its own.

use std::io::{self, Write};

use anyhow::{Context, bail};
use archive_api::{Status, admin};
use clap::Args;

use super::session::{Observed, Session, SessionArgs};
use crate::escape;
use crate::terminal::Terminal;

#[derive(Debug, Args)]
pub(super) struct ResumeArgs {
    #[command(flatten)]
    session: SessionArgs,
}

#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Resumed { partial_reason: Option<String> },
    OtherWriter,
}

pub(super) async fn run(args: ResumeArgs, terminal: &Terminal) -> anyhow::Result<()> {
    let (session, status) = Session::open(&args.session, terminal).await?;
    let sequence = status.superseded_by.context(
        "the cluster does not report a restore point of another copy, so there is nothing to resume",
    )?;
    session.change(&admin::resume(sequence)).await.context("cannot resume the archive")?;
    let outcome = session.watch(|status| observe(&status, sequence)).await?;
    let Outcome::Resumed { partial_reason } = outcome else {
        bail!("another copy of the cluster still writes to the archive; stop it first");
    };
    writeln!(
        io::stdout(),
        "The archive continues from this cluster's state. Its previous state remains in the backups \
         named superseded-N, from which you can restore topics."
    )?;
    if let Some(reason) = partial_reason {
        let reason = escape::line(&reason);
        writeln!(
            io::stdout(),
            "The newest restore point is partial, so new backups wait: {reason}"
        )?;
    }
    Ok(())
}

/// Finishes with whether the cluster has resumed after point `sequence`.
fn observe(status: &Status, sequence: u64) -> Observed<Outcome> {
    // A new controller reports neither a suspension nor a point until it has read the archive.
    let has_resumed = status.oldest_point.is_some();
    match status.superseded_by {
        Some(newest) if newest > sequence => Observed::Finished(Outcome::OtherWriter),
        None if has_resumed => {
            Observed::Finished(Outcome::Resumed { partial_reason: status.partial_reason.clone() })
        }
        None => {
            let reason = status.backup_delay_reason().map_or_default(|it| format!(": {it}"));
            Observed::InProgress(format!("Waiting for the controller to read the archive{reason}"))
        }
        Some(_) => {
            Observed::InProgress("Checking that no other copy writes to the archive".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use archive_api::PointId;

    use super::*;

    #[test]
    fn resume_finishes_while_points_are_partial() {
        let outcome = |status: &Status| match observe(status, 5) {
            Observed::Finished(outcome) => Some(outcome),
            _ => None,
        };
        let mut status = Status::default();
        assert_eq!(outcome(&status), None);
        status.oldest_point = Some(PointId { sequence: 1, time_ms: 0 });
        status.superseded_by = Some(5);
        assert_eq!(outcome(&status), None);
        status.superseded_by = Some(6);
        assert_eq!(outcome(&status), Some(Outcome::OtherWriter));
        status.superseded_by = None;
        let partial_reason = Some("t-0: backlog".to_owned());
        status.partial_reason.clone_from(&partial_reason);
        assert_eq!(outcome(&status), Some(Outcome::Resumed { partial_reason }));
    }
}
