//! How long a producer went without an acknowledgement from a partition that it wrote to.

use std::collections::BTreeMap;

use crate::history::{Client, Event, Partition, Time, TransactionEnd};

/// Returns each producer's longest gap on any partition, in nanoseconds. Writes pending at the end
/// count until they complete, since producers flush before exiting.
pub(super) fn longest(producers: &[Client]) -> BTreeMap<String, u64> {
    producers.iter().map(|producer| (producer.name.clone(), for_producer(producer))).collect()
}

/// The longest time between two committed transactions of the same copier.
pub(super) fn between_transactions(copiers: &[Client]) -> Option<u64> {
    let committed = |copier: &Client| {
        let is_committed = |event: &Event| {
            matches!(event, Event::Transaction { end: TransactionEnd::Committed, .. })
        };
        let events = copier.events.iter().filter(|(_, event)| is_committed(event));
        events.map(|(time, _)| *time).collect::<Vec<_>>()
    };
    let pauses = copiers.iter().flat_map(|copier| {
        let times = committed(copier);
        times.windows(2).map(|pair| pair[1] - pair[0]).collect::<Vec<_>>()
    });
    pauses.max()
}

fn for_producer(producer: &Client) -> u64 {
    // The time of the last acknowledgement; of the first attempt, as long as there is none.
    let mut since: BTreeMap<Partition, Time> = BTreeMap::new();
    let mut longest = 0;
    let mut open: BTreeMap<Partition, u64> = BTreeMap::new();
    for (time, event) in &producer.events {
        match event {
            Event::Attempt { partition, .. } => {
                since.entry(*partition).or_insert(*time);
                *open.entry(*partition).or_default() += 1;
            }
            Event::Acknowledged { partition, .. } => {
                if let Some(before) = since.insert(*partition, *time) {
                    longest = longest.max(time.saturating_sub(before));
                }
                let open = open.entry(*partition).or_default();
                *open = open.saturating_sub(1);
            }
            Event::Failed { partition, .. } => {
                let open = open.entry(*partition).or_default();
                *open = open.saturating_sub(1);
                if let Some(before) = since.get(partition) {
                    longest = longest.max(time.saturating_sub(*before));
                }
            }
            _ => {}
        }
    }
    longest.max(longest_pending(producer, &since, &open))
}

/// Counts the pending writes of a dead or hung producer up to its last line.
fn longest_pending(
    producer: &Client,
    since: &BTreeMap<Partition, Time>,
    open: &BTreeMap<Partition, u64>,
) -> u64 {
    let end = producer.events.last().map_or(0, |(time, _)| *time);
    let waiting = since.iter().filter(|(partition, _)| open.get(partition).is_some_and(|&n| n > 0));
    waiting.map(|(_, since)| end.saturating_sub(*since)).max().unwrap_or(0)
}
