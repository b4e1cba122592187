//! State machine of a transactional producer, without I/O.
//!
//! There are two protocols. In the first, partitions are added explicitly, and an abort needs an
//! epoch bump to reset sequence numbers. In the second (KIP-890), producing adds the partition and
//! every transaction ends with an epoch bump.

use std::collections::HashSet;

use super::error::{TransactionCause, TransactionError};
use super::verdict::{self, Verdict};
use crate::producer::identity::Identity;
use crate::{ProduceError, TopicPartition};

/// Transaction protocol, determined by the finalized `transaction.version`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::producer) enum Protocol {
    First,
    Second,
}

impl Protocol {
    pub(in crate::producer) fn of_level(level: i16) -> Self {
        if level >= 2 { Self::Second } else { Self::First }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Not initialized.
    New,
    Ready,
    Open,
    /// A commit or abort was requested but not confirmed.
    Ending {
        commit: bool,
    },
}

/// Whether the coordinator knows of the transaction, which then needs EndTxn.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Known {
    No,
    /// An add request got no response. First protocol only.
    Perhaps,
    Yes,
}

/// The transaction that the coordinator has to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ToEnd {
    pub(super) identity: Identity,
    /// Whether the coordinator may be unaware of the transaction.
    pub(super) in_doubt: bool,
}

#[derive(Debug)]
pub(in crate::producer) struct Transaction {
    transactional_id: String,
    protocol: Protocol,
    identity: Option<Identity>,
    stage: Stage,
    /// The abortable or fatal error.
    failure: Option<TransactionError>,
    /// Partitions that the coordinator knows to be in the transaction.
    added: HashSet<TopicPartition>,
    known: Known,
    /// Whether the epoch must be bumped because earlier requests may still be in flight.
    stale: bool,
}

impl Transaction {
    pub(in crate::producer) fn new(transactional_id: &str) -> Self {
        Self {
            transactional_id: transactional_id.to_owned(),
            protocol: Protocol::First,
            identity: None,
            stage: Stage::New,
            failure: None,
            added: HashSet::new(),
            known: Known::No,
            stale: false,
        }
    }

    pub(in crate::producer) fn identity(&self) -> Option<Identity> {
        self.identity
    }

    pub(in crate::producer) fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Checks that the producer can be initialized now.
    pub(super) fn start_init(&self, call: &'static str) -> Result<(), TransactionError> {
        self.check_fatal()?;
        if self.stage == Stage::New { Ok(()) } else { Err(self.out_of_order(call)) }
    }

    /// Sets the initial identity or a bumped epoch.
    pub(super) fn set_identity(&mut self, identity: Identity, protocol: Protocol) {
        (self.identity, self.protocol) = (Some(identity), protocol);
        (self.stage, self.stale) = (Stage::Ready, false);
    }

    /// Begins a transaction with the cluster's current protocol.
    ///
    /// # Errors
    /// If a transaction cannot begin. On `Ok(Some)`, the caller must bump that identity's epoch and
    /// retry.
    pub(super) fn begin(
        &mut self,
        call: &'static str,
        protocol: Protocol,
    ) -> Result<Option<Identity>, TransactionError> {
        self.check_fatal()?;
        if self.stage != Stage::Ready {
            return Err(self.out_of_order(call));
        }
        if self.stale || protocol != self.protocol {
            return Ok(self.identity);
        }
        self.stage = Stage::Open;
        Ok(None)
    }

    /// Checks that the transaction accepts records and offsets.
    pub(in crate::producer) fn check_open(
        &self,
        call: &'static str,
    ) -> Result<(), TransactionError> {
        match &self.failure {
            Some(failure) => Err(failure.clone()),
            None if self.stage == Stage::Open => Ok(()),
            None => Err(self.out_of_order(call)),
        }
    }

    /// Returns whether `partition` must be added before producing to it.
    pub(in crate::producer) fn must_add(&self, partition: &TopicPartition) -> bool {
        self.protocol == Protocol::First && !self.added.contains(partition)
    }

    /// Records that an add request is being sent.
    pub(super) fn asked_to_add(&mut self) {
        self.known = self.known.max(Known::Perhaps);
    }

    pub(super) fn added(&mut self, partition: TopicPartition) {
        self.added.insert(partition);
        self.set_begun();
    }

