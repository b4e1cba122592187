//! The log names the voters' disks: at the beginning of a cluster, and when a voter fetches for the first time.

use std::collections::BTreeMap;

use protocol::Uuid;

use super::Raft;
use super::voters::{Voter, VoterSet};
use crate::record::MetadataRecord;

impl Raft {
    /// Appends a set of voters, which counts from now on; gives the offset at which it is committed.
    pub(super) fn append_voters(&mut self, set: &VoterSet) -> Option<u64> {
        let voters = set.iter().collect();
        self.append_records(vec![MetadataRecord::Voters { voters }]).ok()
    }

    /// The voters of a new cluster, which its first leader writes with its first frame. It names the disks that elected it, a
    /// majority: from now on only disks that the log names count.
    pub(super) fn first_voters(&self, votes: &BTreeMap<i32, Uuid>) -> MetadataRecord {
        let named = |voter: Voter| match votes.get(&voter.id) {
            Some(&directory_id) if voter.directory_id.is_zero() => Voter { directory_id, ..voter },
            _ => voter,
        };
        MetadataRecord::Voters { voters: self.voters.current().iter().map(named).collect() }
    }

    /// Writes down directory ids that became known by fetches. That is a change of the voters like any other, since a voter
    /// whose disk is not known counts as missing: one at a time, and only after the leader has committed in its epoch.
    pub(super) fn fill_directories(&mut self) {
        if !self.is_active() || self.is_changing_voters() {
            return;
        }
        let set = self.voters.current();
        let mut next = set.clone();
        for voter in set.iter().filter(|voter| voter.directory_id.is_zero()) {
            let known = self.replicas().filter(|(of, _)| of.id == voter.id);
            let newest = known.max_by_key(|(_, progress)| progress.last_fetch_ms);
            if let Some(replica) = newest.map(|(replica, _)| *replica) {
                next = next.with(replica);
            }
        }
        if next != *set {
            self.append_voters(&next);
        }
    }
}
