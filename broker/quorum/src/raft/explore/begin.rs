//! Where a search begins: states that are many steps away, made by the engine itself.

use super::super::message::Call;
use super::bounds::Bounds;
use super::replica::Said;
use super::step::Step;
use super::world::{Message, World};

/// The most often that a node asks for votes before it is elected: it must first find out the newest epoch.
const MAX_CAMPAIGNS: usize = 12;

/// What has happened before a search begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Begun {
    /// A node is elected by another one. Nobody else hears of it, and nobody fetches.
    Elected {
        /// Who leads.
        node: i32,
        /// Who has voted for it.
        by: i32,
    },
    /// A node hears of the newest leader.
    Hears(i32),
    /// A node fetches from the newest leader until it has everything.
    Fetches(i32),
    /// A node loses its leader, and asks whether it would be elected.
    Loses(i32),
}

impl World {
    /// The first state.
    pub(super) fn first(bounds: &Bounds) -> Result<World, String> {
        let mut world = World::new(bounds);
        if bounds.led {
            world.time_out(bounds, 0)?;
            world.tidy();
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
                Begun::Loses(node) => world.time_out(bounds, node)?,
            }
            world.tidy();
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
        self.time_out(bounds, by)?;
        for _ in 0..MAX_CAMPAIGNS {
            let raft = self.raft(node);
            if raft.leadership().is_some() && Some(raft.epoch()) > newest {
                return Ok(());
            }
            self.time_out(bounds, node)?;
            self.tidy();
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
        let is_meant = |message: &Message| {
            let Said::Request(request) = &message.said else { return false };
            (Some(message.from), message.to) == (from, to) && which(&request.call)
        };
        while let Some(index) = self.network.iter().position(is_meant) {
            *self = self.after(bounds, Step::Deliver { index, late_answer: false })?;
        }
        Ok(())
    }
}
