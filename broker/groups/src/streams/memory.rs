use std::sync::Arc;

use protocol::Str;

use super::group::StreamsGroup;
use super::layout::Layout;
use super::settings::StreamsSettings;
use crate::consumer::MemberState;
use crate::timers::{Timer, Timers};

/// What a coordinator knows about a group that the log does not say, and the next coordinator can do without.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    pub(crate) timers: Timers,
    /// That of the group's topology, with the version of the topics that it was made for.
    pub(super) layout: Option<(u64, Arc<Layout>)>,
    /// Until then, on the monotonic clock, the first members wait for others.
    pub(super) delayed_until_ms: u64,
    /// The member that has asked for all processes of the application to shut down. It holds until the group is empty.
    pub(super) shutdown_by: Option<Str>,
}

impl Memory {
    /// Begins sessions for members that have none: the group was read back from the log.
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
