//! [`Transactions`]: the transactional ids of a partition of `__transaction_state`, as its leader keeps them. As `broker::transactions`
//! loads them, and gives them up.

use protocol::ErrorCode;
use transactions::coordinator::Output;
use transactions::{Now, Replay, Settings, TransactionVersion};

use super::Mistake;
use super::event::Task;
use super::message::Key;
use super::world::World;

/// What a broker runs for the partition. Who waits: address in the network, and request.
pub(super) type Coordinator = transactions::Coordinator<(usize, u64)>;
/// What it wants to be done.
pub(super) type Outputs = Vec<Output<(usize, u64)>>;

const SETTINGS: Settings = Settings {
    max_timeout_ms: 60_000,
    id_expiration_ms: 7 * 24 * 3_600_000,
    abort_interval_ms: 150,
    expiration_interval_ms: 1_000,
};

/// What a coordinator knows under one leadership.
#[derive(Debug)]
pub(super) struct Transactions {
    pub(super) epoch: i32,
    /// `None` until everything that its predecessors wrote is committed and read.
    pub(super) coordinator: Option<Coordinator>,
    /// When it wants to be woken, by the clock of the machine.
    pub(super) wake_at: u64,
}

impl World {
    pub(super) fn transactions(&mut self, machine: usize, key: &Key) -> Option<&mut Transactions> {
        self.process(machine)?.partitions.get_mut(key)?.transactions.as_deref_mut()
    }

    pub(super) fn transactions_now(&self, machine: usize) -> Now {
        let (monotonic, wall_ms) = self.clocks(machine);
        Now { monotonic_ms: u64::try_from(monotonic).unwrap_or(0), wall_ms }
    }

    /// The level of `transaction.version` that a machine knows of: each hears of a new one at its own time.
    fn transaction_version(&self, machine: usize) -> TransactionVersion {
        self.plan.transactions.version(self.now(), 170 * machine as u64)
    }

    fn transaction_settings(&self) -> Settings {
        match self.plan.transactions.expire {
            true => Settings { id_expiration_ms: 1_500, ..SETTINGS },
            false => SETTINGS,
        }
    }

    /// This machine leads the partition under another epoch than before, or (`None`) leads it no more.
    pub(super) fn take_transactions(&mut self, machine: usize, key: Key, epoch: Option<i32>) {
        let Some(process) = self.process(machine) else { return };
        let Some(hosted) = process.partitions.get_mut(&key) else { return };
        let new = |epoch| Box::new(Transactions { epoch, coordinator: None, wake_at: u64::MAX });
        let before = std::mem::replace(&mut hosted.transactions, epoch.map(new));
        let mut waiting = before.and_then(|of| of.coordinator).map_or(vec![], Coordinator::resign);
        // The ids are in no order.
        waiting.sort_by_key(who);
        for output in waiting {
            if let Output::Answer(who, answer) = output {
                self.answer_transaction(machine, who, answer);
            }
        }
        if epoch.is_some() {
            let delay = self.random.u64(1..30);
            self.task(machine, delay, Task::LoadTransactions(key));
        }
    }

    /// What the leader before has written and nobody has committed may be lost again, so it is read when it is committed.
    pub(super) fn load_transactions(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let now = self.transactions_now(machine);
        let (cluster, settings) = (self.transaction_version(machine), self.transaction_settings());
        let (unloaded, forgets) =
            (self.has(Mistake::TransactionsUnloaded), self.has(Mistake::MarkersForgotten));
        let Some(process) = &mut self.machines[machine].process else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let epoch = hosted.replica.assignment().leader_epoch;
        let is_new = |of: &Transactions| of.epoch == epoch && of.coordinator.is_none();
        if !hosted.replica.is_leader() || !hosted.transactions.as_deref().is_some_and(is_new) {
            return Ok(());
        }
        let (start, end) = (hosted.replica.log().start_offset(), hosted.replica.log().end_offset());
        if hosted.replica.high_watermark().offset < end || hosted.replica.serve(-1).is_err() {
            self.task(machine, 5, Task::LoadTransactions(key));
            return Ok(());
        }
        if end == 0 && self.plan.transactions.are_old {
            self.task(machine, 5, Task::LoadTransactions(key));
            self.write_old_ids(machine, key);
            return Ok(());
        }
        let batches = match hosted.batches(start, end) {
            Ok(batches) => batches,
            Err(_) if self.machines[machine].disk.stops() => {
                self.die_in_call(machine);
                return Ok(());
            }
            Err(_) if self.machines[machine].disk.is_faulty() => {
                self.task(machine, 50, Task::LoadTransactions(key));
                return Ok(());
            }
            Err(what) => return Err(what),
        };
        let mut replay = Replay::default();
        for batch in batches.iter().filter(|_| !unloaded) {
            if let Some(error) = replay.batch(batch).first() {
                return Err(format!("a record of a transactional id: {error}"));
            }
        }
        let (coordinator, mut outputs) = Coordinator::new(replay, epoch, cluster, settings, now);
        outputs.retain(|output| !(forgets && matches!(output, Output::Mark(_))));
        if let Some(of) = &mut hosted.transactions {
            of.coordinator = Some(coordinator);
        }
        self.say(|| format!("{machine} coordinates transactions in epoch {epoch}"));
        self.carry_out_transactions(machine, key, outputs);
        Ok(())
    }

    /// Does something with a coordinator, and carries out what it wants.
    ///
    /// # Errors
    /// It cannot serve.
    pub(super) fn with_transactions(
        &mut self,
        machine: usize,
        key: Key,
        act: impl FnOnce(&mut Coordinator, Now) -> Outputs,
    ) -> Result<(), ErrorCode> {
        let (now, cluster) = (self.transactions_now(machine), self.transaction_version(machine));
        let of = self.transactions(machine, &key).ok_or(ErrorCode::NOT_COORDINATOR)?;
        let coordinator = of.coordinator.as_mut().ok_or(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)?;
        coordinator.finalize(cluster);
        let outputs = act(coordinator, now);
        self.carry_out_transactions(machine, key, outputs);
        Ok(())
    }

    /// A time may have come that a coordinator has named.
    pub(super) fn wake_transactions(
        &mut self,
        machine: usize,
        key: Key,
        epoch: i32,
    ) -> Result<(), String> {
        let now = self.transactions_now(machine);
        let of = self.transactions(machine, &key);
        if let Some(of) = of.filter(|of| of.epoch == epoch && of.wake_at != u64::MAX) {
            if of.wake_at > now.monotonic_ms {
                // The machine's clock is slow, or another task comes for it.
                let delay = of.wake_at - now.monotonic_ms;
                self.task(machine, delay, Task::Transactions(key, epoch));
            } else {
                of.wake_at = u64::MAX;
                let _ = self.with_transactions(machine, key, Coordinator::wake);
            }
        }
        Ok(())
    }
}

/// Who is answered.
fn who(output: &Output<(usize, u64)>) -> Option<(usize, u64)> {
    match output {
        Output::Answer(who, _) => Some(*who),
        _ => None,
    }
}