    /// Records that the coordinator knows of the transaction, or will through a request.
    pub(in crate::producer) fn set_begun(&mut self) {
        self.known = Known::Yes;
    }

    /// Returns whether the transaction has stopped sending records.
    pub(in crate::producer) fn has_stopped(&self) -> bool {
        self.failure.is_some() || self.stage == (Stage::Ending { commit: false })
    }

    /// Handles a failed record.
    pub(in crate::producer) fn record_failed(&mut self, error: &ProduceError) {
        let cause = TransactionCause::from(error.clone());
        self.fail(match verdict::of_record(error) {
            Verdict::Fenced => TransactionError::Fenced(self.transactional_id.clone()),
            Verdict::Fatal => TransactionError::Fatal(cause),
            Verdict::Abort | Verdict::Again => TransactionError::Abortable(cause),
        });
    }

    /// Records a failure. Only a fatal error replaces an earlier one.
    pub(in crate::producer) fn fail(&mut self, error: TransactionError) {
        let is_open = matches!(self.stage, Stage::Open | Stage::Ending { commit: true });
        let counts = match &self.failure {
            Some(earlier) => error.is_fatal() && !earlier.is_fatal(),
            None => error.is_fatal() || (error.is_abortable() && is_open),
        };
        if counts {
            tracing::warn!(transactional_id = self.transactional_id, %error, "transaction failed");
            self.failure = Some(error);
        }
    }

    /// Stops accepting records before a commit or abort. May be repeated until that completes.
    pub(super) fn start_end(
        &mut self,
        call: &'static str,
        commit: bool,
    ) -> Result<(), TransactionError> {
        self.check_fatal()?;
        match (self.stage, &self.failure) {
            (Stage::Open | Stage::Ending { commit: true }, Some(failure)) if commit => {
                return Err(failure.clone());
            }
            (Stage::Open, _) | (Stage::Ending { commit: true }, Some(_)) => {
                self.stage = Stage::Ending { commit };
            }
            (Stage::Ending { commit: earlier }, _) if earlier == commit => {}
            _ => return Err(self.out_of_order(call)),
        }
        Ok(())
    }

    /// Returns the transaction to end, or `None` if EndTxn is unnecessary. All records must be
    /// complete.
    pub(super) fn to_end(&self) -> Result<Option<ToEnd>, TransactionError> {
        self.check_fatal()?;
        match &self.failure {
            Some(failure) if self.stage == (Stage::Ending { commit: true }) => Err(failure.clone()),
            _ => {
                let in_doubt = self.known == Known::Perhaps;
                let known = self.identity.filter(|_| self.known != Known::No);
                Ok(known.map(|identity| ToEnd { identity, in_doubt }))
            }
        }
    }

    /// Completes the transaction. `identity` is the next one's, if the coordinator returned it.
    pub(super) fn ended(&mut self, identity: Option<Identity>) {
        let aborted = self.stage == (Stage::Ending { commit: false });
        self.stale = aborted && self.protocol == Protocol::First;
        self.identity = identity.or(self.identity);
        self.stage = Stage::Ready;
        self.failure = None;
        self.known = Known::No;
        self.added.clear();
    }

    /// Returns whether to commit the unfinished transaction, if any. True only if a commit was
    /// requested.
    pub(super) fn left_open(&self) -> Option<bool> {
        self.check_fatal().ok()?;
        match self.stage {
            Stage::New | Stage::Ready => None,
            Stage::Open => Some(false),
            Stage::Ending { commit } => Some(commit && self.failure.is_none()),
        }
    }

    fn check_fatal(&self) -> Result<(), TransactionError> {
        match &self.failure {
            Some(failure) if failure.is_fatal() => Err(failure.clone()),
            _ => Ok(()),
        }
    }

    fn out_of_order(&self, call: &'static str) -> TransactionError {
        let when = match self.stage {
            Stage::New => "before init_transactions has succeeded",
            Stage::Ready => "while no transaction is open",
            Stage::Open => "while a transaction is open",
            Stage::Ending { commit: true } => "before commit_transaction has been called again",
            Stage::Ending { commit: false } => "before abort_transaction has been called again",
        };
        TransactionError::OutOfOrder { call, when }
    }
}

#[cfg(test)]
#[path = "machine_tests.rs"]
mod tests;
