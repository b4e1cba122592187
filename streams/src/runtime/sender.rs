//! Sends task output under either guarantee.
//!
//! Non-transactional changelog writes use a dedicated producer that never skips records, because
//! readers treat a commit as complete once they see its last record.

use super::error::SessionError;
use super::non_transactional::{self, NonTransactional};
use super::results::Results;
use super::transactions::Transactions;
use crate::platform::{GroupMetadata, Producer, planted};
use crate::topology::Guarantee;
use crate::{Failure, Input, Output};
use client::{ProduceError, RecordMetadata, TopicPartition};
use std::collections::BTreeMap;

#[derive(Debug)]
pub(super) enum Writer {
    NonTransactional(NonTransactional),
    Transactional(Transactions),
}

#[derive(Debug)]
pub(super) struct Sender {
    writer: Writer,
    changelogs: Producer,
    /// Transactions for the changelogs alone, if results are written without them.
    state: Option<Transactions>,
    rejected: Vec<Failure>,
}

impl Sender {
    pub(super) fn new(writer: Writer, changelogs: Producer) -> Sender {
        Sender { writer, changelogs, state: None, rejected: Vec::new() }
    }

    pub(super) fn transactions(&self) -> Option<&Transactions> {
        match &self.writer {
            Writer::NonTransactional(_) => None,
            Writer::Transactional(transactions) => Some(transactions),
        }
    }

    pub(super) fn guarantee(&self) -> Guarantee {
        self.transactions().map_or(Guarantee::AtLeastOnce, |_| Guarantee::ExactlyOnceV2)
    }

    pub(super) fn set_state_transactions(&mut self, transactions: Transactions) {
        planted!(ChangelogsOutsideTransaction, return);
        self.state = Some(transactions);
    }

    /// Returns the transactions in which changelogs are written, with or without the results.
    pub(super) fn state_transactions(&self) -> Option<&Transactions> {
        self.transactions().or(self.state.as_ref())
    }

    fn state_transactions_mut(&mut self) -> Option<&mut Transactions> {
        match &mut self.writer {
            Writer::NonTransactional(_) => self.state.as_mut(),
            Writer::Transactional(transactions) => Some(transactions),
        }
    }

    /// Returns the guarantee of changelog writes.
    pub(super) fn state_guarantee(&self) -> Guarantee {
        self.state_transactions().map_or(Guarantee::AtLeastOnce, |_| Guarantee::ExactlyOnceV2)
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        self.transactions().is_some_and(Transactions::is_open)
    }

    /// Returns whether output of `input` caused a transaction to abort.
    pub(super) fn has_rejected(&self, input: &Input) -> bool {
        self.transactions().is_some_and(|transactions| transactions.rejections.affects(input))
    }

    /// Forgets rejections for partitions outside `assigned`.
    pub(super) fn inherit_rejections(&mut self, assigned: &[TopicPartition]) {
        if let Writer::Transactional(transactions) = &mut self.writer {
            transactions.rejections.retain_assigned(assigned);
        }
    }

    /// Returns whether a non-transactional sender has stopped because its partitions were lost.
    pub(super) fn has_ended(&self) -> bool {
        matches!(&self.writer, Writer::NonTransactional(sender) if sender.has_ended())
    }

    /// Counts polled bytes toward the limit on unacknowledged results.
    pub(super) fn count_input(&mut self, bytes: usize) {
        match &mut self.writer {
            Writer::NonTransactional(sender) => sender.pending.count_input(bytes),
            Writer::Transactional(transactions) => transactions.pending.count_input(bytes),
        }
    }

    /// Drains `results` and sends them in order.
    pub(super) async fn send(&mut self, results: &mut Results) -> Result<(), SessionError> {
        match &mut self.writer {
            Writer::NonTransactional(sender) => sender.send(results, &mut self.rejected).await,
            Writer::Transactional(writer) => writer.send(results, &mut self.rejected).await,
        }
    }

    /// Waits until all sent records are acknowledged or skipped.
    pub(super) async fn flush(&mut self) -> Result<(), SessionError> {
        match &mut self.writer {
            Writer::NonTransactional(sender) => sender.flush(&mut self.rejected).await,
            Writer::Transactional(transactions) => transactions.flush().await,
        }
    }

    /// Returns the inputs whose results were skipped since the last call.
    pub(super) fn take_rejected(&mut self) -> Vec<Failure> {
        std::mem::take(&mut self.rejected)
    }

    /// Writes dead letters and returns each one's rejection, if any.
    pub(super) async fn send_dead_letters(
        &mut self,
        letters: Vec<(Output, &Input)>,
    ) -> Result<Vec<Option<ProduceError>>, SessionError> {
        match &mut self.writer {
            Writer::NonTransactional(sender) => {
                Ok(sender.write(letters.into_iter().map(|l| l.0).collect()).await?)
            }
            Writer::Transactional(transactions) => transactions.send_dead_letters(letters).await,
        }
    }

    /// Writes records to changelogs and returns where each was written.
    pub(super) async fn write_changelogs(
        &mut self,
        outputs: impl Iterator<Item = Output>,
        guarantee: Guarantee,
    ) -> Result<Vec<RecordMetadata>, SessionError> {
        match (self.state_transactions_mut(), guarantee) {
            (Some(transactions), Guarantee::ExactlyOnceV2) => {
                transactions.write_changelogs(outputs).await
            }
            _ => non_transactional::write_all(&self.changelogs, outputs)
                .await
                .map_err(SessionError::of_changelog),
        }
    }

    pub(super) async fn send_offsets(
        &mut self,
        offsets: &[(TopicPartition, i64)],
        group: &GroupMetadata,
    ) -> Result<(), SessionError> {
        let Writer::Transactional(transactions) = &mut self.writer else { return Ok(()) };
        Ok(transactions.send_offsets(offsets, group).await?)
    }

    /// Commits the transaction, which includes the input before `processed`.
    pub(super) async fn commit(
        &mut self,
        processed: &BTreeMap<TopicPartition, i64>,
    ) -> Result<(), SessionError> {
        let Some(transactions) = self.state_transactions_mut().filter(|open| open.is_open()) else {
            return Ok(());
        };
        transactions.commit().await?;
        transactions.rejections.on_commit(processed);
        Ok(())
    }

    /// Aborts the transaction, if one is open.
    pub(super) async fn abort(&mut self) -> Result<(), SessionError> {
        self.rejected.clear();
        let Some(transactions) = self.state_transactions_mut() else { return Ok(()) };
        Ok(transactions.abort().await?)
    }
}
