//! Seeded simulation of SQL apps.
//!
//! Each run has one [`View`], whose workers suffer the faults of the parent module. After each
//! round of faults, the committed output must equal the view's query over all input.
//!
//! | module | purpose |
//! |---|---|
//! | `app` | the statements and the settings of each app |
//! | `input` | the producers, and the relations that they have written |
//! | `oracle` | the queries as plain Rust, and the checks of the output |

mod app;
mod input;
mod oracle;

use sim_platform::time::elapsed_ms;
use sim_platform::{cluster, trace};

use super::fleet::Fleet;
use super::{one_in, pick, sleep_ms};
use crate::Violation;
use crate::bugs::Bug;
pub use app::View;
use app::{App, TOPICS};
use input::Input;

const ROUNDS: usize = 4;
const FAULTS_PER_ROUND: usize = 3;
/// Longer than the session and transaction timeouts plus `delete.retention.ms`.
const OUTAGE_MS: u64 = 10_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// Whether the app had `parallelism: 1`.
    pub is_single_task: bool,
    /// The number of rows that all checks have compared.
    pub rows: usize,
    pub aborted_transactions: u64,
    pub fleet: super::Report,
}

/// Runs one seed. With `trace`, writes events to standard error.
///
/// # Errors
/// Returns the first invariant violation. Its step is the simulated time in milliseconds.
pub fn run(seed: u64, bug: Option<Bug>, trace: bool) -> Result<Report, Violation> {
    let (result, time_ms) = crate::simulate_threads(seed, bug, trace, move || {
        let app = App::random(View::of(seed));
        (play(app).map_err(|what| format!("{app:?}: {what}")), elapsed_ms())
    })?;
    result.map_err(|what| Violation { seed, step: time_ms as u32, what })
}

fn play(app: App) -> Result<Report, String> {
    for topic in TOPICS {
        cluster(|cluster| cluster.create_topic(topic, &[]));
    }
    let mut fleet = Fleet::new(app.topology()?);
    let mut input = Input::new(app.view);
    let mut rows = 0;
    for round in 0..ROUNDS {
        trace(format_args!("round {round}"));
        input.produce_some();
        if one_in(2) {
            fleet.interrupt_start();
        }
        for _ in 0..FAULTS_PER_ROUND {
            disturb(&mut fleet, &mut input);
        }
        input.end_round();
        fleet.catch_up()?;
        rows += oracle::check(&input).map_err(|what| format!("in round {round}, {what}"))?;
        input.begin_round();
    }
    fleet.stop()?;
    Ok(Report {
        is_single_task: app.is_single_task,
        rows,
        aborted_transactions: cluster(|cluster| cluster.aborted_transactions()),
        fleet: super::Report { simulated_ms: elapsed_ms(), ..fleet.report },
    })
}

/// Injects a fault under load. It may last until another worker has taken over, or until the
/// tombstones that the absent worker has missed are compacted away.
fn disturb(fleet: &mut Fleet, input: &mut Input) {
    if !one_in(4) {
        fleet.heal();
    }
    input.produce_some();
    fleet.inject_fault();
    input.produce_some();
    sleep_ms(if one_in(12) { OUTAGE_MS } else { pick(&[0, 0, 1_600, 2_600]) });
    fleet.report.cleaned += cluster(|cluster| cluster.clean());
}
