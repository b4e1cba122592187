//! The commands of `kubectl vltava`.
//!
//! They call `kubectl`, so contexts, credential plugins and permissions work exactly as they do
//! there. Changes are edits of resources, which the operator carries out with its safety checks.

mod console;
mod kubectl;
mod liveness;
mod operate;
mod report;
mod standby;
mod status;

use std::process::ExitCode;

use self::kubectl::Kubectl;
use crate::commands::kubectl::{Action, KubectlArgs};

pub(crate) fn run(args: KubectlArgs) -> anyhow::Result<ExitCode> {
    let kubectl = Kubectl::new(args.connection);
    match args.action {
        Action::Status { cluster, all } => status::run(&kubectl, cluster.as_deref(), all),
        Action::Console { cluster, port } => console::run(&kubectl, cluster.as_deref(), port),
        Action::Restart { resource } => operate::restart(&kubectl, &resource),
        Action::Drain(args) => operate::drain(&kubectl, &args),
        Action::Standby(action) => standby::run(&kubectl, &action),
        Action::Report(args) => report::run(&kubectl, &args),
    }?;
    Ok(ExitCode::SUCCESS)
}
