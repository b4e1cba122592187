//! Partition changes caused by broker state changes.

use planted_bugs::planted;

use super::election::Election;
use super::partition_edit::PartitionEdit;
use super::rules::TopicRules;
use super::{Controller, Draft};
use crate::image::PartitionImage;
use crate::record::MetadataRecord;

/// The data that a re-registering broker may have lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Loss {
    /// Nothing: it shut down cleanly or flushes before acknowledging.
    Nothing,
    /// Possibly the tail of its logs.
    Tail,
    /// Everything: the disk was replaced.
    Disk,
}

/// Removes a fenced broker from leaderships and ISRs. It stays eligible where it was the last
/// member.
pub(super) fn fenced(controller: &Controller, draft: &mut Draft, broker: i32) {
    edit_all(controller, draft, |edit, partition| {
        let touched = partition.leader == broker || partition.isr.contains(&broker);
        touched.then(|| edit.without(broker))
    });
}

/// Handles an unregistered broker. Its data counts as lost, because the id may be reused with an
/// empty disk.
pub(super) fn unregistered(controller: &Controller, draft: &mut Draft, broker: i32) {
    planted!(UnregisteredStaysEligible, return fenced(controller, draft, broker));
    edit_all(controller, draft, |edit, partition| {
        let lists = [&partition.isr, &partition.elr, &partition.last_known_elr];
        let touched = partition.leader == broker || lists.iter().any(|ids| ids.contains(&broker));
        touched.then(|| edit.lost_disk(broker))
    });
}

/// Moves leadership off a broker that is shutting down, except where no other replica can lead.
pub(super) fn shutting_down(controller: &Controller, draft: &mut Draft, broker: i32) {
    let image = draft.image.clone();
    edit_all(controller, draft, |edit, partition| {
        let others = partition.isr.iter().any(|id| *id != broker && image.is_active(*id));
        let touched = others && partition.isr.contains(&broker);
        touched.then(|| edit.without(broker))
    });
}

/// Removes a broker that cannot write from leaderships and ISRs. Where it has the only complete
/// copy, it stays leader to serve reads.
pub(super) fn log_dir_offline(controller: &Controller, draft: &mut Draft, broker: i32) {
    let image = draft.image.clone();
    edit_all(controller, draft, |edit, partition| {
        let mut holders = partition.isr.iter().chain(partition.elr.iter());
        let others = holders.any(|id| *id != broker && image.is_active(*id));
        let touched = partition.leader == broker || partition.isr.contains(&broker);
        (touched && others).then(|| edit.without(broker))
    });
}

/// Moves leadership off a broker, which stays in the ISR. Brokers in `avoid` are not elected.
pub(super) fn drained(controller: &Controller, draft: &mut Draft, broker: i32, avoid: &[i32]) {
    let image = draft.image.clone();
    edit_all(controller, draft, |edit, partition| {
        let can = |id: &i32| !avoid.contains(id) && image.is_active(*id);
        let next =
            partition.replicas.iter().copied().find(|id| partition.isr.contains(id) && can(id));
        match next {
            Some(next) if partition.leader == broker => Some(edit.led_by(next)),
            _ => None,
        }
    });
}

/// Reruns elections for partitions that are leaderless or whose leader is still starting.
pub(super) fn unfenced(controller: &Controller, draft: &mut Draft, broker: i32) {
    let image = draft.image.clone();
    let is_up = |id: i32| image.broker(id).is_some_and(|broker| !broker.fenced);
    edit_all(controller, draft, |edit, partition| {
        let could = if partition.leader < 0 { &partition.replicas } else { &partition.elr };
        let looks = could.contains(&broker) && !is_up(partition.leader);
        looks.then(|| edit.waiting_for(|id| controller.is_starting(id)))
    });
}

/// Moves leadership of replicated partitions off brokers that registered but stayed silent for a
/// session. Elections are never unclean, because a broker is also silent while loading logs.
/// Returns whether anything changed.
pub(super) fn never_unfenced(controller: &Controller, draft: &mut Draft, brokers: &[i32]) -> bool {
    let before = draft.records.len();
    edit_all(controller, draft, |edit, partition| {
        let leader = partition.leader;
        let touched = brokers.contains(&leader) && partition.replicas.len() > 1;
        touched.then(|| edit.election(Election::Online).without(leader))
    });
    draft.records.len() > before
}

/// Moves leadership off a re-registered broker, which is fenced until it catches up. If it lost
/// nothing and no other replica is in sync, or eligible and active, it stays leader. A new leader
/// epoch then lets followers and consumers detect lost uncommitted records (KIP-101, KIP-320).
pub(super) fn registered(controller: &Controller, draft: &mut Draft, broker: i32, loss: Loss) {
    let image = draft.image.clone();
    let is_alone = |partition: &PartitionImage| {
        *partition.isr == [broker] && !partition.elr.iter().any(|id| image.is_active(*id))
    };
    let starts = |id: i32| id != broker && controller.is_starting(id);
    edit_all(controller, draft, |edit, partition| {
        let counts = |ids: &[i32]| ids.contains(&broker);
        let touched = partition.leader == broker
            || counts(&partition.isr)
            || (loss != Loss::Nothing && counts(&partition.elr))
            || (loss == Loss::Disk && counts(&partition.last_known_elr));
        if !touched {
            // Mark even an out-of-sync replica as empty, for unclean elections.
            let emptied = loss == Loss::Disk && counts(&partition.replicas);
            return emptied.then(|| edit.election(Election::Online).lost_disk(broker));
        }
        Some(match loss {
            Loss::Disk => edit.waiting_for(starts).lost_disk(broker),
            Loss::Tail => edit.waiting_for(starts).lost_tail(broker),
            Loss::Nothing if is_alone(partition) => {
                planted!(LeaderEpochNotBumped, return Some(edit.expecting(broker)));
                edit.expecting(broker).new_epoch()
            }
            Loss::Nothing => edit.without(broker),
        })
    });
}

/// Calls `change` for each partition and applies the returned edits. Partitions are independent, so
/// all edits use the original image.
pub(super) fn edit_all<F>(controller: &Controller, draft: &mut Draft, change: F)
where
    F: for<'a> Fn(PartitionEdit<'a>, &'a PartitionImage) -> Option<PartitionEdit<'a>>,
{
    let image = &draft.image;
    let mut records = Vec::new();
    for topic in image.topics().iter() {
        let rules = TopicRules::of(controller, image, topic);
        for (index, partition) in topic.iter() {
            let edit = PartitionEdit::new(image, rules, topic.id, index, partition);
            let change = change(edit, partition).and_then(PartitionEdit::build);
            records.extend(change.map(MetadataRecord::PartitionChange));
        }
    }
    draft.add(records);
}
