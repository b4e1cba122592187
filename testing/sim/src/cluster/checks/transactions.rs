//! Checks that transactions are atomic, including their offset commits.

use std::collections::{BTreeMap, BTreeSet};

/// A producer's id and epoch.
pub(in crate::cluster) type Producer = (i64, i16);

/// A transaction as observed by its producer and the readers.
#[derive(Debug, Default)]
pub(in crate::cluster) struct Transaction {
    /// The number of the transactional id.
    id: usize,
    /// The number of records that were sent.
    pub(in crate::cluster) records: u32,
    pub(in crate::cluster) commits_offset: bool,
    pub(in crate::cluster) is_commit_requested: bool,
    is_committed: Option<bool>,
    read: BTreeSet<u32>,
}

#[derive(Debug, Default)]
pub(in crate::cluster) struct TransactionChecker {
    /// A transaction's index is its number, and also the offset that it commits.
    pub(in crate::cluster) all: Vec<Transaction>,
    /// The client that was given each producer id and epoch.
    owners: BTreeMap<Producer, usize>,
    /// The latest epoch returned by InitProducerId, by producer id.
    initialized: BTreeMap<i64, i16>,
}

impl TransactionChecker {
    pub(in crate::cluster) fn begin(&mut self, id: usize) -> usize {
        self.all.push(Transaction { id, ..Transaction::default() });
        self.all.len() - 1
    }

    /// Records evidence of a transaction's outcome.
    pub(in crate::cluster) fn ended(&mut self, number: usize, is_committed: bool, evidence: &str) {
        let transaction = &mut self.all[number];
        assert!(
            transaction.is_commit_requested || !is_committed,
            "{evidence} shows transaction {number}, which was never committed"
        );
        let known = *transaction.is_committed.get_or_insert(is_committed);
        assert_eq!(
            known, is_committed,
            "{evidence} contradicts the outcome of transaction {number}"
        );
    }

    /// Records the result of InitProducerId, which fences all older epochs.
    pub(in crate::cluster) fn initialized(&mut self, client: usize, producer: Producer) {
        let owner = *self.owners.entry(producer).or_insert(client);
        assert_eq!(owner, client, "{producer:?} is given to two clients");
        let latest = self.initialized.entry(producer.0).or_default();
        *latest = producer.1.max(*latest);
    }

    pub(in crate::cluster) fn is_fenced(&self, (id, epoch): Producer) -> bool {
        self.initialized.get(&id).is_some_and(|latest| epoch < *latest)
    }

    /// Checks that a stable offset is that of the last committed transaction. All transactions of the
    /// id with a number below `ended` had ended before the fetch.
    pub(in crate::cluster) fn fetched_offset(&mut self, id: usize, ended: usize, offset: i64) {
        if let Ok(number) = usize::try_from(offset) {
            self.ended(number, true, "an offset");
        }
        for number in (offset + 1) as usize..ended {
            if self.all[number].id == id && self.all[number].commits_offset {
                self.ended(number, false, "an older offset");
            }
        }
    }

    /// Checks a record that a `read_committed` consumer has received.
    pub(in crate::cluster) fn read(&mut self, number: usize, record: u32) {
        self.ended(number, true, "a consumer");
        assert!(self.all[number].read.insert(record), "transaction {number} has {record} twice");
    }

    /// Returns the checker of a promoted cluster, which has committed the transactions in `visible`.
    pub(super) fn after_promotion(&self, visible: &BTreeSet<usize>) -> Self {
        let all = self.all.iter().enumerate().map(|(number, transaction)| Transaction {
            is_committed: Some(visible.contains(&number)),
            read: BTreeSet::new(),
            ..*transaction
        });
        Self { all: all.collect(), ..Self::default() }
    }

    /// Checks that a switchover, which has committed those in `visible`, changes no known outcome.
    pub(super) fn check_kept(&self, visible: &BTreeSet<usize>) {
        for (number, transaction) in self.all.iter().enumerate() {
            let is_kept = transaction.is_committed.is_none_or(|it| it == visible.contains(&number));
            assert!(is_kept, "a switchover changes the outcome of transaction {number}");
        }
    }

    /// Checks that the consumers have received every committed record.
    pub(in crate::cluster) fn check_complete(&self) {
        for (number, transaction) in self.all.iter().enumerate() {
            let is_complete = transaction.read.len() == transaction.records as usize;
            let is_committed = transaction.is_committed == Some(true);
            assert!(is_complete || !is_committed, "records of transaction {number} are missing");
        }
    }
}
