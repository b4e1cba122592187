//! Links that break.

use super::world::World;

impl World {
    /// A group of machines and clients with the victim in it is on its own.
    pub(super) fn split(&mut self, victim: usize, until: u64) {
        let all = self.machines.len();
        let everybody = all + self.clients.len() + 1;
        let mut group = vec![victim];
        for _ in 0..self.random.usize(0..=all / 2) {
            group.push(self.random.usize(..all));
        }
        // Clients are on either side.
        group.extend((all..everybody).filter(|_| self.random.bool()));
        self.say(|| format!("{group:?} are cut off until {until}"));
        self.network.split(&group, everybody, until);
    }

    /// Single links break, one way.
    pub(super) fn cut_some(&mut self, victim: usize, until: u64) {
        let deaf = self.random.bool();
        for other in 0..self.machines.len() + self.clients.len() {
            if self.random.u8(..3) > 0 {
                let (from, to) = if deaf { (other, victim) } else { (victim, other) };
                self.network.cut(from, to, until);
            }
        }
        self.say(|| format!("{victim} is {} until {until}", if deaf { "deaf" } else { "mute" }));
    }

    /// Two machines hear nothing of one another for so long.
    pub(super) fn cut_off(&mut self, one: usize, other: usize, ms: u64) {
        if !self.healed {
            self.network.cut_both(one, other, self.now() + ms);
        }
    }
}
