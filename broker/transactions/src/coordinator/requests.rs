//! Producer requests and read-only queries of a [`Coordinator`]. Its owner allocates producer ids.

use protocol::messages::{
    ListTransactionsRequest, describe_transactions_response as described,
    list_transactions_response as listed,
};
use protocol::{ErrorCode, Str};

use super::{Answer, Coordinator, MAX_IDS, Output};
use crate::record::by_topic;
use crate::transaction::{
    Ended, Initialize, Producer, Refusal, State, TopicPartition, Transaction,
};
use crate::{Now, TransactionVersion};

/// Parameters of EndTxn.
#[derive(Debug, Clone, Copy)]
pub struct End {
    pub producer: Producer,
    pub commit: bool,
    /// The client's transaction version.
    pub version: TransactionVersion,
}

/// An operation waiting for a producer id.
#[derive(Debug)]
pub(super) enum PendingOperation<W> {
    Initialize(Str, Initialize, W),
    End(Str, End, W),
    /// Abort of a timed-out transaction.
    Abort(Str),
}

impl<W> PendingOperation<W> {
    /// Fails the operation because no producer id is available.
    pub(super) fn fail(self, error: ErrorCode) -> Option<Output<W>> {
        match self {
            Self::Initialize(.., waiter) => {
                Some(Output::Answer(waiter, Answer::Initialized(Err(error))))
            }
            Self::End(.., waiter) => Some(Output::Answer(waiter, Answer::Ended(Err(error)))),
            Self::Abort(_) => None,
        }
    }
}

/// Valid Kafka states that are never observable.
const TRANSIENT_STATES: [&str; 2] = ["Dead", "PrepareEpochFence"];

/// Returns the states in `filters` that Kafka does not define.
pub fn unknown_states(filters: &[Str]) -> Vec<Str> {
    let is_known = |name: &Str| {
        TRANSIENT_STATES.contains(&name.as_str())
            || (0..).map_while(State::from_id).any(|state| name == state.name())
    };
    filters.iter().filter(|name| !is_known(name)).cloned().collect()
}

impl<W> Coordinator<W> {
    /// Handles InitProducerId for a transactional id.
    pub fn init_producer_id(
        &mut self,
        transactional_id: &Str,
        request: Initialize,
        waiter: W,
        now: Now,
    ) -> Vec<Output<W>> {
        let error = if transactional_id.is_empty() {
            ErrorCode::INVALID_REQUEST
        } else if request
            .timeout_ms
            .is_some_and(|ms| !(1..=self.settings.max_timeout_ms).contains(&ms))
        {
            ErrorCode::INVALID_TRANSACTION_TIMEOUT
        } else {
            let mut out = Vec::new();
            self.initialize(transactional_id, request, None, waiter, now, &mut out);
            return out;
        };
        vec![Output::Answer(waiter, Answer::Initialized(Err(error)))]
    }

    pub(super) fn initialize(
        &mut self,
        id: &Str,
        request: Initialize,
        new_producer_id: Option<i64>,
        waiter: W,
        now: Now,
        out: &mut Vec<Output<W>>,
    ) {
        let decided = match self.stable_transaction(id) {
            Ok(transaction) => {
                transaction.initialize(request, self.cluster, new_producer_id, now.wall_ms)
            }
            Err(_) if self.ids.contains_key(id) => Err(ErrorCode::CONCURRENT_TRANSACTIONS.into()),
            Err(_) if self.ids.len() >= MAX_IDS => {
                self.schedule_eviction(now, out);
                Err(ErrorCode::COORDINATOR_NOT_AVAILABLE.into())
            }
            Err(_) => new_producer_id
                .map(|producer_id| Transaction::new(producer_id, request.timeout_ms(), now.wall_ms))
                .ok_or(Refusal::NeedsProducerId),
        };
        match decided {
            Ok(next) => {
                let response = match next.state {
                    State::Empty => Ok(next.producer),
                    // The open transaction must be aborted first.
                    _ => Err(ErrorCode::CONCURRENT_TRANSACTIONS),
                };
                self.change(id, next, Some((waiter, Answer::Initialized(response))), now, out);
            }
            Err(Refusal::Error(error)) => {
                out.push(Output::Answer(waiter, Answer::Initialized(Err(error))));
            }
            Err(Refusal::NeedsProducerId) => {
                self.allocate_producer_id(
                    PendingOperation::Initialize(Str::copy(id), request, waiter),
                    out,
                );
            }
        }
    }

