//! `vltava backup create`: retains the next complete restore point.

use std::io::{self, Write};

use anyhow::{Context, bail};
use archive_api::{PointId, Status, admin};
use clap::Args;
use serde::Serialize;

use super::report::{Format, PointView, Report};
use super::session::{Observed, Session, SessionArgs};
use crate::escape;
use crate::terminal::Terminal;

#[derive(Debug, Args)]
pub(super) struct CreateArgs {
    /// Name of the backup: letters, digits, `.`, `_` and `-`
    name: String,
    #[command(flatten)]
    session: SessionArgs,
}

#[derive(Debug, Serialize)]
struct Created {
    name: String,
    point: PointView,
}

pub(super) async fn run(
    args: CreateArgs,
    format: Format,
    terminal: &Terminal,
) -> anyhow::Result<()> {
    let name = args.name;
    let (session, _) = Session::open(&args.session, terminal).await?;
    let status = session.status_of_backup(&name).await?;
    // The cluster would accept the request, and a script would take the old point for a new one.
    if let Some(&Some(point)) = status.backups.get(&name) {
        let point = PointView::from(point);
        bail!("backup '{name}' already exists, with {point}; delete it or choose another name");
    }
    let created = session.change(&admin::create_backup(&name)).await;
    created.with_context(|| format!("cannot create backup '{name}'"))?;
    let point = session.watch(|status| observe(status, &name)).await;
    let point = point.with_context(|| format!("backup '{name}' has no restore point yet"))?;
    Ok(Created { name, point: point.into() }.print(format)?)
}

fn observe(status: Status, name: &str) -> Observed<PointId> {
    match status.backups.get(name) {
        Some(Some(point)) => Observed::Finished(*point),
        Some(None) => {
            let reason = status.backup_delay_reason();
            let reason = reason.map_or_default(|reason| format!(": {reason}"));
            Observed::InProgress(format!("Waiting for the next complete restore point{reason}"))
        }
        None => Observed::Absent,
    }
}

impl Report for Created {
    fn write_text(&self, out: &mut impl Write) -> io::Result<()> {
        writeln!(out, "Backup {} retains {}.", escape::line(&self.name), self.point)
    }
}
