//! Wall clock jumps. The monotonic clock, which the broker uses for timeouts, is unaffected.

use anyhow::Result;

use super::Scenario;
use crate::run::Run;

const HOUR: i64 = 3600;

pub(super) const ALL: &[Scenario] = &[Scenario {
    has_fake_clock: true,
    ..Scenario::new(
        "clock-jump",
        jump,
        "A leader's wall clock jumps an hour forward, an hour back, and then alternates every \
         second for 10 s. Only timestamps are affected.",
    )
}];

fn jump(run: &mut Run) -> Result<()> {
    let leader = run.random_leader()?;
    for seconds in [HOUR, -HOUR] {
        run.cluster.brokers[leader].move_clock(seconds)?;
        run.load_for(5)?;
    }
    for second in 0..10 {
        let ahead = if second % 2 == 0 { HOUR } else { -HOUR };
        run.cluster.brokers[leader].move_clock(ahead)?;
        run.load_for(1)?;
    }
    run.cluster.brokers[leader].move_clock(0)?;
    run.load_for(2)
}
