//! Raises cluster-wide feature levels, such as transactions, once every broker runs the desired
//! image. Until then they stay unchanged to allow a downgrade.

use crds::Reason;

use super::scale_up::without;
use super::{Action, Answers, Concern, Situation, Step, act};
use crate::clients::safety::{FeatureAnswer, Order};

/// Raises levels to what the brokers support, skipping releases without this API. If a broker lacks
/// support, the status reports it and the next reconcile retries.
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
        Ok(registered) if without(&situation.wanted_brokers(), &registered).is_empty() => {}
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
