//! `vltava backup`: inspect an archive, take backups and restore topics.
//!
//! `list`, `verify` and `mirror` read the store at a `location`, so they work without a cluster. The
//! other commands send requests through a `session` with the brokers, which do the work.

mod create;
mod damage;
mod delete;
mod list;
mod location;
mod mirror;
mod progress;
pub(super) mod report;
mod restore;
mod resume;
mod resume_retention;
pub(super) mod session;
mod target;
pub(super) mod time;
mod verify;

use std::process::ExitCode;

use clap::{Args, Subcommand};

use self::report::Format;
use crate::terminal::Terminal;

const EXAMPLES: &str = "\
Examples:
  vltava backup list --url s3://backups/prod
  vltava backup verify --url s3://backups/prod --backup before-upgrade
  vltava backup mirror --url s3://backups/prod --to gs://off-site/prod
  vltava backup create before-upgrade
  vltava backup restore --topic orders      a deleted topic, as of its last restore point
  vltava backup restore --topic orders=orders-old --time 2026-01-31T14:30:00Z

The brokers need archive.url. To restore a whole cluster, start an empty one with
archive.recovery.url.";

/// Inspect a cluster's archive, take backups and restore topics
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct BackupArgs {
    /// Format of the result on standard output
    #[arg(short, long, global = true, value_enum, default_value = "text", value_name = "FORMAT")]
    output: Format,
    #[command(subcommand)]
    command: BackupCommand,
}

#[derive(Debug, Subcommand)]
enum BackupCommand {
    /// Show the restore points, backups and topics in an archive; needs no cluster
    List(list::ListArgs),
    /// Read a restore point and check every checksum; exits with 1 if it cannot be restored
    Verify(verify::VerifyArgs),
    /// Copy an archive to another store, such as an off-site one; needs no cluster
    Mirror(mirror::MirrorArgs),
    /// Retain the next complete restore point under a name, and wait for it
    Create(create::CreateArgs),
    /// Let the restore point of a backup expire, or forget a finished restore
    Delete(delete::DeleteArgs),
    /// Restore topics into a running cluster, and wait for them
    Restore(restore::RestoreArgs),
    /// Continue the archive from a cluster whose disks were restored from an older copy
    Resume(resume::ResumeArgs),
    /// Let retention delete the expired records of restored topics, or list the topics where it is suspended
    ResumeRetention(resume_retention::ResumeRetentionArgs),
}

pub(crate) async fn run(args: BackupArgs, terminal: &Terminal) -> anyhow::Result<ExitCode> {
    let format = args.output;
    match args.command {
        BackupCommand::List(args) => list::run(args, format).await?,
        BackupCommand::Verify(args) => verify::run(args, format, terminal).await?,
        BackupCommand::Mirror(args) => mirror::run(args, format, terminal).await?,
        BackupCommand::Create(args) => create::run(args, format, terminal).await?,
        BackupCommand::Delete(args) => delete::run(args, terminal).await?,
        BackupCommand::Restore(args) => restore::run(args, format, terminal).await?,
        BackupCommand::Resume(args) => resume::run(args, terminal).await?,
        BackupCommand::ResumeRetention(args) => resume_retention::run(args, format).await?,
    }
    Ok(ExitCode::SUCCESS)
}
