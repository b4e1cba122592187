//! `vltava backup mirror`: copies an archive to another store.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use archive::{Bucket, Mirror, MirrorError};
use clap::Args;
use serde::Serialize;
use tokio::time::sleep;

use super::location::{DestinationArgs, LocationArgs};
use super::progress::Progress;
use super::report::{Format, PointView, Report};
use crate::terminal::Terminal;
use crate::{escape, output, shutdown};

/// The pause of `--follow` when the source has no new point, or a store has failed.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// A sweep lists the whole destination.
const SWEEP_INTERVAL: Duration = Duration::from_hours(1);

#[derive(Debug, Args)]
pub(super) struct MirrorArgs {
    /// Keep copying new restore points until a signal, and retry while a store is unavailable
    #[arg(long)]
    follow: bool,
    #[command(flatten)]
    source: LocationArgs,
    /// The brokers' archive.recovery.url, while their archive still refers to objects there
    #[arg(long, value_name = "URL", help_heading = "Archive")]
    recovery_url: Option<String>,
    #[command(flatten)]
    destination: DestinationArgs,
}

#[derive(Debug, Serialize)]
struct Mirrored {
    url: String,
    newest_point: Option<PointView>,
    newest_complete_point: Option<PointView>,
    backups: Vec<String>,
    copied_points: u64,
    copied_bytes: u64,
    deleted_objects: usize,
}

/// One run of the command.
struct Transfer<'a> {
    source: Bucket,
    destination: Bucket,
    /// `None` until the destination has been read.
    mirror: Option<Mirror>,
    copied_points: u64,
    deleted_objects: usize,
    progress: Progress<'a>,
    terminal: &'a Terminal,
}

pub(super) async fn run(
    args: MirrorArgs,
    format: Format,
    terminal: &Terminal,
) -> anyhow::Result<()> {
    let mut copy = Transfer {
        source: args.source.open(args.recovery_url.as_deref())?,
        destination: args.destination.open()?,
        mirror: None,
        copied_points: 0,
        deleted_objects: 0,
        progress: Progress::new(terminal),
        terminal,
    };
    let stop = shutdown::on_signal()?;
    let work = async { if args.follow { copy.follow().await } else { copy.once().await } };
    let result = stop.run_until_cancelled(Box::pin(work)).await;
    ensure!(result.is_some() || args.follow, "interrupted; repeat the command to resume the copy");
    result.transpose().context("cannot mirror the archive")?;
    Ok(copy.finish().print(format)?)
}

impl Transfer<'_> {
    async fn once(&mut self) -> anyhow::Result<()> {
        while self.advance().await? {}
        self.sweep().await
    }

    async fn follow(&mut self) -> anyhow::Result<()> {
        let mut swept_at: Option<Instant> = None;
        loop {
            match self.advance().await {
                Ok(true) => continue,
                Ok(false) if swept_at.is_none_or(|time| time.elapsed() >= SWEEP_INTERVAL) => {
                    swept_at = Some(Instant::now());
                    if let Err(error) = self.sweep().await {
                        self.terminal.warning(&escape::line(&format!("{error:#}")));
                    }
                }
                Ok(false) => {}
                Err(error) if error.is_transient() => {
                    self.progress.show(format!("Retrying: {error}"));
                }
                Err(error) => return Err(error.into()),
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Copies the next point, and returns whether there was one.
    async fn advance(&mut self) -> Result<bool, MirrorError> {
        let mirror = match &mut self.mirror {
            Some(mirror) => mirror,
            unopened => {
                let opened = Mirror::open(self.source.clone(), self.destination.clone(), None);
                unopened.insert(opened.await?)
            }
        };
        let Some(point) = mirror.advance().await? else { return Ok(false) };
        self.copied_points += 1;
        let size = output::bytes(mirror.copied_bytes());
        self.progress.show(format!("Copied {}; {size} in all", PointView::from(point)));
        Ok(true)
    }

    /// Deletes the objects that the source has expired.
    async fn sweep(&mut self) -> anyhow::Result<()> {
        if let Some(mirror) = &self.mirror {
            let deleted = mirror.sweep().await;
            self.deleted_objects += deleted.context("cannot delete the copy's expired objects")?;
        }
        Ok(())
    }

    fn finish(self) -> Mirrored {
        let newest = self.mirror.as_ref().and_then(Mirror::newest);
        Mirrored {
            url: self.destination.url().to_owned(),
            newest_point: newest.map(|point| point.id.into()),
            newest_complete_point: newest.and_then(|point| point.last_complete).map(Into::into),
            backups: newest.iter().flat_map(|point| point.backups.keys().cloned()).collect(),
            copied_points: self.copied_points,
            copied_bytes: self.mirror.as_ref().map_or(0, Mirror::copied_bytes),
            deleted_objects: self.deleted_objects,
        }
    }
}

impl Report for Mirrored {
    fn write_text(&self, out: &mut impl Write) -> io::Result<()> {
        let complete = self.newest_complete_point.as_ref().map(ToString::to_string);
        writeln!(out, "Copy:             {}", escape::line(&self.url))?;
        writeln!(out, "Newest complete:  {}", complete.as_deref().unwrap_or("none"))?;
        writeln!(out, "Backups:          {}", self.backups.len())?;
        writeln!(out, "Copied points:    {}", self.copied_points)?;
        writeln!(out, "Copied data:      {}", output::bytes(self.copied_bytes))?;
        writeln!(out, "Expired objects:  {}", self.deleted_objects)
    }
}
