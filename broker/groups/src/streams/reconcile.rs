//! One step of a member towards its target: first it gives back what it must not have any more, then it gets what others have given
//! back. Its states are those of a member of a consumer group. A task that changes its role is given back and assigned anew.

use protocol::Str;

use super::group::StreamsGroup;
use super::member::{Member, Progress};
use super::task::{Owned, Role, Task, Tasks};
use crate::consumer::{MemberState, Refusal, UNKNOWN_STATE};

impl StreamsGroup {
    /// How far a member is after its next step; `None`: where it was. `owned` is what it says that it runs, if it says so.
    ///
    /// # Errors
    /// It must give up everything and join again.
    pub(super) fn step(
        &self,
        id: &Str,
        owned: Option<&Tasks>,
    ) -> Result<Option<Progress>, Refusal> {
        let Some(member) = self.members.get(id) else { return Ok(None) };
        let progress = &member.progress;
        let waits = match progress.state {
            MemberState::Stable => progress.epoch == self.target_epoch(),
            MemberState::Unrevoked => still_has(owned, &progress.revoking),
            MemberState::Unreleased => false,
            MemberState::Unknown if owned.is_some_and(Tasks::is_empty) => false,
            MemberState::Unknown => return Err(UNKNOWN_STATE),
        };
        let next = (!waits).then(|| self.towards_target(id, member, owned));
        Ok(next.filter(|next| next != progress))
    }

    fn towards_target(&self, id: &Str, member: &Member, owned: Option<&Tasks>) -> Progress {
        let (progress, none) = (&member.progress, Tasks::new());
        let target = self.target.get(id).unwrap_or(&none);
        let (mut assigned, revoking): (Owned, Owned) =
            progress.assigned.clone().into_iter().partition(|(task, _)| target.contains(task));
        if !revoking.is_empty() && still_has(owned, &revoking) {
            let state = MemberState::Unrevoked;
            return Progress { state, assigned, revoking, ..*progress };
        }
        let (epoch, mut state) = (self.target_epoch(), MemberState::Stable);
        for task in target.iter().filter(|task| !progress.assigned.contains_key(task)) {
            if self.is_free(task, id, member) {
                assigned.insert(task.clone(), if task.0 == Role::Active { epoch } else { 0 });
            } else {
                state = MemberState::Unreleased;
            }
        }
        // As long as the member has not said that it knows its epoch, it may come with the one before.
        let previous_epoch =
            if epoch == progress.epoch { progress.previous_epoch } else { progress.epoch };
        Progress { epoch, previous_epoch, state, assigned, revoking: Owned::new() }
    }

    /// Whether no other member has a copy of a task that rules this one out.
    fn is_free(&self, (role, task): &Task, id: &Str, member: &Member) -> bool {
        let is_beside = |other: &Str| {
            let other = self.members.get(other);
            other.is_some_and(|other| other.profile.process_id == member.profile.process_id)
        };
        let mut others = self.holders.get(task).into_iter().flatten().filter(|(_, of)| of != id);
        !others
            .any(|(has, other)| (*has, *role) == (Role::Active, Role::Active) || is_beside(other))
    }
}

/// Whether a member may still run any of these.
fn still_has(owned: Option<&Tasks>, revoked: &Owned) -> bool {
    owned.is_none_or(|owned| revoked.keys().any(|task| owned.contains(task)))
}
