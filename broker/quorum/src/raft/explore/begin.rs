//! Initial states for a search, produced by running the engine.

use super::super::message::Call;
use super::bounds::Bounds;
use super::replica::Payload;
use super::step::Step;
use super::world::{Message, World};

/// Maximum campaigns to elect a node, which must first discover the latest epoch.
const MAX_CAMPAIGNS: usize = 12;

/// A setup step that runs before the search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Begun {
    /// One node elects another. The rest are not notified, and none fetches.
    Elected {
        /// The new leader.
        node: i32,
        /// The voter.
        by: i32,
    },
    /// A node learns of the latest leader.
    Hears(i32),
    /// A node catches up with the latest leader.
    Fetches(i32),
    /// A node loses its leader and starts a pre-vote.
    Loses(i32),
}

impl World {
    pub(super) fn first(bounds: &Bounds) -> Result<World, String> {
        let mut world = World::new(bounds);
        if bounds.led {
            world.time_out(0)?;
            world.normalize();
            world.run(bounds)?;
        }
        for begun in bounds.begun {
            match *begun {
                Begun::Elected { node, by } => world.elect(bounds, node, by)?,
                Begun::Hears(node) => {
                    let leader = world.newest_leader();
                    world.deliver_from(bounds, leader, node, |call| *call == Call::BeginEpoch)?;
                }
                Begun::Fetches(node) => {
                    let leader = world.newest_leader().unwrap_or(node);
                    let fetches = |call: &Call| matches!(call, Call::Fetch { .. });
                    world.deliver_from(bounds, Some(node), leader, fetches)?;
                }
                Begun::Loses(node) => world.time_out(node)?,
            }
            world.normalize();
        }
        Ok(world)
    }

    fn newest_leader(&self) -> Option<i32> {
        let leaders = self.nodes().filter(|node| self.raft(*node).leadership().is_some());
        leaders.max_by_key(|node| self.raft(*node).epoch())
    }

    fn elect(&mut self, bounds: &Bounds, node: i32, by: i32) -> Result<(), String> {
        let newest = self.nodes().map(|of| self.raft(of).epoch()).max();
        // The other must have lost its leader, too.
        self.time_out(by)?;
        for _ in 0..MAX_CAMPAIGNS {
            let raft = self.raft(node);
            if raft.leadership().is_some() && Some(raft.epoch()) > newest {
                return Ok(());
            }
            self.time_out(node)?;
            self.normalize();
            self.deliver_from(bounds, Some(node), by, |call| matches!(call, Call::Vote { .. }))?;
        }
        Err(format!("{node} cannot be elected by {by}"))
    }

    /// Delivers the requests of one kind from one node to another.
    fn deliver_from(
        &mut self,
        bounds: &Bounds,
        from: Option<i32>,
        to: i32,
        which: impl Fn(&Call) -> bool,
    ) -> Result<(), String> {
        let is_requested = |message: &Message| {
            let Payload::Request(request) = &message.payload else { return false };
            (Some(message.from), message.to) == (from, to) && which(&request.call)
        };
        while let Some(index) = self.network.iter().position(is_requested) {
            *self = self.after(bounds, Step::Deliver { index, late_response: false })?;
        }
        Ok(())
    }
}
