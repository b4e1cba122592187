use std::sync::Arc;

use protocol::Str;

use super::group::StreamsGroup;
use super::layout::Layout;
use super::settings::StreamsSettings;
use crate::consumer::MemberState;
use crate::timers::{Timer, Timers};

/// Transient group state that need not survive a coordinator failover.
#[derive(Debug, Default)]
pub(crate) struct TransientState {
    pub(crate) timers: Timers,
    /// The cached layout and its topics version.
    pub(super) layout: Option<(u64, Arc<Layout>)>,
    /// End of the initial rebalance delay, in monotonic time.
    pub(super) delayed_until_ms: u64,
    /// The member that requested an application shutdown. Cleared when the group is empty.
    pub(super) shutdown_by: Option<Str>,
}

impl TransientState {
    /// Starts missing session timers after the group is loaded from the log.
    pub(crate) fn resume(&mut self, group: &StreamsGroup, settings: &StreamsSettings, now_ms: u64) {
        self.layout = None;
        for (id, member) in &group.members {
            self.timers.set_if_absent(id, Timer::Session, now_ms + settings.session_timeout_ms);
            if member.progress.state == MemberState::Unrevoked {
                let at_ms = now_ms + member.rebalance_timeout_ms();
                self.timers.set_if_absent(id, Timer::Revocation, at_ms);
            }
        }
    }
}
