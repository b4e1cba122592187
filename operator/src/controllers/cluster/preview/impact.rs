//! Queries the brokers for a change's data impact.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;

use super::change::Change;
use crate::clients::safety::{Answer, Brokers, Question, ReplicasAnswer, SafetyFailure};

/// Maximum number of brokers queried individually about restart impact.
const MAX_RESTARTS_ASKED: usize = 16;

type Known<T> = Result<T, SafetyFailure>;

/// The brokers' responses. `None` means not queried.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Toll {
    /// Replicas on all brokers, of which new brokers get a share.
    pub(super) all: Option<Known<ReplicasAnswer>>,
    /// Replicas on departing brokers.
    pub(super) going: Option<Known<ReplicasAnswer>>,
    /// Topics whose only replica is on a restarting broker.
    pub(super) silent: Option<Known<BTreeSet<String>>>,
}

pub(super) async fn ask(change: &Change, brokers: &impl Brokers) -> Toll {
    let mut toll = Toll::default();
    if !change.adds.is_empty() {
        toll.all = Some(replicas(brokers, &change.there).await);
    }
    if !change.removes.is_empty() {
        toll.going = Some(replicas(brokers, &change.removes).await);
    }
    if !change.restarts.is_empty() {
        toll.silent = Some(silent(brokers, &change.restarts).await);
    }
    toll
}

/// Returns a result in which every query timed out.
pub(super) fn none_reported(within: Duration) -> Toll {
    let failure = SafetyFailure::Unknown(format!("no response within {} s", within.as_secs()));
    Toll {
        all: Some(Err(failure.clone())),
        going: Some(Err(failure.clone())),
        silent: Some(Err(failure)),
    }
}

async fn replicas(brokers: &impl Brokers, ids: &[i32]) -> Known<ReplicasAnswer> {
    match brokers.ask(&Question::Replicas(ids.to_vec())).await? {
        Answer::Replicas(answer) => Ok(answer),
        _ => Err(SafetyFailure::mismatched()),
    }
}

async fn silent(brokers: &impl Brokers, ids: &[i32]) -> Known<BTreeSet<String>> {
    let mut topics = BTreeSet::new();
    // Query concurrently. Each response can take a heartbeat interval, and a concurrent write
    // restarts admission.
    let asked = ids.iter().take(MAX_RESTARTS_ASKED);
    let questions: Vec<_> = asked.map(|id| Question::Restart(vec![*id])).collect();
    for answer in join_all(questions.iter().map(|question| brokers.ask(question))).await {
        let Answer::Restart(answer) = answer? else { return Err(SafetyFailure::mismatched()) };
        topics.extend(answer.unavoidable.into_iter().filter_map(|obstacle| obstacle.topic));
    }
    Ok(topics)
}
