//! The CSV of `--export` and `--from-file`: `group,topic,partition,offset`, where a file for a
//! single group omits the first column.

use std::collections::BTreeMap;

use anyhow::Context;
use client::TopicPartition;

use crate::offsets::Offsets;
use crate::tools::print::join;
use crate::tools::syntax::parse_offset_line;

/// Kafka's CSV writer quotes longer cells without inspecting them.
const MAX_UNQUOTED_BYTES: usize = 24;

pub(super) type GroupOffsets = BTreeMap<String, Offsets>;

pub(super) fn write(groups: &GroupOffsets, with_group: bool) -> String {
    let lines = groups.iter().flat_map(|(group, offsets)| {
        let prefix = if with_group { quote(group) + "," } else { String::new() };
        offsets.iter().map(move |(id, offset)| {
            format!("{prefix}{},{},{offset}\n", quote(&id.topic), id.partition)
        })
    });
    join(lines, "")
}

pub(super) fn parse(text: &str, single_group: Option<&String>) -> anyhow::Result<GroupOffsets> {
    let mut groups = GroupOffsets::new();
    for (line, number) in text.lines().zip(1_u64..).filter(|(line, _)| !line.trim().is_empty()) {
        let (group, topic, partition, offset) = parse_offset_line(line, single_group)
            .with_context(|| format!("line {number} is not [GROUP,]TOPIC,PARTITION,OFFSET"))?;
        groups.entry(group).or_default().insert(TopicPartition::new(topic, partition), offset);
    }
    Ok(groups)
}

fn quote(cell: &str) -> String {
    if cell.len() > MAX_UNQUOTED_BYTES || cell.contains(|c| c <= ',') {
        format!("\"{}\"", cell.replace('"', "\"\""))
    } else {
        cell.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(crate::tools::seeded())]

        #[test]
        fn exports_round_trip(group in "[aé,\" ]{0,8}", topic in "[a-z.]{1,40}", offset: i64) {
            let offsets = Offsets::from([(TopicPartition::new(topic, 1), offset)]);
            let groups = GroupOffsets::from([(group.clone(), offsets)]);
            prop_assert_eq!(&parse(&write(&groups, true), None).unwrap(), &groups);
            prop_assert_eq!(&parse(&write(&groups, false), Some(&group)).unwrap(), &groups);
        }
    }
}
