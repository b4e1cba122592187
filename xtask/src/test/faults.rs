//! Three brokers under the short set of faults; and one run that is broken on purpose, so that a checker which finds
//! nothing is found out. Then Streams workers on three brokers, all killed in turn.

use anyhow::Result;

use crate::packages::Need;
use crate::{dist, faults};

pub(super) const NEEDS: &[Need] = &[Need::debian("kcat", "kcat", "reading committed results")];

pub(crate) fn run() -> Result<()> {
    harness("--brokers 1 --control --scenario control-truncated")?;
    harness("--brokers 3 --set short")?;
    super::e2e("crashes", &[("VLTAVA", dist::binary()?.into())])
}

fn harness(arguments: &str) -> Result<()> {
    let arguments: Vec<String> = arguments.split(' ').map(str::to_owned).collect();
    faults::harness(&arguments)
}
