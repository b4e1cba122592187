//! Checks for open transactions before the feature is disabled. A downgraded broker would treat
//! them as committed, even if they are later aborted.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use protocol::messages::ListTransactionsRequest;
use protocol::{ErrorCode, Str};
use quorum::controller::UpdateFeatures;
use transactions::TRANSACTIONS_TOPIC;
use transactions::transaction::State;

use crate::cluster::Cluster;
use crate::peers::Channel;
use crate::transactions::TransactionCoordinator;

const VERSION: i16 = 1;
/// Shorter than a broker's timeout for controller requests.
const ASK_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum transactional ids listed in the error. The rest are only counted.
const MAX_NAMED: usize = 5;

/// Returns an error if a transaction is open or a coordinator does not respond. Transactions that
/// start later are aborted once their coordinator sees the feature disabled.
pub(super) async fn refusal(
    cluster: &Cluster,
    transactions: &TransactionCoordinator,
    command: &UpdateFeatures,
) -> Option<String> {
    let image = cluster.image();
    let turns_off = command.turns_transactions_off(&image);
    let topic = image.topic(TRANSACTIONS_TOPIC).filter(|_| turns_off)?;
    let is_up = |id: i32| image.broker(id).is_some_and(|leader| !leader.fenced);
    if let Some((index, _)) = topic.iter().find(|(_, partition)| !is_up(partition.leader)) {
        return Some(format!(
            "cannot list open transactions: {TRANSACTIONS_TOPIC}-{index} has no leader"
        ));
    }
    let leaders: BTreeSet<i32> = topic.iter().map(|(_, partition)| partition.leader).collect();
    let answers =
        join_all(leaders.into_iter().map(|leader| open_at(cluster, transactions, leader))).await;
    match answers.into_iter().collect::<Result<Vec<_>, String>>() {
        Ok(open) => described(open.concat()),
        Err(why) => Some(why),
    }
}

/// Lists the open transactions that `node` coordinates.
async fn open_at(
    cluster: &Cluster,
    transactions: &TransactionCoordinator,
    node: i32,
) -> Result<Vec<Str>, String> {
    let states = (0..).map_while(State::from_id).filter(|state| !state.is_idle());
    let request = ListTransactionsRequest {
        state_filters: states.map(|state| state.name().into()).collect(),
        ..Default::default()
    };
    let unknown = |why: String| format!("cannot list open transactions on broker {node}: {why}");
    let listed = if node == cluster.node_id {
        transactions.list(&request, |_| true)
    } else {
        let answer = cluster.peers.call(node, Channel::Control, VERSION, &request, ASK_TIMEOUT);
        let answer = answer.await.map_err(|error| unknown(error.to_string()))?;
        ErrorCode(answer.error_code).ok().map(|()| answer.transaction_states)
    };
    let listed = listed.map_err(|code| unknown(code.message().to_owned()))?;
    Ok(listed.into_iter().map(|of| of.transactional_id).collect())
}

fn described(mut open: Vec<Str>) -> Option<String> {
    open.sort();
    let named = open.iter().take(MAX_NAMED).map(Str::as_str).collect::<Vec<_>>().join(", ");
    let more = match open.len().saturating_sub(MAX_NAMED) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    (!open.is_empty()).then(|| {
        format!(
            "transactions are open, which an earlier version would treat as committed: \
             {named}{more}; stop their producers, and wait until kafka-transactions.sh list \
             shows none as Ongoing, PrepareCommit or PrepareAbort"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_lists_some_transactional_ids_and_counts_the_rest() {
        let ids = |count: i32| -> Vec<Str> {
            (0..count).rev().map(|n| Str::from(n.to_string())).collect()
        };
        assert_eq!(described(ids(0)), None);
        assert!(described(ids(5)).unwrap().contains(": 0, 1, 2, 3, 4; "));
        assert!(described(ids(7)).unwrap().contains(": 0, 1, 2, 3, 4 and 2 more; "));
    }
}
