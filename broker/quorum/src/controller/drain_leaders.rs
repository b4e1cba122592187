use super::fencing;
use super::{Command, Controller, Decision, Draft, Entropy};

/// Moves leadership off brokers, which stay in the ISR. [`super::BalanceLeaders`] later restores
/// preferred leaders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DrainLeaders {
    /// Node ids.
    pub brokers: Vec<i32>,
}

/// The result of draining leaders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Drained {
    /// Number of leaderships moved.
    pub moved: usize,
    /// Number of leaderships that no other replica can take yet.
    pub left: usize,
}

impl Command for DrainLeaders {
    type Answer = Drained;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let mut draft = Draft::of(controller);
        for broker in &self.brokers {
            fencing::drain_leaders(controller, &mut draft, *broker, &self.brokers);
        }
        let moved = draft.records.len();
        let image = &draft.image;
        let led = image.topics().iter().flat_map(|topic| topic.iter());
        let left = led.filter(|(_, partition)| self.brokers.contains(&partition.leader)).count();
        draft.decision(false, Drained { moved, left })
    }
}
