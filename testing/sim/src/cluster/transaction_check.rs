//! Checks transaction invariants.

use std::collections::{BTreeMap, BTreeSet};

use transactions::Producer;

use super::message::Key;

/// A record's workload partition and its number in the transaction.
type Record = (i32, u32);

/// A transaction as observed by its producer and the readers.
#[derive(Debug, Default)]
struct Known {
    /// Number of the transactional id.
    of: usize,
    records: BTreeSet<Record>,
    /// Whether the transaction includes an offset commit.
    commits_offset: bool,
    /// Whether the producer has requested a commit.
    may_commit: bool,
    /// Whether it was committed.
    outcome: Option<bool>,
    /// By reader.
    seen: BTreeMap<usize, BTreeSet<Record>>,
}

#[derive(Debug, Default)]
pub(super) struct TransactionChecker {
    /// Keyed by transaction number, which is also the offset that the transaction commits.
    all: BTreeMap<i64, Known>,
    /// The client that owns each producer id and epoch.
    owners: BTreeMap<Producer, usize>,
    /// The latest epoch returned by InitProducerId, by producer id.
    newest: BTreeMap<i64, i16>,
    violation: Option<String>,
}

impl TransactionChecker {
    /// Returns the first violation that could not be returned when detected.
    pub(super) fn violation(&mut self) -> Option<String> {
        self.violation.take()
    }

    pub(super) fn next(&self) -> i64 {
        self.all.last_key_value().map_or(1, |(last, _)| last + 1)
    }

    pub(super) fn committed(&self) -> u32 {
        self.all.values().filter(|known| known.outcome == Some(true)).count() as u32
    }

    pub(super) fn begins(&mut self, of: usize) -> i64 {
        let number = self.next();
        self.all.insert(number, Known { of, ..Known::default() });
        number
    }

    /// Registers a record about to be written and returns its number.
    pub(super) fn writes(&mut self, number: i64, lane: i32) -> u32 {
        let Some(known) = self.all.get_mut(&number) else { return 0 };
        let record = known.records.len() as u32;
        known.records.insert((lane, record));
        record
    }

    pub(super) fn commits_offset(&mut self, number: i64) {
        if let Some(known) = self.all.get_mut(&number) {
            known.commits_offset = true;
        }
    }

    pub(super) fn asks_to_commit(&mut self, number: i64) {
        if let Some(known) = self.all.get_mut(&number) {
            known.may_commit = true;
        }
    }

    /// Records evidence of a transaction's outcome.
    pub(super) fn ended(&mut self, number: i64, committed: bool, by: &str) -> Result<(), String> {
        let Some(known) = self.all.get_mut(&number) else {
            return Err(format!("there is no transaction {number}, and {by} shows its end"));
        };
        if committed && !known.may_commit {
            return Err(format!("{by} shows transaction {number}, which was never committed"));
        }
        let before = *known.outcome.get_or_insert(committed);
        if before == committed {
            return Ok(());
        }
        let name = |committed| if committed { "committed" } else { "aborted" };
        let (before, now) = (name(before), name(committed));
        Err(format!("transaction {number} was {before}, and {by} shows it {now}"))
    }

    /// Records a client's new producer id and epoch. One from InitProducerId fences all older
    /// epochs.
    pub(super) fn given(
        &mut self,
        client: usize,
        producer: Producer,
        by_init: bool,
    ) -> Result<(), String> {
        let owner = *self.owners.entry(producer).or_insert(client);
        if owner != client {
            return Err(format!("{producer:?} is given to clients {owner} and {client}"));
        }
        if by_init {
            let newest = self.newest.entry(producer.id).or_default();
            *newest = producer.epoch.max(*newest);
        }
        Ok(())
    }

    pub(super) fn is_fenced(&self, producer: Producer) -> bool {
        self.newest.get(&producer.id).is_some_and(|newest| producer.epoch < *newest)
    }

    /// Reports that a fenced producer's batch was committed.
    pub(super) fn wrote_fenced(&mut self, key: Key, base: i64, producer: Producer) {
        self.violation.get_or_insert(format!(
            "{producer:?} was fenced, and has written {base} of {} after that",
            key.1
        ));
    }

    /// Checks that a fetched offset is that of the last committed transaction. All transactions
    /// before `before` have ended.
    pub(super) fn offset_read(
        &mut self,
        of: usize,
        before: i64,
        offset: i64,
    ) -> Result<(), String> {
        let by = "an offset";
        if offset >= 0 {
            self.ended(offset, true, by)?;
            if self.all.get(&offset).is_some_and(|known| known.of != of) {
                return Err(format!("the group of id {of} has the offset of transaction {offset}"));
            }
        }
        let later = self.all.range(offset + 1..before.max(offset + 1));
        let later = later.filter(|(_, known)| known.of == of && known.commits_offset);
        let later: Vec<i64> = later.map(|(number, _)| *number).collect();
        later.into_iter().try_for_each(|number| self.ended(number, false, by))
    }

    /// Checks a record returned to a `read_committed` consumer.
    pub(super) fn read(
        &mut self,
        reader: usize,
        number: i64,
        record: Record,
    ) -> Result<(), String> {
        self.ended(number, true, "a reader")?;
        let Some(known) = self.all.get_mut(&number) else { return Ok(()) };
        if known.seen.entry(reader).or_default().insert(record) {
            return Ok(());
        }
        Err(format!("client {reader} reads {record:?} of transaction {number} twice"))
    }

    /// Checks that the readers have read every committed record.
    pub(super) fn are_whole(&self, readers: &[usize]) -> Result<(), String> {
        for (number, known) in self.all.iter().filter(|(_, known)| known.outcome == Some(true)) {
            for reader in readers {
                let seen = known.seen.get(reader);
                let is_seen = |record: &&Record| seen.is_some_and(|seen| seen.contains(*record));
                if let Some(missing) = known.records.iter().find(|record| !is_seen(record)) {
                    return Err(format!(
                        "transaction {number} is committed, and client {reader} has not read {missing:?} of it"
                    ));
                }
            }
        }
        Ok(())
    }
}
