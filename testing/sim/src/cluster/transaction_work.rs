//! What a broker is asked for transactions, and whom it sends the question on to.

use protocol::{ErrorCode, Str};
use transactions::coordinator::End;
use transactions::transaction::Initialize;
use transactions::{Answer, TRANSACTIONS_TOPIC};

use super::Mistake;
use super::client::Kind;
use super::message::{Key, Message};
use super::transaction_message::{Ask, Stable, TransactionMessage};
use super::transaction_verify::Wanted;
use super::world::World;

impl World {
    pub(super) fn serve_transaction(
        &mut self,
        machine: usize,
        from: usize,
        message: TransactionMessage,
    ) {
        use TransactionMessage as M;
        if self.comes_too_late(from, &message) {
            return;
        }
        match message {
            M::Ask { id, key, name, ask } => self.coordinate(machine, (from, id), key, &name, ask),
            M::Answered { id, answer } => self.verified(machine, id, answer),
            M::Produce { id, key, within, batch } => {
                self.begin_verification(machine, (from, id), key, within, Wanted::Batch(batch));
            }
            M::Commit { id, key, within, offsets } => {
                let wanted = Wanted::Offsets(offsets);
                self.begin_verification(machine, (from, id), key, within, wanted);
            }
            M::Offset { id, key, group, partition } => {
                let result = self.stable_offset(machine, key, &group, &partition);
                self.answer(machine, from, M::OffsetIs { id, result });
            }
            M::Mark { id, partition, mark } => {
                self.write_marker(machine, (from, id), &partition, mark);
            }
            M::Marked { id, result } => self.marked(machine, id, result),
            M::Read { id, key, leader_epoch, offset, elsewhere } => {
                let result = self.read_stable(machine, &key, (leader_epoch, elsewhere), offset);
                self.answer(machine, from, M::IsRead { id, result });
            }
            M::OffsetIs { .. } | M::IsRead { .. } => {}
        }
    }

    /// Before version 2 nothing says which of a producer's transactions a request belongs to. A connection that was given up hardly ever
    /// delivers one so late, so here it never does.
    fn comes_too_late(&self, from: usize, message: &TransactionMessage) -> bool {
        use TransactionMessage as M;
        if let M::Mark { id, mark, .. } = message {
            let sender = self.machines.get(from).and_then(|of| of.process.as_ref());
            return mark.version < 2 && !sender.is_some_and(|of| of.marking.contains_key(id));
        }
        let (M::Ask { id, .. } | M::Produce { id, .. } | M::Commit { id, .. }) = message else {
            return false;
        };
        let client = from.checked_sub(self.machines.len()).and_then(|of| self.clients.get(of));
        let Some(Kind::Transactor(of)) = client.map(|client| &client.kind) else { return false };
        !of.version.raises_epoch() && !of.awaits(*id)
    }

    pub(super) fn answer(&mut self, machine: usize, to: usize, answer: TransactionMessage) {
        self.send(machine, to, Message::Transaction(Box::new(answer)));
    }

    /// As in the broker's API, no partition is added or verified that the coordinator's metadata lacks: it would take that one for
    /// deleted, and send it no marker.
    fn knows_partitions(&mut self, machine: usize, ask: &Ask) -> Result<(), ErrorCode> {
        let partitions = match ask {
            Ask::Add { partitions, .. } => partitions.as_slice(),
            Ask::Verify { partition, .. } => std::slice::from_ref(partition),
            Ask::Initialize { .. } | Ask::End { .. } => &[],
        };
        let Some(process) = self.process(machine) else { return Ok(()) };
        let known = partitions.iter().all(|of| process.applied.partition(&of.0, of.1).is_some());
        known.then_some(()).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
    }

    /// A question for the coordinator of a transactional id.
    fn coordinate(&mut self, machine: usize, who: (usize, u64), key: Key, name: &Str, ask: Ask) {
        let refused = match &ask {
            Ask::Initialize { .. } => |error| Answer::Initialized(Err(error)),
            Ask::Add { .. } | Ask::Verify { .. } => |error| Answer::Added(Err(error)),
            Ask::End { .. } => |error| Answer::Ended(Err(error)),
        };
        let leads = self.leads_transactions(machine, &key);
        let served = leads.and_then(|()| self.knows_partitions(machine, &ask)).and_then(|()| {
            self.with_transactions(machine, key, |of, now| match ask {
                Ask::Initialize { expected, timeout_ms } => {
                    let ask = Initialize { expected, timeout_ms: Some(timeout_ms) };
                    of.init_producer_id(name, ask, who, now)
                }
                Ask::Add { producer, partitions, version } => {
                    of.add_partitions(name, producer, &partitions, version, who, now)
                }
                Ask::Verify { producer, partition } => {
                    let codes = of.verify_partitions(name, producer, &[partition]);
                    let code = codes.first().copied().unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR);
                    let result = if code == ErrorCode::NONE { Ok(()) } else { Err(code) };
                    vec![transactions::Output::Answer(who, Answer::Added(result))]
                }
                Ask::End { producer, commit, version } => {
                    of.end(name, End { producer, commit, version }, who, now)
                }
            })
        });
        if let Err(error) = served {
            self.answer_transaction(machine, who, refused(error));
        }
    }

    /// Whether this machine leads the partition, as far as it knows.
    fn leads_transactions(&mut self, machine: usize, key: &Key) -> Result<(), ErrorCode> {
        let process = self.process(machine).filter(|process| process.serving);
        let hosted = process.and_then(|process| process.partitions.get(key));
        let hosted = hosted.filter(|of| &*of.topic == TRANSACTIONS_TOPIC);
        let led = hosted.filter(|of| of.replica.serve(-1).is_ok());
        led.map(drop).ok_or(ErrorCode::NOT_COORDINATOR)
    }

    /// Records whose transactions have ended, with a list of those that were aborted.
    fn read_stable(
        &mut self,
        machine: usize,
        key: &Key,
        (leader_epoch, elsewhere): (i32, bool),
        offset: i64,
    ) -> Result<Stable, ErrorCode> {
        let max_bytes = self.plan.fetch_bytes;
        let (hasty, tells_all) =
            (self.has(Mistake::ReadsUndecided), self.has(Mistake::AbortedNotTold));
        let process = self.process(machine).filter(|process| process.serving);
        let process = process.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        let hosted = process.partitions.get(key).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        let replica = &hosted.replica;
        let may = match elsewhere {
            true => replica.serve_any(leader_epoch),
            false => replica.serve(leader_epoch),
        };
        may.map_err(replica::ServeError::code)?;
        let end = if hasty { replica.high_watermark() } else { replica.last_stable() }.offset;
        if !(hosted.replica.log().start_offset()..=hosted.replica.log().end_offset())
            .contains(&offset)
        {
            return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
        }
        let bytes = match hasty {
            true => hosted.serve_read(offset, max_bytes, true)?,
            false => hosted.serve_read_stable(offset, max_bytes)?,
        };
        if tells_all {
            return Ok(Stable { end, bytes, aborted: Vec::new() });
        }
        let aborted = hosted.replica.log().aborted_between(offset, end).run(false);
        let aborted = aborted.map_err(|_| ErrorCode::KAFKA_STORAGE_ERROR)?.unwrap_or_default();
        Ok(Stable { end, bytes, aborted })
    }
}
