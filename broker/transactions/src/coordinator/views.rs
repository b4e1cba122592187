//! What a [`Coordinator`] shows of its transactions.

use protocol::messages::list_transactions_response as listed;
use protocol::messages::{ListTransactionsRequest, describe_transactions_response as described};
use protocol::{ErrorCode, Str};

use super::Coordinator;
use crate::Now;
use crate::record::by_topic;
use crate::transaction::State;

/// States that Kafka knows and that no transaction is seen in.
const TRANSIENT_STATES: [&str; 2] = ["Dead", "PrepareEpochFence"];

/// Those of a filter's states that Kafka does not know.
pub fn unknown_states(filters: &[Str]) -> Vec<Str> {
    let is_known = |name: &Str| {
        TRANSIENT_STATES.contains(&name.as_str())
            || (0..).map_while(State::from_id).any(|state| name == state.name())
    };
    filters.iter().filter(|name| !is_known(name)).cloned().collect()
}

impl<W> Coordinator<W> {
    /// The answer to DescribeTransactions for one transactional id.
    pub fn describe(&self, transactional_id: &Str) -> described::TransactionState {
        let unknown = |error: ErrorCode| described::TransactionState {
            error_code: error.0,
            transactional_id: transactional_id.clone(),
            ..Default::default()
        };
        if transactional_id.is_empty() {
            return unknown(ErrorCode::INVALID_REQUEST);
        }
        let held = self.ids.get(transactional_id).and_then(|held| held.committed.as_ref());
        let Some(of) = held else { return unknown(ErrorCode::TRANSACTIONAL_ID_NOT_FOUND) };
        let topic = |(topic, partitions)| described::TopicData { topic, partitions };
        described::TransactionState {
            error_code: ErrorCode::NONE.0,
            transactional_id: transactional_id.clone(),
            transaction_state: of.state.name().into(),
            transaction_timeout_ms: of.timeout_ms,
            transaction_start_time_ms: of.started_ms.unwrap_or(-1),
            producer_id: of.producer.id,
            producer_epoch: of.producer.epoch,
            topics: by_topic(&of.partitions).into_iter().map(topic).collect(),
        }
    }

    /// The transactional ids that pass the filters of ListTransactions, in order. Whether one passes the pattern is for the caller to
    /// say.
    pub fn list(
        &self,
        filters: &ListTransactionsRequest,
        matches: impl Fn(&str) -> bool,
        now: Now,
    ) -> Vec<listed::TransactionState> {
        let is_in = |name: &str, names: &[Str]| names.is_empty() || names.iter().any(|n| n == name);
        let ids = self.ids.iter().filter_map(|(id, held)| Some((id, held.committed.as_ref()?)));
        let passing = ids.filter(|(id, of)| {
            let producers = &filters.producer_id_filters;
            // As in Kafka, an id without a transaction counts as one that is open for ever.
            let open_ms = now.wall_ms.saturating_sub(of.started_ms.unwrap_or(-1));
            is_in(of.state.name(), &filters.state_filters)
                && (producers.is_empty() || producers.contains(&of.producer.id))
                && (filters.duration_filter < 0 || open_ms > filters.duration_filter)
                && matches(id)
        });
        let mut states: Vec<_> = passing
            .map(|(id, of)| listed::TransactionState {
                transactional_id: id.clone(),
                producer_id: of.producer.id,
                transaction_state: of.state.name().into(),
            })
            .collect();
        states.sort_by(|a, b| a.transactional_id.cmp(&b.transactional_id));
        states
    }
}
