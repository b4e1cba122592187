//! `kafka-streams-groups --reset-offsets`, `--delete-offsets` and `--delete`.

use std::collections::BTreeSet;

use anyhow::{Context, bail, ensure};
use client::{Admin, TopicPartition};
use protocol::ErrorCode;
use protocol::messages::streams_group_describe_response::DescribedGroup;

use super::{Options, subtopologies};
use crate::offsets::Offsets;
use crate::tools::groups::offsets_file::{self, GroupOffsets};
use crate::tools::groups::{TopicSelection, delete, list, reset};
use crate::tools::print::Width::Fixed;
use crate::tools::print::{self, join, message, outln};
use crate::tools::usage::UsageError;

/// Endings of the names that Kafka Streams gives to internal topics. Foreign-key joins use `-topic`.
const INTERNAL_SUFFIXES: [&str; 3] = ["-changelog", "-repartition", "-topic"];

fn is_input(group: &DescribedGroup, topic: &str) -> bool {
    subtopologies(group).iter().flat_map(|it| &it.source_topics).any(|name| name.as_str() == topic)
}

/// Returns the changelog and repartition topics that the application created. A topology can also
/// use an input or output topic as a changelog, which must not be deleted.
fn internal_topics(group: &DescribedGroup) -> Vec<String> {
    let prefix = format!("{}-", group.group_id);
    let topics: BTreeSet<_> = subtopologies(group)
        .iter()
        .flat_map(|it| it.repartition_source_topics.iter().chain(&it.state_changelog_topics))
        .map(|topic| topic.name.to_string())
        .filter(|name| name.starts_with(&prefix) && !is_input(group, name))
        .filter(|name| INTERNAL_SUFFIXES.iter().any(|suffix| name.ends_with(suffix)))
        .collect();
    topics.into_iter().collect()
}

/// Deletes those of `topics` that exist.
async fn delete_topics(admin: &Admin, topics: &[String]) -> anyhow::Result<()> {
    if topics.is_empty() {
        return Ok(());
    }
    for (topic, result) in admin.delete_topics(topics).await? {
        match result {
            Err(error) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {}
            result => result.with_context(|| format!("cannot delete internal topic '{topic}'"))?,
        }
    }
    Ok(())
}

/// Returns the partitions of input topics for which the group has offsets.
async fn committed_inputs(admin: &Admin, id: &str) -> anyhow::Result<BTreeSet<TopicPartition>> {
    let group = admin.describe_streams_group(id).await?;
    let committed = admin.committed_offsets(id).await?;
    Ok(committed.into_keys().filter(|partition| is_input(&group, &partition.topic)).collect())
}

pub(super) async fn reset_offsets(
    admin: &Admin,
    options: &Options,
    groups: &[String],
) -> anyhow::Result<()> {
    let single_group = if options.group.len() == 1 { options.group.first() } else { None };
    let file = options.target.read_file(single_group)?;
    if file.is_none() && options.input_topic.is_empty() && !options.all_input_topics {
        let problem = "--reset-offsets requires --input-topic or --all-input-topics";
        bail!(UsageError(problem.to_owned()));
    }
    let mut plan = GroupOffsets::new();
    let mut obsolete_topics = Vec::new();
    for id in groups {
        let reset = plan_reset(admin, options, id, file.as_ref()).await?;
        let (offsets, topics) = reset.unwrap_or_default();
        plan.insert(id.clone(), offsets);
        obsolete_topics.extend(topics);
    }
    let mut rows = Vec::new();
    for (group, offsets) in &plan {
        if options.execute && !offsets.is_empty() {
            admin.alter_offsets(group, &Vec::from_iter(offsets.clone())).await?;
        }
        rows.extend(offsets.iter().map(|(id, offset)| {
            [group.clone(), id.topic.to_string(), id.partition.to_string(), offset.to_string()]
        }));
    }
    if options.execute {
        delete_topics(admin, &obsolete_topics).await?;
    }
    if options.export {
        return outln!("{}", offsets_file::write(&plan, single_group.is_none()));
    }
    print::text("\n")?;
    let columns = [
        ("GROUP", Fixed(30)),
        ("TOPIC", Fixed(30)),
        ("PARTITION", Fixed(10)),
        ("NEW-OFFSET", Fixed(15)),
    ];
    if plan.is_empty() { Ok(()) } else { print::table(columns, &rows, " ") }
}

