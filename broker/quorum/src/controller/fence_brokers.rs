//! Fencing of dead and unresponsive brokers.

use planted_bugs::planted;

use super::{Command, Controller, Decision, Draft, Entropy, eligible, fencing};

/// Fences brokers with expired sessions and moves leadership off those that registered but never
/// sent a heartbeat. The active controller runs this periodically. At the start of a term it also
/// revises the ELR under this node's minimum ISR.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FenceSilentBrokers {
    /// The controller's clock in ms.
    pub now_ms: u64,
}

impl Command for FenceSilentBrokers {
    /// The brokers that were fenced.
    type Answer = Vec<i32>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let image = controller.image.clone();
        let expired = controller.sessions.expired(&image, self.now_ms);
        planted!(BrokersNeverFenced, expired => Vec::new());
        let mut draft = Draft::of(controller);
        if !controller.is_elr_reviewed {
            controller.is_elr_reviewed = eligible::review_at_term_start(controller, &mut draft);
        }
        let registrations = expired.iter().filter_map(|id| image.broker(*id));
        fence(controller, &mut draft, registrations.map(|broker| (broker.id, broker.epoch)));
        let never_unfenced = controller.sessions.never_unfenced(&image, self.now_ms);
        // Recheck brokers that led partitions next time, since this change may not commit.
        if !never_unfenced.is_empty()
            && !fencing::never_unfenced(controller, &mut draft, &never_unfenced)
        {
            controller.sessions.mark_without_leaderships(never_unfenced);
        }
        draft.decision(false, expired)
    }
}

/// Fences all brokers before any election, so that none is elected to replace another.
fn fence(
    controller: &Controller,
    draft: &mut Draft,
    registrations: impl Iterator<Item = (i32, i64)> + Clone,
) {
    for (id, epoch) in registrations.clone() {
        draft.change(id, epoch, Some(true), None);
    }
    for (id, _) in registrations {
        fencing::fenced(controller, draft, id);
    }
}

/// Fences brokers that are known to be dead.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FenceDeadBrokers {
    /// Node ids and the epochs of their dead registrations.
    pub registrations: Vec<(i32, i64)>,
}

impl Command for FenceDeadBrokers {
    /// The brokers that were unfenced and had a matching epoch.
    type Answer = Vec<i32>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let image = controller.image.clone();
        let is_live = |(id, epoch): &(i32, i64)| {
            image.broker(*id).is_some_and(|b| b.epoch == *epoch && !b.fenced)
        };
        let live = self.registrations.into_iter().filter(is_live).collect::<Vec<_>>();
        let mut draft = Draft::of(controller);
        fence(controller, &mut draft, live.iter().copied());
        draft.decision(false, live.into_iter().map(|(id, _)| id).collect())
    }
}

/// Fences one broker that is known to be dead.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FenceBroker {
    /// Node id.
    pub broker_id: i32,
    /// The epoch of the dead registration.
    pub broker_epoch: i64,
}

impl Command for FenceBroker {
    /// Whether the broker was unfenced and had a matching epoch.
    type Answer = bool;

    fn decide(
        self,
        controller: &mut Controller,
        entropy: &mut dyn Entropy,
    ) -> Decision<Self::Answer> {
        let registrations = vec![(self.broker_id, self.broker_epoch)];
        let fencing = FenceDeadBrokers { registrations }.decide(controller, entropy);
        Decision { answer: !fencing.answer.is_empty(), records: fencing.records }
    }
}
