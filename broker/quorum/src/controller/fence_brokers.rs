//! Brokers that are dead, or have not been heard of, lead nothing any more.

use super::{Command, Controller, Decision, Draft, Entropy, eligible, fencing};

/// Fences the brokers whose session is over, and has those lead nothing that registered and were not heard of since. The active
/// controller's node asks for it now and then. At the begin of a leadership it also takes eligibility from replicas that have it by
/// another minimum of in-sync replicas than this node's.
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
        #[cfg(any(test, feature = "planted"))]
        let expired =
            if controller.has(super::Planted::NeverFences) { Vec::new() } else { expired };
        let mut draft = Draft::of(controller);
        if !controller.reviewed {
            controller.reviewed = eligible::at_begin_of_term(controller, &mut draft);
        }
        let registrations = expired.iter().filter_map(|id| image.broker(*id));
        fence(controller, &mut draft, registrations.map(|broker| (broker.id, broker.epoch)));
        let never_up = controller.sessions.never_up(&image, self.now_ms);
        // Those that led something are looked at again: this decision may come to nothing.
        if !never_up.is_empty() && !fencing::never_up(controller, &mut draft, &never_up) {
            controller.sessions.lead_nothing(never_up);
        }
        draft.decision(false, expired)
    }
}

/// Fences all of them before any of their partitions is looked at, so that none is elected in place of another.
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
    /// Node ids, each with the registration that is dead.
    pub registrations: Vec<(i32, i64)>,
}

impl Command for FenceDeadBrokers {
    /// Those that were unfenced, and of that registration, until now.
    type Answer = Vec<i32>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let image = controller.image.clone();
        let lives = |(id, epoch): &(i32, i64)| {
            image.broker(*id).is_some_and(|b| b.epoch == *epoch && !b.fenced)
        };
        let live = self.registrations.into_iter().filter(lives).collect::<Vec<_>>();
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
    /// The registration that is dead.
    pub broker_epoch: i64,
}

impl Command for FenceBroker {
    /// Whether it was unfenced, and of that registration, until now.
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
