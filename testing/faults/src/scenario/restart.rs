//! Graceful restarts with SIGTERM, as in a rolling update.

use anyhow::Result;

use super::Scenario;
use crate::command::Subject;
use crate::run::Run;

pub(super) const ALL: &[Scenario] = &[Scenario::new(
    "rolling-restart",
    rolling,
    "Each broker in turn receives SIGTERM, must exit with status 0 within 30 s, and restarts. \
     Leadership moves first, so no write fails.",
)
.without_failed_writes()
.in_short_set()];

fn rolling(run: &mut Run) -> Result<()> {
    restart_all(run, None)
}

/// Performs a rolling restart, switching to `program` if given.
pub(super) fn restart_all(run: &mut Run, program: Option<&Subject>) -> Result<()> {
    for id in 0..run.cluster.size() {
        match run.cluster.terminate(id) {
            Ok(took) => {
                run.note(format!("broker {id} ended {:.1} s after SIGTERM", took.as_secs_f64()));
            }
            Err(error) => run.problem(format!("{error:#}")),
        }
        run.load_for(1)?;
        if let Some(program) = program {
            run.cluster.brokers[id].replace_program(program);
        }
        run.cluster.start(id)?;
        run.cluster.wait_until_in_sync()?;
        run.load_for(3)?;
    }
    Ok(())
}