/// Returns a group's new offsets and the topics to delete, or prints why it cannot be reset.
async fn plan_reset(
    admin: &Admin,
    options: &Options,
    id: &str,
    file: Option<&GroupOffsets>,
) -> anyhow::Result<Option<(Offsets, Vec<String>)>> {
    let group = match admin.describe_streams_group(id).await {
        Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => None,
        result => Some(result?),
    };
    let state = group.as_ref().map_or("Dead", |group| group.group_state.as_str());
    if !matches!(state, "Empty" | "Dead") {
        outln!(
            "\nError: Assignments can only be reset if the group '{id}' is inactive, but the \
             current state is {state}."
        )?;
        return Ok(None);
    }
    let from_file = file.and_then(|file| file.get(id));
    let mut partitions = BTreeSet::new();
    if let Some(offsets) = from_file {
        partitions.extend(offsets.keys().cloned());
    } else if file.is_some() {
        outln!("\nError: No reset plan for group {id} found")?;
        return Ok(None);
    } else if options.all_input_topics {
        partitions = committed_inputs(admin, id).await?;
    } else {
        for topic in &options.input_topic {
            partitions.extend(topic.resolve(admin).await?);
        }
        let committed = admin.committed_offsets(id).await?;
        if !partitions.iter().all(|partition| committed.contains_key(partition)) {
            outln!("\nError: One or more topics are not part of the group '{id}'.")?;
            return Ok(None);
        }
    }
    let mut topics = group.as_ref().map_or_default(internal_topics);
    for topic in &options.delete_internal_topic {
        ensure!(topics.contains(topic), "'{topic}' is not an internal topic of group '{id}'");
    }
    topics.retain(|topic| {
        options.delete_all_internal_topics || options.delete_internal_topic.contains(topic)
    });
    let offsets =
        reset::new_offsets(admin, &options.target, id, &partitions, from_file, options.export);
    Ok(Some((offsets.await?, topics)))
}

pub(super) async fn delete_offsets(
    admin: &Admin,
    options: &Options,
    group: &str,
) -> anyhow::Result<()> {
    let mut topics = options.input_topic.clone();
    if options.all_input_topics {
        topics.extend(committed_inputs(admin, group).await?.into_iter().map(|id| TopicSelection {
            name: id.topic.to_string(),
            partitions: Some(vec![id.partition]),
        }));
    }
    delete::offsets(admin, group, &topics).await
}

pub(super) async fn delete_groups(
    admin: &Admin,
    groups: &[String],
    with_topics: bool,
) -> anyhow::Result<()> {
    let states = list::states(admin, "streams").await?;
    let mut deleted = Vec::new();
    let mut failed = Vec::new();
    for id in groups {
        match delete_group(admin, id, states.get(id), with_topics).await {
            Ok(topics) => deleted.push((id, topics)),
            Err(error) => failed.push(format!(
                "* Group '{id}' could not be deleted due to: {}",
                message(error.root_cause())
            )),
        }
    }
    let names = join(deleted.iter().map(|(id, _)| id), "', '");
    if failed.is_empty() {
        outln!("Deletion of requested streams groups ('{names}') was successful.")?;
    } else {
        outln!("\nError: Deletion of some streams groups failed:\n{}", failed.join("\n"))?;
        if !deleted.is_empty() {
            outln!("\nThese streams groups were deleted successfully: '{names}'.")?;
        }
    }
    deleted.retain(|(_, topics)| !topics.is_empty());
    if deleted.is_empty() {
        return Ok(());
    }
    let topics: Vec<_> = deleted.iter().flat_map(|(_, topics)| topics).cloned().collect();
    delete_topics(admin, &topics).await?;
    outln!(
        "Deletion of associated internal topics of the streams groups ('{}') was successful.",
        join(deleted.iter().map(|(id, _)| id), "', '")
    )
}

/// Deletes an empty streams group, and returns its internal topics if they are to be deleted too.
async fn delete_group(
    admin: &Admin,
    id: &str,
    state: Option<&String>,
    with_topics: bool,
) -> anyhow::Result<Vec<String>> {
    let state =
        state.with_context(|| format!("Group '{id}' does not exist or is not a streams group."))?;
    ensure!(state == "Empty", "Streams group '{id}' is not EMPTY.");
    let mut topics = Vec::new();
    if with_topics {
        topics = internal_topics(&admin.describe_streams_group(id).await?);
    }
    admin.delete_group(id).await?;
    Ok(topics)
}

#[cfg(test)]
mod tests {
    use protocol::messages::streams_group_describe_response::{Subtopology, TopicInfo, Topology};

    use super::*;

    #[test]
    fn inputs_and_foreign_topics_are_not_internal() {
        let topic = |name: &'static str| TopicInfo { name: name.into(), ..Default::default() };
        let changelogs = ["app-a-changelog", "app-in-changelog", "other-changelog", "app-output"];
        let subtopology = Subtopology {
            source_topics: vec!["app-in-changelog".into()],
            state_changelog_topics: changelogs.map(topic).into(),
            repartition_source_topics: vec![topic("app-b-repartition")],
            ..Default::default()
        };
        let group = DescribedGroup {
            group_id: "app".into(),
            topology: Some(Topology { epoch: 0, subtopologies: Some(vec![subtopology]) }),
            ..Default::default()
        };
        assert_eq!(internal_topics(&group), ["app-a-changelog", "app-b-repartition"]);
    }
}
