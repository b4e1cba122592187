use super::group::ConsumerGroup;
use super::member::{AWAY, MemberState};
use super::settings::ConsumerConfigs;
use crate::timers::{Timer, Timers};

/// What a coordinator knows about a group that the log does not say, and the next coordinator can do without.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    pub(crate) timers: Timers,
    /// The topics that the group's hash was last compared with.
    pub(super) topics_version: Option<u64>,
    /// Whether it is being found out what the group's expressions match.
    pub(crate) is_matching: bool,
    /// With so many members the group could not change back to the classic protocol: its partition takes no batch of that size.
    pub(crate) too_many: Option<usize>,
}

impl Memory {
    /// Begins sessions for members that have none: the group was read back from the log.
    pub(crate) fn resume(
        &mut self,
        id: &str,
        group: &ConsumerGroup,
        configs: &ConsumerConfigs,
        now_ms: u64,
    ) {
        self.topics_version = None;
        self.is_matching = false;
        for (member_id, member) in &group.members {
            if !self.timers.is_set(member_id, Timer::Session) {
                let session_ms = session_timeout_ms(member, configs, id);
                self.timers.set(member_id, Timer::Session, now_ms + session_ms);
            }
            // One that is away has nothing to give back any more.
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

/// How long a member may be silent. Members with the classic protocol say so themselves.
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