    /// Adds partitions to the transaction, starting it if necessary. Group offsets are added as the
    /// group's `__consumer_offsets` partition.
    ///
    /// While transactions are disabled, none may start or grow, because a partition's next leader
    /// may not support them.
    pub fn add_partitions(
        &mut self,
        transactional_id: &Str,
        producer: Producer,
        partitions: &[TopicPartition],
        version: TransactionVersion,
        waiter: W,
        now: Now,
    ) -> Vec<Output<W>> {
        let added = if transactional_id.is_empty() {
            Err(ErrorCode::INVALID_REQUEST)
        } else {
            self.stable_transaction(transactional_id)
                .and_then(|current| self.plan_add(current, producer, partitions, version, now))
        };
        let mut out = Vec::new();
        match added {
            Ok(Some(next)) => {
                let waiting = Some((waiter, Answer::Added(Ok(()))));
                self.change(transactional_id, next, waiting, now, &mut out);
            }
            result => out.push(Output::Answer(waiter, Answer::Added(result.map(|_| ())))),
        }
        out
    }

    /// Returns the state after adding partitions to `current`, or `None` if none is new.
    pub(super) fn plan_add(
        &self,
        current: &Transaction,
        producer: Producer,
        partitions: &[TopicPartition],
        version: TransactionVersion,
        now: Now,
    ) -> Result<Option<Transaction>, ErrorCode> {
        let is_disabled = self.cluster < TransactionVersion::V1;
        match current.add(producer, partitions, version.min(self.cluster), now.wall_ms)? {
            Some(_) if is_disabled => Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
            next => Ok(next),
        }
    }

    /// Checks that each partition is in the producer's open transaction. Leaders request this
    /// before appending its records.
    pub fn verify_partitions(
        &self,
        transactional_id: &Str,
        producer: Producer,
        partitions: &[TopicPartition],
    ) -> Vec<ErrorCode> {
        let verified = if transactional_id.is_empty() {
            Err(ErrorCode::INVALID_REQUEST)
        } else {
            let entry = self.ids.get(transactional_id).and_then(|entry| entry.committed.as_ref());
            entry
                .ok_or(ErrorCode::INVALID_PRODUCER_ID_MAPPING)
                .and_then(|transaction| transaction.verify(producer, partitions))
        };
        verified.unwrap_or_else(|error| vec![error; partitions.len()])
    }

    /// Commits or aborts a transaction using the client's transaction version, which may differ
    /// from the finalized one.
    pub fn end(&mut self, transactional_id: &Str, end: End, waiter: W, now: Now) -> Vec<Output<W>> {
        if transactional_id.is_empty() {
            return vec![Output::Answer(waiter, Answer::Ended(Err(ErrorCode::INVALID_REQUEST)))];
        }
        let mut out = Vec::new();
        self.end_with(transactional_id, end, None, waiter, now, &mut out);
        out
    }

    pub(super) fn end_with(
        &mut self,
        id: &Str,
        end: End,
        new_producer_id: Option<i64>,
        waiter: W,
        now: Now,
        out: &mut Vec<Output<W>>,
    ) {
        let End { producer, commit, version } = end;
        let ended = self.stable_transaction(id).map_err(Refusal::from).and_then(|transaction| {
            transaction.end(producer, commit, version, new_producer_id, now.wall_ms)
        });
        let response = match ended {
            Ok(Ended::Now(next)) => {
                let next_producer =
                    version.raises_epoch().then(|| next.completed(now.wall_ms).producer);
                self.change(id, next, Some((waiter, Answer::Ended(Ok(next_producer)))), now, out);
                return;
            }
            Err(Refusal::NeedsProducerId) => {
                self.allocate_producer_id(PendingOperation::End(Str::copy(id), end, waiter), out);
                return;
            }
            Ok(Ended::Before(next_producer)) => Ok(next_producer),
            Err(Refusal::Error(error)) => Err(error),
        };
        out.push(Output::Answer(waiter, Answer::Ended(response)));
    }

