//! [`TransactionPlan`]: who runs transactions in a run, and how coordinators are set up.

use transactions::TransactionVersion;

use super::Scenario;
use super::plan::Plan;

/// Every so many runs of the other scenarios have transactions, too.
const ONE_IN: u8 = 5;

/// The transactions of a run.
#[derive(Debug, Clone, Default)]
pub(super) struct TransactionPlan {
    /// Transactional ids, each of two producers.
    pub(super) ids: usize,
    /// The level of `transaction.version` at first.
    first: TransactionVersion,
    /// When another level is finalized, if ever.
    changes_at: Option<u64>,
    /// The epochs of the producers are almost used up.
    pub(super) are_old: bool,
    /// Ids are forgotten that nobody has used for some seconds.
    pub(super) expire: bool,
}

impl TransactionPlan {
    /// For a run that is planned otherwise. What was deleted, or lost in an unclean election,
    /// cannot be read whole.
    pub(super) fn of(plan: &Plan, random: &fastrand::Rng) -> Self {
        let is_theirs = plan.scenario == Scenario::Transactions;
        // Runs without transactions are what they would be if there were none.
        let mut own = random.clone();
        let some = own.u8(..ONE_IN) == 0 && !plan.unclean && !plan.deletes();
        if !is_theirs && !some {
            return Self::default();
        }
        let ids = if is_theirs { own.usize(1..=2) } else { 1 };
        let (at, low, high) =
            (own.u64(1_000..12_000), TransactionVersion::V1, TransactionVersion::V2);
        let (first, changes_at) = match own.usize(..4) {
            0 => (low, None),
            1 | 2 => (high, None),
            _ => (if at % 2 == 0 { low } else { high }, Some(at)),
        };
        Self { ids, first, changes_at, are_old: own.u8(..3) == 0, expire: own.u8(..4) == 0 }
    }

    /// For the workers of a Streams app, which bring their own ids.
    pub(super) fn of_app() -> Self {
        Self { first: TransactionVersion::V2, ..Self::default() }
    }

    /// The finalized level of `transaction.version`, as somebody knows it who hears of it so late.
    pub(super) fn version(&self, now: u64, late: u64) -> TransactionVersion {
        let is_changed = self.changes_at.is_some_and(|at| now >= at + late);
        if is_changed != self.first.raises_epoch() {
            TransactionVersion::V2
        } else {
            TransactionVersion::V1
        }
    }

    /// Readers that leave out what was aborted.
    pub(super) fn readers(&self) -> usize {
        self.ids.min(1)
    }
}
