//! `kafka-share-groups --reset-offsets`, `--delete-offsets` and `--delete`.

use std::collections::BTreeSet;

use client::{Admin, ClientError};

use super::Options;
use crate::tools::groups::{delete, list, reset};
use crate::tools::print::Width::{AtLeast, Fixed};
use crate::tools::print::{self, message, outln};

pub(super) async fn reset_offsets(
    admin: &Admin,
    options: &Options,
    id: &str,
) -> anyhow::Result<()> {
    let mut partitions = BTreeSet::new();
    if options.all_topics {
        partitions.extend(admin.share_group_offsets(id).await?.into_keys());
    }
    for topic in &options.topic {
        partitions.extend(topic.resolve(admin).await?);
    }
    let offsets = reset::new_offsets(admin, &options.target, id, &partitions, None, false).await?;
    if options.execute && !offsets.is_empty() {
        admin.alter_share_group_offsets(id, &Vec::from_iter(offsets.clone())).await?;
    }
    reset::print_plan(&[(id.to_owned(), offsets)].into())
}

pub(super) async fn delete_offsets(
    admin: &Admin,
    options: &Options,
    id: &str,
) -> anyhow::Result<()> {
    let topics: Vec<_> = options.topic.iter().map(|topic| topic.name.clone()).collect();
    let results = match admin.delete_share_group_offsets(id, &topics).await {
        Err(ClientError::Api(error)) => {
            outln!("\nError: {}", message(&error))?;
            topics.into_iter().map(|topic| (topic, Err(error.clone()))).collect()
        }
        results => results?,
    };
    let rows = results.into_iter().map(|(topic, result)| match result {
        Ok(()) => [topic, "Successful".to_owned()],
        Err(error) => [topic, format!("Error: {}", message(&error))],
    });
    print::text("\n")?;
    print::table([("TOPIC", AtLeast(15)), ("STATUS", Fixed(0))], &Vec::from_iter(rows), " ")
}

pub(super) async fn delete_groups(admin: &Admin, groups: &[String]) -> anyhow::Result<()> {
    // DeleteGroups would also delete a group of another type.
    let states = list::states(admin, "share").await?;
    let mut results = Vec::new();
    for id in groups {
        let result = match states.get(id).map(String::as_str) {
            Some("Empty") => admin.delete_group(id).await.map_err(|error| message(&error)),
            Some(_) => Err(format!("Share group '{id}' is not EMPTY.")),
            None => Err(format!("Group '{id}' is not a share group.")),
        };
        results.push((id, result));
    }
    delete::report("share", results)
}
