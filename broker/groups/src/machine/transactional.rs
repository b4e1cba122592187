use protocol::{ErrorCode, Str};

use super::{Group, State};

impl Group {
    /// Whether offsets may be committed within a transaction. Its producer need not say whose offsets they are: its own epoch keeps
    /// others away then. That a rebalance is under way matters to nobody, as the member gives up its partitions after the transaction.
    ///
    /// # Errors
    /// Kafka's code for why not.
    pub fn check_transactional_commit(
        &self,
        member_id: &str,
        instance_id: Option<&Str>,
        generation: i32,
    ) -> Result<(), ErrorCode> {
        if self.state == State::Dead {
            return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
        }
        let names_nobody = member_id.is_empty() && instance_id.is_none();
        if generation < 0 && (names_nobody || self.state == State::Empty) {
            return Ok(());
        }
        self.check_member(member_id, instance_id)?;
        if generation == self.generation { Ok(()) } else { Err(ErrorCode::ILLEGAL_GENERATION) }
    }
}
