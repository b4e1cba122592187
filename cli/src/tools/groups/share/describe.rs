//! `kafka-share-groups --describe`.

use client::{Admin, TopicPartition};
use protocol::messages::share_group_describe_response::DescribedGroup;

use super::Options;
use crate::tools::groups::describe::{assignment, coordinator};
use crate::tools::print::Width::{AtLeast, Fixed};
use crate::tools::print::{self, or_dash, outln};

pub(super) async fn print(admin: &Admin, options: &Options, id: &str) -> anyhow::Result<()> {
    let group = admin.describe_share_group(id).await?;
    if !options.members && options.state.is_none() {
        return print_offsets(admin, id, options.verbose).await;
    }
    if group.members.is_empty() {
        print::notice(&format!("\nShare group '{id}' has no active members."));
    }
    if options.members {
        print_members(&group, options.verbose)
    } else {
        print_state(admin, &group, options.verbose).await
    }
}

async fn print_offsets(admin: &Admin, group: &str, verbose: bool) -> anyhow::Result<()> {
    let offsets = admin.share_group_offsets(group).await?;
    if offsets.is_empty() {
        return outln!("\nShare group '{group}' has no offset information.");
    }
    let rows = offsets.iter().map(|(id, progress)| {
        [
            group.to_owned(),
            id.topic.to_string(),
            id.partition.to_string(),
            or_dash(progress.leader_epoch),
            or_dash(progress.start_offset),
            or_dash(progress.lag),
        ]
    });
    let columns = [
        ("GROUP", AtLeast(15)),
        ("TOPIC", AtLeast(15)),
        ("PARTITION", Fixed(10)),
        ("LEADER-EPOCH", Fixed(13).only_if(verbose)),
        ("START-OFFSET", Fixed(13)),
        ("LAG", Fixed(0)),
    ];
    print::text("\n")?;
    print::table(columns, &Vec::from_iter(rows), " ")
}

fn print_members(group: &DescribedGroup, verbose: bool) -> anyhow::Result<()> {
    if group.members.is_empty() {
        return Ok(());
    }
    let mut rows = Vec::new();
    for member in &group.members {
        let mut assigned = Vec::new();
        for topic in &member.assignment.topic_partitions {
            let id = |index: &i32| TopicPartition::new(topic.topic_name.clone(), *index);
            assigned.extend(topic.partitions.iter().map(id));
        }
        rows.push([
            group.group_id.to_string(),
            member.member_id.to_string(),
            member.client_host.to_string(),
            member.client_id.to_string(),
            assigned.len().to_string(),
            member.member_epoch.to_string(),
            if assigned.is_empty() { String::new() } else { assignment(assigned) },
        ]);
    }
    rows.sort();
    let columns = [
        ("GROUP", AtLeast(15)),
        ("CONSUMER-ID", AtLeast(15)),
        ("HOST", AtLeast(15)),
        ("CLIENT-ID", AtLeast(15)),
        ("#PARTITIONS", Fixed(12)),
        ("MEMBER-EPOCH", Fixed(13).only_if(verbose)),
        ("ASSIGNMENT", Fixed(0)),
    ];
    print::text("\n")?;
    print::table(columns, &rows, " ")
}

async fn print_state(admin: &Admin, group: &DescribedGroup, verbose: bool) -> anyhow::Result<()> {
    let row = [
        group.group_id.to_string(),
        coordinator(admin, &group.group_id).await?,
        group.group_state.to_string(),
        group.group_epoch.to_string(),
        group.assignment_epoch.to_string(),
        group.members.len().to_string(),
    ];
    let columns = [
        ("GROUP", AtLeast(15)),
        ("COORDINATOR (ID)", AtLeast(25)),
        ("STATE", Fixed(15)),
        ("GROUP-EPOCH", Fixed(12).only_if(verbose)),
        ("ASSIGNMENT-EPOCH", Fixed(17).only_if(verbose)),
        ("#MEMBERS", Fixed(0)),
    ];
    print::text("\n")?;
    print::table(columns, &[row], " ")
}
