//! What is noted of a cluster while it lives, beside what it began with. Pure.

use std::collections::BTreeSet;

use super::Identity;
use crate::cluster::security::Stage;
use crate::safety::QuorumAnswer;

/// What has been noted of a cluster. Nothing in it is needed to go on; each part keeps a mistake from being made.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Noted {
    /// Whether the cluster has been there: then no broker may found it again.
    pub(crate) founded: bool,
    /// Where its metadata log ended at least: whoever has less does not know the cluster.
    pub(crate) metadata_offset: u64,
    /// Ids of those who vote, if they are not the first voters any more.
    pub(crate) voters: Vec<i32>,
    /// Ids of its brokers, whose volumes hold the records.
    pub(crate) brokers: Vec<i32>,
    /// Whether its brokers refuse writes to topics with fewer replicas than `min.insync.replicas`, as older releases do.
    pub(crate) strict: bool,
    /// Whether it has had enough brokers for three copies: a write then needs two of them for good.
    pub(crate) replicated: bool,
    /// Whether the operator has limited what moves may take, as the spec asked.
    pub(crate) limited: bool,
    /// The modes of its brokers, once it has been protected.
    pub(crate) security: Option<Stage>,
}

impl Identity {
    /// What is to be noted once the active controller has said who votes. `exactly`: where the log ends now, which is worth
    /// a write before something is deleted; else only that it has become twice as long.
    pub(crate) fn confirmed(&self, quorum: &QuorumAnswer, exactly: bool) -> Noted {
        let known = self.noted.metadata_offset;
        let now = quorum.high_watermark;
        let is_worth_it = if exactly { now > known } else { now / 2 >= known };
        Noted {
            founded: true,
            metadata_offset: if is_worth_it { now } else { known },
            voters: self.voters_by(quorum),
            ..self.noted.clone()
        }
    }

    /// Who votes now, once the log is sure to name them: voters change by one at a time, each after the change before it has
    /// been committed. So if two have come or gone since the beginning, one change has.
    fn voters_by(&self, quorum: &QuorumAnswer) -> Vec<i32> {
        let now: BTreeSet<i32> = quorum.voters.iter().map(|voter| voter.id).collect();
        let first: BTreeSet<i32> = self.voters.iter().copied().collect();
        let has_changed = first.symmetric_difference(&now).count() >= 2;
        if now.is_empty() || (!has_changed && self.noted.voters.is_empty()) {
            return self.noted.voters.clone();
        }
        now.into_iter().collect()
    }
}
