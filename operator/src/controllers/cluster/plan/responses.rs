//! Broker responses, cached for one reconcile.

use std::collections::BTreeMap;

use super::{Action, Step, unknown};
use crate::clients::safety::{
    Answer, Copies, FeatureAnswer, Order, Question, QuorumAnswer, ReplicasAnswer, RestartAnswer,
    SafetyFailure,
};

#[derive(Debug, Default)]
pub(crate) struct Answers {
    by_question: BTreeMap<Question, Result<Answer, SafetyFailure>>,
    /// The error from adding a voter.
    no_vote: Option<SafetyFailure>,
    /// Errors from replication factor changes, by topic.
    no_copies: BTreeMap<String, SafetyFailure>,
    /// The error from raising feature levels.
    same_levels: Option<SafetyFailure>,
}

impl Answers {
    pub(crate) fn learn(&mut self, question: Question, answer: Result<Answer, SafetyFailure>) {
        self.by_question.insert(question, answer);
    }

    /// Records the failure of an optional action. See [`super::spared`].
    pub(crate) fn learn_spared(&mut self, action: &Action, failure: SafetyFailure) {
        match action {
            Action::Order(Order::Resize { topic, .. }) => {
                self.no_copies.insert(topic.clone(), failure);
            }
            Action::Order(Order::RaiseFeatures) => self.same_levels = Some(failure),
            _ => self.no_vote = Some(failure),
        }
    }

    pub(super) fn no_vote(&self) -> Option<&SafetyFailure> {
        self.no_vote.as_ref()
    }

    pub(super) fn no_copies(&self, topic: &str) -> Option<&SafetyFailure> {
        self.no_copies.get(topic)
    }

    /// Describes failed optional steps of an otherwise ready cluster. Omits the brokers' reason for
    /// missing replicas, whose changing numbers would trigger a reconcile loop.
    pub(crate) fn shortcomings(&self) -> Option<String> {
        let too_few = self.no_copies.keys().map(|topic| {
            format!("topic {topic} has fewer replicas than it should; see the operator's log")
        });
        let unknown = self.by_question.iter().filter_map(|asked| match asked {
            (Question::Copies(topic), Err(_)) => {
                Some(format!("the replicas of topic {topic} could not be checked"))
            }
            _ => None,
        });
        let levels = self.same_levels().map(|why| format!("features stay at their levels: {why}"));
        let all: Vec<String> = too_few.chain(unknown).chain(levels).collect();
        (!all.is_empty()).then(|| all.join("; "))
    }

    /// Returns the error that kept feature levels from being raised.
    pub(super) fn same_levels(&self) -> Option<&SafetyFailure> {
        self.same_levels.as_ref()
    }

    /// Returns the response, or the step that requests it. A mismatched response does not count.
    fn get<T>(
        &self,
        doing: &str,
        question: Question,
        read: impl Fn(&Answer) -> Option<T>,
    ) -> Result<T, Step> {
        match self.by_question.get(&question) {
            None => Err(Step::Ask(question)),
            Some(Err(failure)) => Err(Step::Wait(unknown(doing, failure))),
            Some(Ok(answer)) => read(answer).ok_or_else(|| {
                let odd =
                    SafetyFailure::Unknown("the response does not match the request".to_owned());
                Step::Wait(unknown(doing, &odd))
            }),
        }
    }

    pub(super) fn restart(&self, doing: &str, ids: &[i32]) -> Result<RestartAnswer, Step> {
        self.get(doing, Question::Restart(ids.to_vec()), |answer| match answer {
            Answer::Restart(answer) => Some(answer.clone()),
            _ => None,
        })
    }

    /// Returns the quorum state, if the active controller has reported it.
    pub(crate) fn known_quorum(&self) -> Option<&QuorumAnswer> {
        match self.by_question.get(&Question::Quorum) {
            Some(Ok(Answer::Quorum(quorum))) => Some(quorum),
            _ => None,
        }
    }

    /// Returns whether the responding brokers report that there is no active controller.
    pub(super) fn are_leaderless(&self, question: &Question) -> bool {
        matches!(self.by_question.get(question), Some(Err(SafetyFailure::Leaderless(_))))
    }

    pub(super) fn replicas(&self, doing: &str, ids: &[i32]) -> Result<ReplicasAnswer, Step> {
        self.get(doing, Question::Replicas(ids.to_vec()), |answer| match answer {
            Answer::Replicas(answer) => Some(answer.clone()),
            _ => None,
        })
    }

    pub(super) fn quorum(&self, doing: &str) -> Result<QuorumAnswer, Step> {
        self.get(doing, Question::Quorum, |answer| match answer {
            Answer::Quorum(answer) => Some(answer.clone()),
            _ => None,
        })
    }

    /// Returns a topic's replication, or `None` if it does not exist.
    pub(super) fn copies(&self, doing: &str, topic: &str) -> Result<Option<Copies>, Step> {
        self.get(doing, Question::Copies(topic.to_owned()), |answer| match answer {
            Answer::Copies(copies) => Some(*copies),
            _ => None,
        })
    }

    /// Returns the finalized feature levels.
    pub(super) fn features(&self, doing: &str) -> Result<Vec<FeatureAnswer>, Step> {
        self.get(doing, Question::Features, |answer| match answer {
            Answer::Features(answer) => Some(answer.features.clone()),
            _ => None,
        })
    }

    pub(super) fn registered(&self, doing: &str) -> Result<Vec<i32>, Step> {
        self.get(doing, Question::Registered, |answer| match answer {
            Answer::Registered(ids) => Some(ids.clone()),
            _ => None,
        })
    }

    pub(super) fn recovers(&self, doing: &str, id: i32) -> Result<bool, Step> {
        self.get(doing, Question::Recovery(id), |answer| match answer {
            Answer::Recovery(recovers) => Some(*recovers),
            _ => None,
        })
    }
}
