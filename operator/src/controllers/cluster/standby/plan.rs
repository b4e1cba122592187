//! Decides which change of role to request. No I/O.
//!
//! A manifest describes a state, and can be older than the cluster:
//!
//! - A demotion needs a primary whose `promote` went from true to false, which [`may_demote`] records.
//! - A failover needs the number of the next promotion in `force`.

use archive_api::RoleChange;
use crds::cluster::standby::{ClusterRole, Standby, StandbyStatus};

/// The meaning of the spec for a cluster in its present role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Intent {
    /// The cluster has the desired role, or is in a change that cannot be cancelled.
    Keep,
    Change(RoleChange),
    /// A primary has never had `promote`.
    UnconfirmedDemotion,
    /// `force` names another promotion. The standby waits for a switchover instead.
    UnconfirmedFailover,
}

/// A request to the brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Request {
    Send(RoleChange),
    Withdraw,
}

/// Returns `mayDemote`. `status` has the reported role and promotion.
pub(super) fn may_demote(
    status: &StandbyStatus,
    before: &StandbyStatus,
    spec: Option<&Standby>,
) -> bool {
    let is_same_term = status.last_promotion == before.last_promotion;
    spec.is_some_and(|spec| match status.role {
        Some(ClusterRole::Primary) => spec.promote || (before.may_demote && is_same_term),
        Some(ClusterRole::Demoting) => before.may_demote,
        _ => false,
    })
}

pub(super) fn intent(spec: Option<&Standby>, status: &StandbyStatus) -> Intent {
    let (Some(spec), Some(role)) = (spec, status.role) else { return Intent::Keep };
    match (role, spec.promote) {
        (ClusterRole::Primary, false) if status.may_demote => Intent::Change(RoleChange::Demote),
        (ClusterRole::Primary, false) => Intent::UnconfirmedDemotion,
        (ClusterRole::Demoting, _) if status.fenced => Intent::Keep,
        (ClusterRole::Demoting, false) => Intent::Change(RoleChange::Demote),
        (ClusterRole::Standby, true)
            if spec.force.is_some() && spec.force == status.next_promotion =>
        {
            Intent::Change(RoleChange::Failover { allows_partial: spec.allow_partial })
        }
        (ClusterRole::Standby, _) if status.fenced => Intent::Keep,
        (ClusterRole::Standby, true) if spec.force.is_some() => Intent::UnconfirmedFailover,
        (ClusterRole::Demoting | ClusterRole::Standby, true) => Intent::Change(RoleChange::Promote),
        _ => Intent::Keep,
    }
}

/// Returns the request that makes the brokers' `stored` change match the intent.
pub(super) fn request(
    intent: Intent,
    role: Option<ClusterRole>,
    stored: Option<RoleChange>,
) -> Option<Request> {
    let desired = match intent {
        Intent::Change(change) => Some(change),
        Intent::UnconfirmedFailover => Some(RoleChange::Promote),
        Intent::Keep | Intent::UnconfirmedDemotion => None,
    };
    match (desired, role) {
        _ if desired == stored => None,
        (Some(change), _) => Some(Request::Send(change)),
        (None, Some(ClusterRole::Primary | ClusterRole::Standby)) => Some(Request::Withdraw),
        (None, _) => None,
    }
}

#[cfg(test)]
mod tests {
    use ClusterRole::{Demoting, Primary, Promoting, Standby as Following};
    use crds::cluster::standby::Promotion;

    use super::*;

    const DEMOTE: Intent = Intent::Change(RoleChange::Demote);
    const PROMOTE: Intent = Intent::Change(RoleChange::Promote);
    const FAIL_OVER: Intent = Intent::Change(RoleChange::Failover { allows_partial: false });

    /// The status of one Cluster over several passes.
    #[derive(Default)]
    struct Passes(StandbyStatus);

