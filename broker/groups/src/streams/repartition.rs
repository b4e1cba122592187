//! How many partitions repartition topics need.

use std::collections::{BTreeSet, HashMap};

use protocol::Str;
use protocol::messages::streams_group_topology_value::{CopartitionGroup, Subtopology, TopicInfo};

use super::topology::Topology;

/// How many partitions repartition topics get: as many as the topology says, or else as the widest input of the subtopologies that write
/// to them. One that no records can reach is left out.
pub(super) fn partition_counts(
    topology: &Topology,
    existing: impl Fn(&str) -> Option<i32>,
) -> HashMap<&Str, i32> {
    let all = topology.subtopologies();
    let (mut counts, mut readers) = (HashMap::new(), HashMap::<&Str, Vec<&Subtopology>>::new());
    let mut widths: Vec<(i32, &Subtopology)> = Vec::new();
    for of in all {
        for topic in &of.repartition_source_topics {
            readers.entry(&topic.name).or_default().push(of);
            if topic.partitions > 0 {
                counts.insert(&topic.name, topic.partitions);
                widths.push((topic.partitions, of));
            }
        }
        widths.extend(of.source_topics.iter().filter_map(|name| Some((existing(name)?, of))));
    }
    // The widest input goes first, as far downstream as it gets: so the first number that a topic is given is its greatest.
    widths.sort_by_key(|(width, _)| *width);
    let mut visited = BTreeSet::new();
    while let Some((width, of)) = widths.pop() {
        if !visited.insert(&of.subtopology_id) {
            continue;
        }
        for sink in &of.repartition_sink_topics {
            if !counts.contains_key(sink) {
                counts.insert(sink, width);
                widths.extend(readers.get(sink).into_iter().flatten().map(|next| (width, *next)));
            }
        }
    }
    counts
}

/// Gives the repartition topics of a group the same number of partitions as those of its topics that cannot be chosen.
pub(super) fn copartition<'a>(
    of: &'a Subtopology,
    group: &CopartitionGroup,
    existing: &dyn Fn(&str) -> Option<i32>,
    needed: &mut HashMap<&'a Str, i32>,
) -> Result<(), String> {
    let sources = picked(&of.source_topics, &group.source_topics);
    let (fixed, free): (Vec<_>, Vec<_>) =
        picked(&of.repartition_source_topics, &group.repartition_source_topics)
            .partition(|topic| topic.partitions > 0);
    let mut given = sources
        .filter_map(|name| Some((name, existing(name)?)))
        .chain(fixed.iter().map(|topic| (&topic.name, topic.partitions)));
    let first = given.next();
    if let Some((name, count)) = first
        && let Some((other, differs)) = given.find(|(_, other)| *other != count)
    {
        return Err(format!(
            "Topics {name} and {other} must have the same number of partitions, and have {count} and {differs}."
        ));
    }
    let width = |topic: &&TopicInfo| existing(&topic.name).or(needed.get(&topic.name).copied());
    if let Some(count) = first.map(|(_, count)| count).or(free.iter().filter_map(width).max()) {
        needed.extend(free.into_iter().map(|topic| (&topic.name, count)));
    }
    Ok(())
}

fn picked<'a, T>(all: &'a [T], indexes: &[i16]) -> impl Iterator<Item = &'a T> {
    indexes.iter().filter_map(|index| all.get(usize::try_from(*index).ok()?))
}
