//! Who leads a partition, and who is in sync and eligible to lead from then on (KIP-966).

use super::partition_edit::State;
use crate::image::MetadataImage;

/// How far an election may go.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Election {
    /// Keeps a leader that still may lead; else elects from the ISR, then from the eligible replicas.
    Online,
    /// The first replica, when it may lead; else as [`Election::Online`].
    Preferred,
    /// As [`Election::Online`]; when nobody there may lead, any live replica with a log: what it lacks is lost. One without a log leads
    /// only where no replica has one, present or not.
    Unclean,
    /// An administrator asks: as [`Election::Unclean`], and at last also a live replica without a log.
    Any,
}

/// What an election gives.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Elected {
    /// -1: nobody can lead.
    pub(super) leader: i32,
    pub(super) isr: Vec<i32>,
    pub(super) elr: Vec<i32>,
}

/// What an election goes by.
pub(super) struct Candidates<'a> {
    /// Says who is there.
    pub(super) image: &'a MetadataImage,
    /// The partition as it shall be; its leader is the one so far.
    pub(super) partition: &'a State,
    /// Fewest replicas in sync under which records are committed.
    pub(super) minimum: usize,
    pub(super) election: Election,
    /// Leads, if it is in sync and there.
    pub(super) chosen: Option<i32>,
    /// Not to lead, although the image says that it is there.
    pub(super) excluded: Option<i32>,
    /// May lead, although the image says that it is not there yet.
    pub(super) included: Option<i32>,
}

impl Candidates<'_> {
    /// The first of these that there is leads.
    pub(super) fn elect(&self) -> Elected {
        let State { isr, elr, .. } = self.partition;
        let among_these = |leader| Elected { leader, isr: isr.clone(), elr: elr.clone() };
        let alone = |leader| Elected { leader, isr: vec![leader], elr: Vec::new() };
        let in_sync = self
            .chosen_one()
            .or_else(|| self.preferred())
            .or_else(|| self.leader_so_far())
            .or_else(|| self.first_in_sync());
        in_sync
            .map(among_these)
            .or_else(|| self.first_eligible().map(|leader| self.instead_of_isr(leader)))
            .or_else(|| self.reader().or_else(|| self.starting()).map(among_these))
            .or_else(|| self.last_known().or_else(|| self.anybody()).map(alone))
            .unwrap_or_else(|| among_these(-1))
    }

    fn may_lead(&self, id: i32) -> bool {
        self.included == Some(id) || (self.image.is_active(id) && self.excluded != Some(id))
    }

    fn leads_in_sync(&self, id: &i32) -> bool {
        self.partition.isr.contains(id) && self.may_lead(*id)
    }

    fn chosen_one(&self) -> Option<i32> {
        self.chosen.filter(|id| self.leads_in_sync(id))
    }

    /// The first replica that a reassignment does not take away.
    fn preferred(&self) -> Option<i32> {
        let State { replicas, removing, .. } = self.partition;
        let wanted = self.election == Election::Preferred;
        let first = replicas.iter().copied().find(|id| !removing.contains(id));
        first.filter(|id| wanted && self.leads_in_sync(id))
    }

    fn leader_so_far(&self) -> Option<i32> {
        Some(self.partition.leader).filter(|id| self.leads_in_sync(id))
    }

    fn first_in_sync(&self) -> Option<i32> {
        self.partition.replicas.iter().copied().find(|id| self.leads_in_sync(id))
    }

    fn first_eligible(&self) -> Option<i32> {
        let State { replicas, elr, .. } = self.partition;
        replicas.iter().copied().find(|id| elr.contains(id) && self.may_lead(*id))
    }

    /// What is left of the ISR cannot lead now, and has all that was committed, as the other eligible ones do. Where one in sync is
    /// enough, because the minimum was lowered meanwhile, the new leader commits without them.
    fn instead_of_isr(&self, leader: i32) -> Elected {
        let State { isr, elr, .. } = self.partition;
        let others = elr.iter().chain(isr).copied().filter(|id| *id != leader);
        let elr = if self.minimum > 1 { others.collect() } else { Vec::new() };
        Elected { leader, isr: vec![leader], elr }
    }

    /// Nobody can write; but to read what is there is better than nothing, and than to lose any of it.
    fn reader(&self) -> Option<i32> {
        let State { leader, replicas, isr, .. } = self.partition;
        let reads = |id: &i32| {
            let readable = self.image.broker(*id).is_some_and(|broker| broker.is_readable());
            isr.contains(id) && readable && self.excluded != Some(*id)
        };
        let first = || replicas.iter().copied().find(reads);
        Some(*leader).filter(reads).or_else(first)
    }

    /// The leader so far has registered again and opens its logs: it has everything. If it is dead, its session ends and it is excluded.
    fn starting(&self) -> Option<i32> {
        let State { leader, isr, .. } = self.partition;
        let starts = |id: &i32| self.image.broker(*id).is_some_and(|broker| broker.fenced);
        Some(*leader).filter(|id| isr.contains(id) && self.excluded != Some(*id) && starts(id))
    }

    /// Where nobody is in sync or eligible any more: the last that was, if it was the only one.
    fn last_known(&self) -> Option<i32> {
        let State { isr, elr, last_known_elr, .. } = self.partition;
        match last_known_elr.as_slice() {
            [only] if isr.is_empty() && elr.is_empty() && self.may_lead(*only) => Some(*only),
            _ => None,
        }
    }

    /// An unclean election: what this one lacks is lost. To one without a log the others would lose all that they have.
    fn anybody(&self) -> Option<i32> {
        let State { replicas, emptied, .. } = self.partition;
        let present = || replicas.iter().copied().filter(|id| self.may_lead(*id));
        let with_log = || present().find(|id| !emptied.contains(id));
        let has_log = |id: &i32| !emptied.contains(id) && self.image.broker(*id).is_some();
        let nobody_has_log = || !replicas.iter().any(has_log);
        match self.election {
            Election::Online | Election::Preferred => None,
            Election::Unclean if nobody_has_log() => present().next(),
            Election::Unclean => with_log(),
            Election::Any => with_log().or_else(|| present().next()),
        }
    }

    /// [`super::Planted::AnybodyLeads`].
    #[cfg(any(test, feature = "planted"))]
    pub(super) fn elect_anybody(&self) -> Elected {
        let present = self.partition.replicas.iter().copied().find(|id| self.may_lead(*id));
        match present {
            Some(leader) if self.leader_so_far().is_none() => {
                Elected { leader, isr: vec![leader], elr: self.partition.elr.clone() }
            }
            _ => self.elect(),
        }
    }
}