    impl Passes {
        /// Runs a pass with the number of the last promotion, and the flags that the spec sets.
        /// `force` names the first promotion.
        fn run(&mut self, role: ClusterRole, promotion: i64, flags: &str) -> Intent {
            let mut spec = Standby::default();
            spec.promote = flags.contains("promote");
            spec.force = flags.contains("force").then_some(1);
            spec.allow_partial = flags.contains("allowPartial");
            let before = self.0.clone();
            let mut last = Promotion::default();
            last.number = promotion;
            self.0.role = Some(role);
            self.0.last_promotion = Some(last);
            self.0.next_promotion = Some(promotion + 1);
            self.0.may_demote = may_demote(&self.0, &before, Some(&spec));
            intent(Some(&spec), &self.0)
        }
    }

    #[test]
    fn demotes_only_a_primary_that_had_promote() {
        let mut passes = Passes::default();
        for _ in 0..2 {
            assert_eq!(passes.run(Primary, 0, ""), Intent::UnconfirmedDemotion);
        }
        assert_eq!(passes.run(Primary, 0, "promote"), Intent::Keep);
        for role in [Primary, Primary, Demoting] {
            assert_eq!(passes.run(role, 0, ""), DEMOTE);
        }
        assert_eq!(passes.run(Following, 0, ""), Intent::Keep);
        assert_eq!(passes.run(Primary, 2, ""), Intent::UnconfirmedDemotion);
    }

    #[test]
    fn removing_the_peer_forgets_that_promote_was_set() {
        let mut passes = Passes::default();
        passes.run(Primary, 0, "promote");
        let before = passes.0.clone();
        passes.0.may_demote = may_demote(&before, &before, None);
        assert_eq!(passes.run(Primary, 0, ""), Intent::UnconfirmedDemotion);
    }

    #[test]
    fn promote_cancels_a_demotion_unless_the_cluster_is_fenced() {
        let mut passes = Passes::default();
        assert_eq!(passes.run(Demoting, 0, "promote force"), PROMOTE);
        passes.0.fenced = true;
        assert_eq!(passes.run(Demoting, 0, "promote force"), Intent::Keep);
        assert_eq!(passes.run(Following, 0, "promote"), Intent::Keep);
    }

    #[test]
    fn old_manifest_never_forces_another_failover() {
        let mut passes = Passes::default();
        assert_eq!(passes.run(Following, 0, "promote force"), FAIL_OVER);
        let partial = Intent::Change(RoleChange::Failover { allows_partial: true });
        assert_eq!(passes.run(Following, 0, "promote force allowPartial"), partial);
        assert_eq!(passes.run(Promoting, 1, "promote force"), Intent::Keep);
        assert_eq!(passes.run(Primary, 1, "promote force"), Intent::Keep);
        assert_eq!(passes.run(Following, 1, ""), Intent::Keep);
        let intent = passes.run(Following, 1, "promote force");
        assert_eq!(intent, Intent::UnconfirmedFailover);
        let stored = Some(RoleChange::Failover { allows_partial: false });
        let replacement = Some(Request::Send(RoleChange::Promote));
        assert_eq!(request(intent, Some(Following), stored), replacement);
    }

    #[test]
    fn force_without_promote_changes_nothing() {
        let mut passes = Passes::default();
        passes.run(Following, 0, "");
        assert_eq!(passes.run(Following, 0, "force"), Intent::Keep);
    }

    #[test]
    fn sends_each_change_once_and_withdraws_one_that_the_spec_lacks() {
        let promote = Some(RoleChange::Promote);
        let send = Some(Request::Send(RoleChange::Promote));
        assert_eq!(request(PROMOTE, Some(Following), None), send);
        assert_eq!(request(PROMOTE, Some(Following), promote), None);
        assert_eq!(request(Intent::Keep, Some(Following), promote), Some(Request::Withdraw));
        assert_eq!(request(Intent::Keep, Some(Promoting), promote), None);
        assert_eq!(request(Intent::Keep, Some(Primary), None), None);
        for intent in [Intent::Keep, Intent::UnconfirmedDemotion] {
            let stored = Some(RoleChange::Demote);
            assert_eq!(request(intent, Some(Primary), stored), Some(Request::Withdraw));
        }
    }
}