    pub(super) fn allocate_producer_id(
        &mut self,
        pending: PendingOperation<W>,
        out: &mut Vec<Output<W>>,
    ) {
        let number = self.next_number();
        self.pending.insert(number, pending);
        out.push(Output::NewProducerId(number));
    }

    /// Handles the result of a producer id allocation. The waiting operation is re-evaluated and
    /// may no longer need the id.
    pub fn producer_id(
        &mut self,
        number: u64,
        producer_id: Result<i64, ErrorCode>,
        now: Now,
    ) -> Vec<Output<W>> {
        let mut out = Vec::new();
        let Some(pending) = self.pending.remove(&number) else { return out };
        match (producer_id, pending) {
            (Ok(new), PendingOperation::Initialize(id, request, waiter)) => {
                self.initialize(&id, request, Some(new), waiter, now, &mut out);
            }
            (Ok(new), PendingOperation::End(id, end, waiter)) => {
                self.end_with(&id, end, Some(new), waiter, now, &mut out);
            }
            (Ok(new), PendingOperation::Abort(id)) => {
                self.abort_timed_out(&id, Some(new), now, &mut out);
            }
            (Err(error), pending) => out.extend(pending.fail(error)),
        }
        out
    }

    /// Returns the DescribeTransactions result for one transactional id.
    pub fn describe(&self, transactional_id: &Str) -> described::TransactionState {
        let unknown = |error: ErrorCode| described::TransactionState {
            error_code: error.0,
            transactional_id: transactional_id.clone(),
            ..Default::default()
        };
        if transactional_id.is_empty() {
            return unknown(ErrorCode::INVALID_REQUEST);
        }
        let entry = self.ids.get(transactional_id).and_then(|entry| entry.committed.as_ref());
        let Some(transaction) = entry else {
            return unknown(ErrorCode::TRANSACTIONAL_ID_NOT_FOUND);
        };
        let topic = |(topic, partitions)| described::TopicData { topic, partitions };
        described::TransactionState {
            error_code: ErrorCode::NONE.0,
            transactional_id: transactional_id.clone(),
            transaction_state: transaction.state.name().into(),
            transaction_timeout_ms: transaction.timeout_ms,
            transaction_start_time_ms: transaction.started_ms.unwrap_or(-1),
            producer_id: transaction.producer.id,
            producer_epoch: transaction.producer.epoch,
            topics: by_topic(&transaction.partitions).into_iter().map(topic).collect(),
        }
    }

    /// Returns the sorted ids that match the ListTransactions filters. The caller evaluates the
    /// pattern.
    pub fn list(
        &self,
        filters: &ListTransactionsRequest,
        matches: impl Fn(&str) -> bool,
        now: Now,
    ) -> Vec<listed::TransactionState> {
        let matches_filter =
            |name: &str, names: &[Str]| names.is_empty() || names.iter().any(|n| n == name);
        let ids = self.ids.iter().filter_map(|(id, entry)| Some((id, entry.committed.as_ref()?)));
        let matching = ids.filter(|(id, transaction)| {
            let producers = &filters.producer_id_filters;
            // As in Kafka, an id without a transaction counts as open indefinitely.
            let open_ms = now.wall_ms.saturating_sub(transaction.started_ms.unwrap_or(-1));
            matches_filter(transaction.state.name(), &filters.state_filters)
                && (producers.is_empty() || producers.contains(&transaction.producer.id))
                && (filters.duration_filter < 0 || open_ms > filters.duration_filter)
                && matches(id)
        });
        let mut states: Vec<_> = matching
            .map(|(id, transaction)| listed::TransactionState {
                transactional_id: id.clone(),
                producer_id: transaction.producer.id,
                transaction_state: transaction.state.name().into(),
            })
            .collect();
        states.sort_by(|a, b| a.transactional_id.cmp(&b.transactional_id));
        states
    }
}
