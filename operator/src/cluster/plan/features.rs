//! Features that all brokers have to support, such as transactions: an upgrade leaves their levels as they were, so that the older image can
//! still be started. Once every broker runs the image that the spec asks for, the levels are raised.

use crds::Reason;

use super::grow::without;
use super::{Action, Answers, Concern, Situation, Step, act};
use crate::safety::{FeatureAnswer, Order};

/// Raises the levels that are lower than the brokers support. Brokers of a release that does not know the question keep theirs, and so does a
/// cluster in which a broker does not support the higher ones: it is tried again with the next pass, and the cluster's status says why.
pub(super) fn raise(situation: &Situation, answers: &Answers) -> Concern {
    let is_rolled_out =
        situation.away().next().is_none() && situation.brokers.iter().all(|b| b.current);
    if situation.keep_features || !is_rolled_out || answers.same_levels().is_some() {
        return None;
    }
    let doing = "checking feature levels";
    let features = match answers.features(doing) {
        Ok(features) => features,
        Err(step @ Step::Ask(_)) => return Some(step),
        Err(_) => return None,
    };
    let lower: Vec<_> = features.iter().filter(|f| f.level < f.highest).map(change).collect();
    if lower.is_empty() {
        return None;
    }
    match answers.registered(doing) {
        Ok(registered) if without(&situation.wanted, &registered).is_empty() => {}
        Err(step @ Step::Ask(_)) => return Some(step),
        _ => return None,
    }
    let text =
        format!("all brokers run the new version, so features are raised: {}", lower.join(", "));
    Some(act(Action::Order(Order::RaiseFeatures), Reason::Rolling, text))
}

fn change(feature: &FeatureAnswer) -> String {
    format!("{} from {} to {}", feature.name, feature.level, feature.highest)
}
