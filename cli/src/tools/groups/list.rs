//! The `--list` option of the group tools.

use std::collections::BTreeMap;

use client::Admin;
use protocol::messages::list_groups_response::ListedGroup;

use crate::tools::print::Width::{AtLeast, Fixed};
use crate::tools::print::{self, outln};

pub(super) const STATES: [&str; 7] = [
    "Stable",
    "Empty",
    "Dead",
    "PreparingRebalance",
    "CompletingRebalance",
    "Assigning",
    "Reconciling",
];

/// Returns all groups by id. Unlike [`Admin::list_groups`], it includes their types.
pub(super) async fn fetch_all(admin: &Admin) -> anyhow::Result<BTreeMap<String, ListedGroup>> {
    let mut groups = BTreeMap::new();
    for broker in admin.describe_cluster().await?.brokers {
        let listed = admin.list_groups_at(broker.id).await?;
        groups.extend(listed.into_iter().map(|group| (group.group_id.to_string(), group)));
    }
    Ok(groups)
}

/// Returns the consumer groups by id.
pub(super) async fn fetch(admin: &Admin) -> anyhow::Result<BTreeMap<String, ListedGroup>> {
    let mut groups = fetch_all(admin).await?;
    groups.retain(|_, group| matches!(&*group.protocol_type, "" | "consumer"));
    Ok(groups)
}

pub(super) async fn print(
    admin: &Admin,
    types: Option<&[String]>,
    states: Option<&[String]>,
) -> anyhow::Result<()> {
    let groups = fetch(admin).await?;
    if types.is_none() && states.is_none() {
        return groups.keys().try_for_each(|id| outln!("{}", crate::escape::line(id)));
    }
    let matches_filter = |filter: Option<&[String]>, value: &str| {
        let filter = filter.unwrap_or_default();
        filter.is_empty() || filter.iter().any(|allowed| allowed.eq_ignore_ascii_case(value))
    };
    let mut rows = Vec::new();
    for (id, group) in groups {
        let kind =
            if group.group_type.eq_ignore_ascii_case("consumer") { "Consumer" } else { "Classic" };
        if matches_filter(types, kind) && matches_filter(states, &group.group_state) {
            rows.push([id, kind.to_owned(), group.group_state.to_string()]);
        }
    }
    let width = rows.iter().map(|[id, ..]| id.chars().count()).fold(15, usize::max) + 10;
    let columns = [
        ("GROUP", Fixed(width)),
        ("TYPE", Fixed(20).only_if(types.is_some())),
        ("STATE", Fixed(20).only_if(states.is_some())),
    ];
    print::table(columns, &rows, " ")
}

/// Returns the state of each group of a type.
pub(super) async fn states(
    admin: &Admin,
    group_type: &str,
) -> anyhow::Result<BTreeMap<String, String>> {
    let mut groups = fetch_all(admin).await?;
    groups.retain(|_, group| group.group_type.eq_ignore_ascii_case(group_type));
    Ok(groups.into_iter().map(|(id, group)| (id, group.group_state.to_string())).collect())
}

/// Lists the groups of a type. With a filter, which may be empty, also prints their states.
pub(super) async fn print_of_type(
    admin: &Admin,
    group_type: &str,
    filter: Option<&[String]>,
) -> anyhow::Result<()> {
    let mut groups = states(admin, group_type).await?;
    let Some(filter) = filter else {
        return groups.keys().try_for_each(|id| outln!("{}", crate::escape::line(id)));
    };
    groups.retain(|_, state| {
        filter.is_empty() || filter.iter().any(|allowed| allowed.eq_ignore_ascii_case(state))
    });
    let rows: Vec<_> = groups.into_iter().map(|(id, state)| [id, state]).collect();
    print::table([("GROUP", AtLeast(15)), ("STATE", Fixed(0))], &rows, " ")
}
