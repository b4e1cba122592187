//! Goes through all that may happen to a few nodes, over the real engine.
//!
//! A random simulation finds what is likely. This search takes every order of a few events instead: messages that arrive,
//! come late or are lost, timeouts, crashes, power losses, lost disks, changes of the voters. States that were seen are not
//! looked at again, and neither are those that differ only in which voter is which.
//!
//! | module | what |
//! |---|---|
//! | [`begin`] | [`Begun`]: where a search begins |
//! | [`bounds`] | [`Bounds`]: how many nodes, and how much may happen |
//! | [`replica`] | one engine with its disk |
//! | [`world`] | replicas and messages |
//! | [`step`] | what may happen next |
//! | [`check`] | what must hold after every input |
//! | [`heal`] | whether a cluster gets on once all is well |
//! | [`digest`] | a number for a state |
//! | [`timeless`] | the engine without its clock |
//! | [`scopes`] | the searches that are run |
//!
//! # What is gone through
//! The tests' searches of three voters ([`small`]) end at 4,000 states each. "All" are those that there are within the bounds; of
//! the others the states are counted that come first, and how many steps away they are.
//!
//! | search | states | steps |
//! |---|--:|--:|
//! | an election and an entry | all 3,967 | 17 |
//! | a cluster begins | 4,000 | 11 |
//! | a cluster begins and a disk is lost | 4,000 | 10 |
//! | a voter joins or leaves | 4,000 | 6 |
//! | voters join and leave while another one has never come | 4,000 | 7 |
//! | a crash, a power loss and an entry | 4,000 | 4 |
//! | a lost disk, a late message and an entry | 4,000 | 4 |
//! | a snapshot and a leader that hands over | all 3,159 | 17 |
//! | two leaders in turn, and a late message | 4,000 | 5 |
//! | a leader without followers, an observer and an entry | 4,000 | 6 |
//! | a leader without followers changes the voters | 4,000 | 5 |
//!
//! `sim explore` goes further ([`wide`]: up to 500,000 states each). Every planted bug is found ([`for_bug`]), after so many states:
//!
//! | bug | states |
//! |---|--:|
//! | `VoteNotDurable` | 1,143 |
//! | `CommitOfOlderEpoch` | 1,768 |
//! | `TruncateCommitted` | 6 |
//! | `ObserverCounted` | 96 |
//! | `VoterChangeUncommitted` | 199 |
//! | `DirectoryIgnored` | 6,035 |
//! | `LeaderTruncates` | 46 |
//! | `StaleLeaderAnswers` | 2,569 |
//! | `AcknowledgeBeforeMajority` | 686 |

mod begin;
mod bounds;
mod check;
mod digest;
mod heal;
mod replica;
mod scopes;
mod step;
mod timeless;
mod world;

use std::collections::{HashSet, VecDeque};
use std::fmt;

pub use begin::Begun;
pub use bounds::{Bounds, Budget};
pub use scopes::{for_bug, small, wide};

use step::Step;
use world::World;

/// What a search went through.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Explored {
    /// States that differ.
    pub states: usize,
    /// Steps to the furthest of them.
    pub depth: usize,
    /// Whether these are all; otherwise the search ended at [`Bounds::max_states`].
    pub complete: bool,
}

impl fmt::Display for Explored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = if self.complete { "all" } else { "the first" };
        write!(f, "{all} {} states, up to {} steps away", self.states, self.depth)
    }
}

/// A broken invariant, and the shortest way to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broken {
    /// Which one.
    pub what: String,
    /// What happened, in order.
    pub steps: Vec<String>,
    /// States that were looked at before.
    pub states: usize,
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (number, step) in (1..).zip(&self.steps) {
            writeln!(f, "{number}. {step}")?;
        }
        write!(f, "{} (after {} states)", self.what, self.states)
    }
}

/// A state that is reached from another by a step.
struct Reached {
    from: usize,
    step: Step,
    depth: usize,
}

/// Goes through everything within the bounds, the shortest ways first.
///
/// # Errors
/// The first broken invariant.
pub fn explore(bounds: &Bounds) -> Result<Explored, Box<Broken>> {
    let first = World::first(bounds)
        .map_err(|what| Box::new(Broken { what, steps: Vec::new(), states: 0 }))?;
    let symmetries = digest::symmetries(bounds.voters, bounds.nodes());
    let mut seen = HashSet::from([first.digest(&symmetries)]);
    let mut reached: Vec<Reached> = Vec::new();
    let mut next = VecDeque::from([(first.clone(), 0usize)]);
    let mut depth = 0;
    while let Some((world, at)) = next.pop_front() {
        // `at` counts from 1; 0 is the beginning.
        depth = at.checked_sub(1).map_or(0, |at| reached[at].depth);
        for step in world.steps() {
            let result = world.after(bounds, step).and_then(|after| {
                let new = seen.insert(after.digest(&symmetries));
                let heals = new && bounds.heal_every > 0 && seen.len() % bounds.heal_every == 0;
                if heals {
                    after.gets_on(bounds)?;
                }
                Ok(new.then_some(after))
            });
            match result {
                Ok(None) => {}
                Ok(Some(after)) => {
                    reached.push(Reached { from: at, step, depth: depth + 1 });
                    next.push_back((after, reached.len()));
                }
                Err(what) => {
                    reached.push(Reached { from: at, step, depth: depth + 1 });
                    let steps = retell(bounds, first, &reached);
                    return Err(Box::new(Broken { what, steps, states: seen.len() }));
                }
            }
        }
        if seen.len() >= bounds.max_states {
            return Ok(Explored { states: seen.len(), depth, complete: false });
        }
    }
    Ok(Explored { states: seen.len(), depth, complete: true })
}

/// The way to the state that was reached last, in words.
fn retell(bounds: &Bounds, first: World, reached: &[Reached]) -> Vec<String> {
    let mut way = Vec::new();
    let mut at = reached.len();
    while let Some(index) = at.checked_sub(1) {
        way.push(reached[index].step);
        at = reached[index].from;
    }
    let mut world = first;
    let mut told = Vec::new();
    for step in way.into_iter().rev() {
        told.push(world.describe(step));
        match world.after(bounds, step) {
            Ok(after) => world = after,
            Err(_) => break,
        }
    }
    told
}
