//! Partition traffic as measured by leaders.

use std::collections::HashMap;

use protocol::Uuid;

use super::survey::Report;
use crate::image::MetadataImage;

/// Traffic is ignored if more than one in this many partitions is unmeasured, because their brokers
/// would look idle.
const TOLERATED_SHARE: usize = 10;
/// Maximum brokers listed in a note.
const MAX_LISTED_BROKERS: usize = 5;

/// A partition's traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Rate {
    /// Bytes per second produced, which every replica receives.
    pub bytes_in: u64,
    /// Bytes per second that consumers read from the leader.
    pub bytes_out: u64,
}

/// The known traffic of all partitions.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Traffic {
    rates: HashMap<(Uuid, i32), Rate>,
    note: Option<String>,
}

impl Traffic {
    /// Collects the rates reported by each partition's leader.
    pub(super) fn of(image: &MetadataImage, reports: &[Report]) -> Self {
        let mut unreported: Vec<String> = Vec::new();
        let mut rates = HashMap::new();
        for broker in image.brokers().filter(|broker| broker.is_active()) {
            let report = reports.iter().find(|report| report.broker == broker.id);
            match report.and_then(|report| report.traffic.as_ref()) {
                Some(measured) => rates.extend(measured.iter().filter_map(|(key, rate)| {
                    let partition = image.topic_by_id(&key.0)?.partition(key.1)?;
                    (partition.leader == broker.id).then_some((*key, *rate))
                })),
                None => unreported.push(broker.id.to_string()),
            }
        }
        if !unreported.is_empty() {
            let named =
                unreported.iter().take(MAX_LISTED_BROKERS).map(String::as_str).collect::<Vec<_>>();
            let more = if unreported.len() > MAX_LISTED_BROKERS { " and others" } else { "" };
            return Self::unavailable(format!(
                "broker {}{more} did not report traffic",
                named.join(", ")
            ));
        }
        let led = image.topics().iter().flat_map(|topic| topic.iter());
        let led = led.filter(|(_, partition)| image.is_active(partition.leader)).count();
        let missing = led.saturating_sub(rates.len());
        if missing > led / TOLERATED_SHARE {
            return Self::unavailable(format!(
                "{missing} of {led} partitions have not been measured for long enough under their leaders"
            ));
        }
        let note = (missing > 0).then(|| {
            format!("{missing} partitions are treated as idle: they are not measured yet")
        });
        Self { rates, note }
    }

    fn unavailable(reason: String) -> Self {
        let note = format!("moves are planned without regard to traffic: {reason}");
        Self { rates: HashMap::new(), note: Some(note) }
    }

    /// Wraps a complete set of rates.
    #[cfg(test)]
    pub(super) fn known(rates: HashMap<(Uuid, i32), Rate>) -> Self {
        Self { rates, note: None }
    }

    /// Returns a partition's traffic, or zero if unknown.
    pub fn rate(&self, topic_id: Uuid, partition: i32) -> Rate {
        self.rates.get(&(topic_id, partition)).copied().unwrap_or_default()
    }

    /// Returns a human-readable note about missing measurements.
    pub fn note(&self) -> Option<&str> {
        self.note.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{cluster, fence};
    use super::*;

    const BROKERS: [(i32, Option<&str>); 2] = [(1, None), (2, None)];
    const RATE: Rate = Rate { bytes_in: 10, bytes_out: 20 };

    /// Builds a report for the partitions in `measured`, regardless of their leader.
    fn report(image: &MetadataImage, broker: i32, measured: Option<&[i32]>) -> Report {
        let id = image.topic("t").unwrap().id;
        let traffic = measured.map(|of| of.iter().map(|index| ((id, *index), RATE)).collect());
        Report { broker, traffic, ..Report::default() }
    }

    #[test]
    fn uses_only_current_leaders_rates() {
        let image = cluster(&BROKERS, 2, 2);
        let id = image.topic("t").unwrap().id;
        let reports = [report(&image, 1, Some(&[0])), report(&image, 2, Some(&[1]))];
        let traffic = Traffic::of(&image, &reports);
        assert_eq!((traffic.rate(id, 0), traffic.rate(id, 1), traffic.note()), (RATE, RATE, None));
        // Broker 1 no longer leads partition 1.
        let reports = [report(&image, 1, Some(&[0, 1])), report(&image, 2, Some(&[]))];
        assert_eq!(Traffic::of(&image, &reports).rate(id, 1), Rate::default());
    }

    #[test]
    fn ignores_traffic_if_a_broker_does_not_report() {
        let image = cluster(&BROKERS, 2, 2);
        let id = image.topic("t").unwrap().id;
        let reported = report(&image, 1, Some(&[0]));
        for reports in [vec![reported.clone()], vec![reported.clone(), report(&image, 2, None)]] {
            let traffic = Traffic::of(&image, &reports);
            assert_eq!(traffic.rate(id, 0), Rate::default());
            assert!(traffic.note().unwrap().contains("broker 2 did not"), "{:?}", traffic.note());
        }
        // An offline broker leads no partitions.
        let traffic = Traffic::of(&fence(&image, 2), &[reported]);
        assert_eq!(traffic.rate(id, 0), RATE);
    }

    #[test]
    fn tolerates_only_few_unmeasured_partitions() {
        let image = cluster(&BROKERS[..1], 20, 1);
        let id = image.topic("t").unwrap().id;
        let of = |measured: i32| {
            let measured: Vec<i32> = (0..measured).collect();
            Traffic::of(&image, &[report(&image, 1, Some(&measured))])
        };
        assert_eq!((of(20).rate(id, 0), of(20).note()), (RATE, None));
        assert_eq!((of(18).rate(id, 0), of(18).rate(id, 19)), (RATE, Rate::default()));
        assert!(of(18).note().unwrap().starts_with("2 partitions"));
        assert_eq!(of(17).rate(id, 0), Rate::default());
        assert!(of(17).note().unwrap().contains("3 of 20"));
    }
}
