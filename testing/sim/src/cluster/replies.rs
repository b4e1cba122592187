//! What the active controller answers, and whether that is committed.

use super::message::{Message, Reply};
use super::world::World;

impl World {
    /// Sends what the controller of a machine has just answered.
    pub(super) fn take_replies(&mut self, machine: usize, epoch: i32) -> Result<(), String> {
        let replies = std::mem::take(&mut *self.replies.lock());
        for (at, from, id, reply) in replies {
            debug_assert_eq!(at, machine, "every node's answers are taken at once");
            if from == usize::MAX {
                continue; // the machine's own duties
            }
            if from == self.admin_address() {
                self.check_note(machine, epoch, id, &reply)?;
            }
            self.check_reply(machine, &reply)?;
            self.send(machine, from, Message::Reply { id, reply });
        }
        Ok(())
    }

    /// An acknowledged note is committed, and with every newer controller.
    fn check_note(
        &mut self,
        machine: usize,
        epoch: i32,
        id: u64,
        reply: &Reply,
    ) -> Result<(), String> {
        let Some(process) = &self.machines[machine].process else { return Ok(()) };
        let (Reply::Done, Some(number)) = (reply, self.admin.note_of(id)) else { return Ok(()) };
        if !crate::quorum::client::has_note(process.quorum.image(), number) {
            return Err(format!("{number} is acknowledged by {machine}, and not committed"));
        }
        self.checker.notes.acknowledged.insert(number, epoch);
        let nodes = self.machines.iter().filter_map(|machine| machine.process.as_ref());
        let newer = nodes.map(|process| &process.quorum);
        let newer = newer.filter(|node| node.is_active() && node.epoch() > epoch);
        self.checker.notes.is_with_all(newer, number)
    }

    /// What a controller answers is in what it knows to be committed.
    fn check_reply(&self, machine: usize, reply: &Reply) -> Result<(), String> {
        let Some(process) = &self.machines[machine].process else { return Ok(()) };
        let image = process.quorum.image();
        match reply {
            Reply::Registered(Ok(epoch)) if image.next_broker_epoch() <= *epoch => {
                Err(format!("registration {epoch} is acknowledged, and not committed"))
            }
            Reply::ProducerIds(first) if image.next_producer_id() <= *first => {
                Err(format!("producer ids from {first} are given, and not committed"))
            }
            Reply::Broken(what) => Err(format!("controller {machine}: {what}")),
            _ => Ok(()),
        }
    }
}
