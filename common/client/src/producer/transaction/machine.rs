//! What a transactional producer may do now, and what the coordinator has to be asked. No I/O.
//!
//! There are two protocols. In the first one the coordinator must be told of each partition before it is written to, and an
//! aborted transaction leaves doubts about sequence numbers, which a higher producer epoch ends. In the second one (KIP-890)
//! writing adds the partition, and the end of each transaction raises the epoch.

use std::collections::HashSet;

use super::error::{TransactionCause, TransactionError};
use super::verdict::{self, Verdict};
use crate::producer::identity::Identity;
use crate::{ProduceError, TopicPartition};

/// Which protocol the cluster speaks: the finalized level of `transaction.version`.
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
    /// Without an identity.
    New,
    Ready,
    Open,
    /// The end of the transaction was asked for, and is not confirmed.
    Ending {
        commit: bool,
    },
}

/// Whether the coordinator knows of the transaction, so that it must know of its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Known {
    No,
    /// It was asked to begin it, and has not answered. Only in the first protocol.
    Perhaps,
    Yes,
}

/// The transaction that the coordinator has to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ToEnd {
    pub(super) identity: Identity,
    /// The coordinator may not know of any.
    pub(super) in_doubt: bool,
}

#[derive(Debug)]
pub(in crate::producer) struct Transaction {
    transactional_id: String,
    protocol: Protocol,
    identity: Option<Identity>,
    stage: Stage,
    /// Why the transaction, or the producer, cannot go on.
    failure: Option<TransactionError>,
    /// Partitions that the coordinator knows to be in the transaction.
    added: HashSet<TopicPartition>,
    known: Known,
    /// Something of an earlier transaction may still be on its way: the epoch must be raised first.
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

    /// Whether the producer has to ask for an identity now.
    pub(super) fn start_init(&self, call: &'static str) -> Result<(), TransactionError> {
        self.check_fatal()?;
        if self.stage == Stage::New { Ok(()) } else { Err(self.out_of_order(call)) }
    }

    /// Takes an identity: the first one, or the same with a higher epoch.
    pub(super) fn set_identity(&mut self, identity: Identity, protocol: Protocol) {
        (self.identity, self.protocol) = (Some(identity), protocol);
        (self.stage, self.stale) = (Stage::Ready, false);
    }

    /// Begins a transaction under the protocol that the cluster speaks now.
    ///
    /// # Errors
    /// When a transaction cannot begin. `Ok(Some)` asks for a higher epoch of this identity, and for another try.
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

    /// Whether records and offsets are taken now.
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

    /// Whether the coordinator must be told of a partition before it is written to.
    pub(in crate::producer) fn must_add(&self, partition: &TopicPartition) -> bool {
        self.protocol == Protocol::First && !self.added.contains(partition)
    }

    /// The coordinator is asked to add something to the transaction.
    pub(super) fn asked_to_add(&mut self) {
        self.known = self.known.max(Known::Perhaps);
    }

    pub(super) fn added(&mut self, partition: TopicPartition) {
        self.added.insert(partition);
        self.set_begun();
    }

    /// The coordinator knows of the transaction, or learns of it by what is sent.
    pub(in crate::producer) fn set_begun(&mut self) {
        self.known = Known::Yes;
    }

    /// Whether nothing more of the transaction is sent to partitions.
    pub(in crate::producer) fn has_stopped(&self) -> bool {
        self.failure.is_some() || self.stage == (Stage::Ending { commit: false })
    }

    /// Takes note of a record that was not written.
    pub(in crate::producer) fn record_failed(&mut self, error: &ProduceError) {
        let cause = TransactionCause::from(error.clone());
        self.fail(match verdict::of_record(error) {
            Verdict::Fenced => TransactionError::Fenced(self.transactional_id.clone()),
            Verdict::Fatal => TransactionError::Fatal(cause),
            Verdict::Abort | Verdict::Again => TransactionError::Abortable(cause),
        });
    }

    /// Takes note of a failure. The first one stays, unless a later one is fatal.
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

    /// Takes no more records for the transaction: it is to be committed or aborted. May be called again until that is done.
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

    /// What the coordinator has to end; `None` when it knows of nothing. Only when every record has an outcome.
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

    /// The transaction has ended. `identity`: under which the next one begins, if the coordinator has said so.
    pub(super) fn ended(&mut self, identity: Option<Identity>) {
        let aborted = self.stage == (Stage::Ending { commit: false });
        self.stale = aborted && self.protocol == Protocol::First;
        self.identity = identity.or(self.identity);
        self.stage = Stage::Ready;
        self.failure = None;
        self.known = Known::No;
        self.added.clear();
    }

    /// How the transaction has to end that has not, if there is one: it is committed only if that was asked for.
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
