use super::group::ConsumerGroup;
use super::member::{AWAY, MemberState};
use super::settings::ConsumerConfigs;
use crate::timers::{Timer, Timers};

/// Transient group state that need not survive a coordinator failover.
#[derive(Debug, Default)]
pub(crate) struct TransientState {
    pub(crate) timers: Timers,
    /// The topics version at the last check of the metadata hash.
    pub(super) topics_version: Option<u64>,
    /// Whether regex resolution is in progress.
    pub(crate) is_resolving_regexes: bool,
    /// The member count at which a downgrade failed because its batch was too large.
    pub(crate) failed_downgrade_size: Option<usize>,
}

impl TransientState {
    /// Starts missing session timers after the group is loaded from the log.
    pub(crate) fn resume(
        &mut self,
        id: &str,
        group: &ConsumerGroup,
        configs: &ConsumerConfigs,
        now_ms: u64,
    ) {
        self.topics_version = None;
        self.is_resolving_regexes = false;
        for (member_id, member) in &group.members {
            if !self.timers.is_set(member_id, Timer::Session) {
                let session_ms = session_timeout_ms(member, configs, id);
                self.timers.set(member_id, Timer::Session, now_ms + session_ms);
            }
            // A static member that has left has nothing to revoke.
            let is_revoking =
                member.progress.state == MemberState::Unrevoked && member.progress.epoch != AWAY;
            if is_revoking
                && !member.is_classic()
                && !self.timers.is_set(member_id, Timer::Revocation)
            {
                let timeout_ms = u64::try_from(member.profile.rebalance_timeout_ms).unwrap_or(0);
                self.timers.set(member_id, Timer::Revocation, now_ms + timeout_ms);
            }
        }
    }
}

/// Returns the member's session timeout. Classic members specify their own.
pub(crate) fn session_timeout_ms(
    member: &super::member::Member,
    configs: &ConsumerConfigs,
    group_id: &str,
) -> u64 {
    match &member.profile.classic {
        Some(classic) => u64::try_from(classic.session_timeout_ms).unwrap_or(0),
        None => configs.session_timeout_ms(group_id),
    }
}
