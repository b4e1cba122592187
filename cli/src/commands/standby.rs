//! `vltava standby`: show and change the role of a cluster that has a peer in another region.
//!
//! The brokers store a change of role and carry it out. A command only submits it and waits.

mod change;
mod status;

use std::process::ExitCode;

use archive_api::RoleChange;
use clap::{Args, Subcommand};

use self::status::StatusView;
use super::backup::report::{Format, Report};
use super::backup::session::{Session, SessionArgs};
use crate::terminal::Terminal;

const EXAMPLES: &str = "\
Examples:
  vltava standby status -b west:9092
  vltava standby demote -b east:9092            switch over, step 1: on the primary
  vltava standby promote -b west:9092           switch over, step 2: on the standby
  vltava standby promote --force -b west:9092   fail over without the primary; loses records

The brokers need archive.url and archive.peer.url. A new cluster starts as a standby, so promote
the first one of a pair. Repeating a command is harmless.";

/// Show a cluster's role, switch over to its standby, or fail over
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct StandbyArgs {
    /// Format of the result on standard output
    #[arg(short, long, global = true, value_enum, default_value = "text", value_name = "FORMAT")]
    output: Format,
    #[command(subcommand)]
    command: StandbyCommand,
}

#[derive(Debug, Subcommand)]
enum StandbyCommand {
    /// Show the role, and the age of the data in the standby's region
    Status(SessionArgs),
    /// Make the primary a standby, once its peer has caught up
    Demote(SessionArgs),
    /// Make the standby the primary, once its peer has been demoted
    Promote(PromoteArgs),
    /// Withdraw a requested change of role, or stop a demotion before its final restore point
    Cancel(SessionArgs),
}

#[derive(Debug, Args)]
struct PromoteArgs {
    /// Fail over without the primary. Records after the newest complete restore point are lost
    #[arg(long)]
    force: bool,
    /// Use the newest restore point even if some topics lag, or transactions are split
    #[arg(long, requires = "force")]
    allow_partial: bool,
    #[command(flatten)]
    session: SessionArgs,
}

impl PromoteArgs {
    fn change(&self) -> RoleChange {
        if self.force {
            RoleChange::Failover { allows_partial: self.allow_partial }
        } else {
            RoleChange::Promote
        }
    }
}

pub(crate) async fn run(args: StandbyArgs, terminal: &Terminal) -> anyhow::Result<ExitCode> {
    let format = args.output;
    match args.command {
        StandbyCommand::Status(args) => {
            let (_, status) = Session::open(&args, terminal).await?;
            StatusView::from(status.standby.unwrap_or_default()).print(format)?;
        }
        StandbyCommand::Demote(args) => {
            change::request(RoleChange::Demote, &args, terminal).await?.print(format)?;
        }
        StandbyCommand::Promote(args) => {
            change::request(args.change(), &args.session, terminal).await?.print(format)?;
        }
        StandbyCommand::Cancel(args) => change::cancel(&args, terminal).await?.print(format)?,
    }
    Ok(ExitCode::SUCCESS)
}
