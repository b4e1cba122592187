//! [`TransactionChecker`]: what must never become of a transaction.

use std::collections::{BTreeMap, BTreeSet};

use transactions::Producer;

use super::message::Key;

/// A record: partition that clients look at, and its number in the transaction.
type Record = (i32, u32);

/// A transaction, as its producer and the readers know it.
#[derive(Debug, Default)]
struct Known {
    /// Number of the transactional id.
    of: usize,
    records: BTreeSet<Record>,
    /// An offset of a group belongs to it.
    commits_offset: bool,
    /// The producer has asked for it to be committed.
    may_commit: bool,
    /// Whether it was committed.
    outcome: Option<bool>,
    /// By reader.
    seen: BTreeMap<usize, BTreeSet<Record>>,
}

/// What the run has shown of transactions so far.
#[derive(Debug, Default)]
pub(super) struct TransactionChecker {
    /// By number. What a group commits in a transaction is that.
    all: BTreeMap<i64, Known>,
    /// Which client a producer's id and epoch were given to.
    owners: BTreeMap<Producer, usize>,
    /// The newest epoch that InitProducerId has given, by producer id.
    newest: BTreeMap<i64, i16>,
    violation: Option<String>,
}

impl TransactionChecker {
    /// The first broken promise, where no answer could carry it.
    pub(super) fn violation(&mut self) -> Option<String> {
        self.violation.take()
    }

    /// The next transaction's number.
    pub(super) fn next(&self) -> i64 {
        self.all.last_key_value().map_or(1, |(last, _)| last + 1)
    }

    pub(super) fn committed(&self) -> u32 {
        self.all.values().filter(|known| known.outcome == Some(true)).count() as u32
    }

    /// A producer begins a transaction.
    pub(super) fn begins(&mut self, of: usize) -> i64 {
        let number = self.next();
        self.all.insert(number, Known { of, ..Known::default() });
        number
    }

    /// A producer is about to write a record; gives its number.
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

    /// A producer asks for its transaction to be committed.
    pub(super) fn asks_to_commit(&mut self, number: i64) {
        if let Some(known) = self.all.get_mut(&number) {
            known.may_commit = true;
        }
    }

    /// Something shows how a transaction has ended.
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

    /// A client is given a producer id and epoch; by InitProducerId, nobody else may write with an
    /// older one from now on.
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

    /// Whether another instance has taken the place of this one.
    pub(super) fn is_fenced(&self, producer: Producer) -> bool {
        self.newest.get(&producer.id).is_some_and(|newest| producer.epoch < *newest)
    }

    /// What a leader took from a fenced producer is committed.
    pub(super) fn wrote_fenced(&mut self, key: Key, base: i64, producer: Producer) {
        self.violation.get_or_insert(format!(
            "{producer:?} was fenced, and has written {base} of {} after that",
            key.1
        ));
    }

    /// A group's offset is read: that of the last committed transaction. All that were begun before
    /// `before` have ended.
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

    /// A reader that leaves out what was aborted is given a record.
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

    /// At the end readers have read all of what was committed.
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
