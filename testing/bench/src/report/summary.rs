//! The ratios of a subject across workloads, and their geometric mean.

use std::collections::BTreeMap;

use super::Measurement;
use super::metric::{Metric, warm_up_mark};
use super::table::number;
use crate::harness::Role;

struct Ratio<'a> {
    title: &'a str,
    median: f64,
    mark: &'static str,
}

/// Returns a table for each averaged subject and each peer that share several workloads.
pub(crate) fn summary(measurements: &[&Measurement]) -> String {
    let mut pairs: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for Measurement { workload, series, .. } in measurements {
        for subject in series.iter().filter(|series| series.is_averaged) {
            for peer in series.iter().filter(|series| series.role == Role::Peer) {
                let Some(spread) = Metric::Efficiency.ratio(subject, peer) else { continue };
                let mark = warm_up_mark(&[subject, peer]);
                let ratio = Ratio { title: &workload.title, median: spread.median, mark };
                pairs.entry((&subject.name, &peer.name)).or_default().push(ratio);
            }
        }
    }
    let mut text = String::new();
    for ((subject, peer), ratios) in pairs.iter().filter(|(_, ratios)| ratios.len() > 1) {
        text += &format!("| Workload | {subject} vs {peer}, per CPU second |\n|---|--:|\n");
        for Ratio { title, median, mark } in ratios {
            text += &format!("| {title}{mark} | {}× |\n", number(*median));
        }
        let logarithms: f64 = ratios.iter().map(|ratio| ratio.median.ln()).sum();
        let mean = (logarithms / ratios.len() as f64).exp();
        text += &format!("| Geometric mean | **{}×** |\n\n", number(mean));
    }
    text
}
