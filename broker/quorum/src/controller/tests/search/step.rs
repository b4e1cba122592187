//! What may happen next.

use super::world::{Partition, TARGETS};

/// How much may still happen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Budget {
    /// A process that ends, with all that it had on its disk.
    pub(super) stops: u8,
    /// A machine that stops and loses the end of the log.
    pub(super) tails: u8,
    /// A broker that comes back with an empty disk.
    pub(super) disks: u8,
    pub(super) fences: u8,
    pub(super) proposals: u8,
    pub(super) minimums: u8,
    pub(super) reassignments: u8,
    pub(super) unregistrations: u8,
}

/// What a process loses when it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Loses {
    Nothing,
    Tail,
    Disk,
}

/// Something that happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// A broker takes the newest metadata.
    Learn(i32),
    /// A leader proposes to add a replica to those in sync, or to remove it.
    Propose(i32, i32),
    /// A proposal arrives, and perhaps its answer.
    Arrive {
        index: usize,
        answered: bool,
    },
    Stop(i32, Loses),
    Register(i32),
    Fence(i32),
    Unfence(i32),
    Minimum(usize),
    /// To one of [`TARGETS`]; back to where it was.
    Reassign(Option<usize>),
    Unregister(i32),
}

impl Partition {
    pub(super) fn steps(&self) -> Vec<Step> {
        let (left, mut steps) = (&self.left, Vec::new());
        let mut may = |left: u8, step: Step| {
            if left > 0 {
                steps.push(step);
            }
        };
        for id in self.ids() {
            may(1, Step::Learn(id));
            may(1, Step::Register(id));
            may(1, Step::Unfence(id));
            may(left.stops, Step::Stop(id, Loses::Nothing));
            may(left.tails, Step::Stop(id, Loses::Tail));
            may(left.disks, Step::Stop(id, Loses::Disk));
            may(left.fences, Step::Fence(id));
            may(left.unregistrations, Step::Unregister(id));
            for other in self.ids().filter(|other| *other != id) {
                may(left.proposals, Step::Propose(id, other));
            }
        }
        for index in 0..self.proposals.len() {
            may(1, Step::Arrive { index, answered: false });
            may(1, Step::Arrive { index, answered: true });
        }
        for minimum in 1..=3 {
            may(left.minimums, Step::Minimum(minimum));
        }
        for target in 0..TARGETS.len() {
            may(left.reassignments, Step::Reassign(Some(target)));
        }
        may(left.reassignments, Step::Reassign(None));
        steps
    }
}

impl Budget {
    pub(super) fn spend(&mut self, step: Step) {
        let left = match step {
            Step::Stop(_, Loses::Nothing) => &mut self.stops,
            Step::Stop(_, Loses::Tail) => &mut self.tails,
            Step::Stop(_, Loses::Disk) => &mut self.disks,
            Step::Fence(_) => &mut self.fences,
            Step::Propose(..) => &mut self.proposals,
            Step::Minimum(_) => &mut self.minimums,
            Step::Reassign(_) => &mut self.reassignments,
            Step::Unregister(_) => &mut self.unregistrations,
            _ => return,
        };
        *left -= 1;
    }
}
