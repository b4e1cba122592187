//! The target assignment: what each member is to have.

use std::collections::{BTreeSet, HashMap};

use protocol::Str;

use super::change::Change;
use super::edit::Edit;
use super::group::ConsumerGroup;
use super::topics::Topics;
use crate::assignors::{Assignor, Candidate, Partitions, Subject};

impl Edit<'_> {
    /// Makes a new target assignment when the group has changed; but soon after the last one it waits for more changes.
    pub(super) fn update_target(&mut self) {
        let (group, now_ms) = (&*self.group, self.world.now.wall_ms);
        if group.assignment_epoch >= group.epoch || self.waits_for_changes() {
            return;
        }
        let epoch = group.epoch;
        for (id, target) in targets(group, self.assignor(), self.world.topics) {
            if self.group.target.get(&id) != Some(&target) {
                self.make(Change::Target(id, Some(target)));
            }
        }
        self.make(Change::Assignment(Some((epoch, now_ms))));
    }

    /// Whether the last target assignment is so young that a new one has to wait.
    pub(super) fn waits_for_changes(&self) -> bool {
        let assigned_ms = self.group.assigned_ms;
        let interval_ms = self.world.configs.assignment_interval_ms(self.id);
        // A clock that was set back does not stop it.
        let since_ms = u64::try_from(self.world.now.wall_ms - assigned_ms).unwrap_or(u64::MAX);
        // Who comes first into an empty group has nothing to read until then.
        !self.group.target.is_empty() && assigned_ms != 0 && since_ms < interval_ms
    }
}

/// Members with the same subscription by names and by an expression.
type Subscription<'a> = (&'a BTreeSet<Str>, Option<&'a Str>);

fn targets(
    group: &ConsumerGroup,
    assignor: Assignor,
    topics: &dyn Topics,
) -> Vec<(Str, Partitions)> {
    let mut subject = Subject::default();
    let mut places: HashMap<&Str, usize> = HashMap::new();
    for name in group.topics() {
        if let Some(topic) = topics.by_name(name) {
            places.insert(name, subject.topics.len());
            subject.topics.push((topic.id, usize::try_from(topic.partitions).unwrap_or(0)));
        }
    }
    let mut subscriptions: HashMap<Subscription<'_>, usize> = HashMap::new();
    let none = Partitions::new();
    for (id, member) in &group.members {
        let key = (&member.profile.topics, member.profile.regex.as_ref());
        let subscription = *subscriptions.entry(key).or_insert_with(|| {
            let matches = key.1.and_then(|regex| group.matches.get(regex));
            let names = key.0.iter().chain(matches.into_iter().flat_map(|matches| &matches.topics));
            let subscribed: BTreeSet<usize> =
                names.filter_map(|name| places.get(name)).copied().collect();
            subject.subscriptions.push(subscribed.into_iter().collect());
            subject.subscriptions.len() - 1
        });
        subject.members.push(Candidate {
            id,
            instance_id: member.profile.instance_id.as_ref(),
            subscription,
            target: group.target.get(id).unwrap_or(&none),
        });
    }
    group.members.keys().cloned().zip(assignor.assign(&subject)).collect()
}
