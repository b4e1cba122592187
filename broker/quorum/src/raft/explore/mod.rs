//! A bounded model checker for the real Raft engine.
//!
//! Random simulation finds likely bugs. This search instead tries every ordering of a few events:
//! message delivery, delay and loss, timeouts, crashes, power losses, disk losses and voter
//! changes. Visited and symmetric states are skipped.
//!
//! | module | purpose |
//! |---|---|
//! | [`begin`] | [`Begun`]: initial states |
//! | [`bounds`] | [`Bounds`]: node and event limits |
//! | [`replica`] | one engine with its disk |
//! | [`world`] | replicas and messages |
//! | [`step`] | transitions |
//! | [`check`] | safety invariants |
//! | [`heal`] | liveness check |
//! | [`digest`] | state hashing |
//! | [`clock`] | the engine without its clock |
//! | [`scopes`] | the searches that are run |
//!
//! # Coverage
//! The three-voter searches in the tests ([`small`]) stop at 4,000 states each. The table shows the
//! states visited and their depth. "All" marks an exhaustive search.
//!
//! | search | states | steps |
//! |---|--:|--:|
//! | an election and an entry | all 3,967 | 17 |
//! | bootstrap | 4,000 | 11 |
//! | bootstrap and a lost disk | 4,000 | 10 |
//! | a voter joins or leaves | 4,000 | 6 |
//! | voter changes while one voter has never started | 4,000 | 7 |
//! | a crash, a power loss and an entry | 4,000 | 4 |
//! | a lost disk, a late message and an entry | 4,000 | 4 |
//! | a snapshot and a leadership transfer | all 3,159 | 17 |
//! | two leaders in turn, and a late message | 4,000 | 5 |
//! | a leader without followers, an observer and an entry | 4,000 | 6 |
//! | a leader without followers changes the voters | 4,000 | 5 |
//!
//! `sim explore` visits up to 500,000 states per search ([`wide`]). Each planted bug is found
//! after this many states ([`for_bug`]):
//!
//! | bug | states |
//! |---|--:|
//! | `VoteNotDurable` | 1,143 |
//! | `CommitOfOlderEpoch` | 1,768 |
//! | `TruncateCommitted` | 6 |
//! | `ObserverCounted` | 96 |
//! | `OverlappingVoterChanges` | 199 |
//! | `DirectoryIdIgnored` | 6,035 |
//! | `LeaderTruncates` | 46 |
//! | `DeposedLeaderResponds` | 2,569 |
//! | `AckBeforeMajority` | 686 |

mod begin;
mod bounds;
mod check;
mod clock;
mod digest;
mod heal;
mod replica;
mod scopes;
mod step;
mod world;

use std::collections::{HashSet, VecDeque};
use std::fmt;

pub use begin::Begun;
pub use bounds::{Bounds, Budget};
pub use scopes::{for_bug, small, wide};

use step::Step;
use world::World;

/// Search statistics.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Explored {
    /// Number of distinct states.
    pub states: usize,
    /// The maximum depth reached.
    pub depth: usize,
    /// Whether the search finished before [`Bounds::max_states`].
    pub complete: bool,
}

impl fmt::Display for Explored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = if self.complete { "all" } else { "the first" };
        write!(f, "{all} {} states, up to {} steps away", self.states, self.depth)
    }
}

/// An invariant violation and its shortest trace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broken {
    /// The violated invariant.
    pub what: String,
    /// The trace.
    pub steps: Vec<String>,
    /// Number of states visited.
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

struct Reached {
    from: usize,
    step: Step,
    depth: usize,
}

/// Explores all states within the bounds, breadth first.
///
/// # Errors
/// If an invariant is violated.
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
                    after.check_liveness(bounds)?;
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
                    let steps = describe_trace(bounds, first, &reached);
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

/// Describes the trace to the last state reached.
fn describe_trace(bounds: &Bounds, first: World, reached: &[Reached]) -> Vec<String> {
    let mut way = Vec::new();
    let mut at = reached.len();
    while let Some(index) = at.checked_sub(1) {
        way.push(reached[index].step);
        at = reached[index].from;
    }
    let mut world = first;
    let mut trace = Vec::new();
    for step in way.into_iter().rev() {
        trace.push(world.describe(step));
        match world.after(bounds, step) {
            Ok(after) => world = after,
            Err(_) => break,
        }
    }
    trace
}
