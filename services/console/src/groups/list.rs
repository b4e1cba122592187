//! The list of groups.

use std::collections::BTreeMap;

use axum::response::Response;
use client::Client;
use futures_util::future::join_all;
use protocol::ErrorCode;
use protocol::messages::ListGroupsRequest;
use serde::Serialize;

use super::CONCURRENT_GROUPS;
use super::history::History;
use super::lag::{Lag, Snapshot};
use crate::paging::Pager;
use crate::{Context, Error, Result};

#[derive(Debug, Serialize)]
pub(crate) struct Group {
    pub(crate) name: String,
    state: String,
    /// The rebalance protocol: `classic`, `consumer` (KIP-848), `streams` or `share`.
    pub(super) protocol: String,
}

/// Returns the groups of the available coordinators by name, and the error of an unavailable one.
pub(crate) async fn all(client: &Client) -> Result<(Vec<Group>, Option<Error>)> {
    let brokers = client.admin().describe_cluster().await?.brokers;
    let (mut groups, mut error) = (BTreeMap::new(), None);
    for listed in join_all(brokers.iter().map(|broker| coordinated_by(client, broker.id))).await {
        match listed {
            Ok(listed) => {
                groups.extend(listed.into_iter().map(|group| (group.name.clone(), group)));
            }
            Err(failure) => error = Some(Error { title: "Some groups may be missing", ..failure }),
        }
    }
    Ok((groups.into_values().collect(), error))
}

pub(super) async fn coordinated_by(client: &Client, broker: i32) -> Result<Vec<Group>> {
    let response = client.admin().request(Some(broker), &ListGroupsRequest::default()).await?;
    ErrorCode(response.error_code).ok()?;
    let groups = response.groups.iter().map(|group| Group {
        name: group.group_id.to_string(),
        state: group.group_state.to_string(),
        protocol: if group.group_type.is_empty() { "classic" } else { &group.group_type }
            .to_lowercase(),
    });
    Ok(groups.collect())
}

#[derive(Serialize)]
struct View<'a> {
    rows: Vec<Row<'a>>,
    pager: Pager,
    error: Option<Error>,
}

#[derive(Serialize)]
struct Row<'a> {
    group: &'a Group,
    members: Option<usize>,
    topics: Vec<String>,
    lag: Lag,
    error: Option<Error>,
}

pub(super) async fn page(cx: Context) -> Result<Response> {
    let ((mut groups, error), listing) = (all(cx.client()).await?, cx.listing());
    groups.retain(|group| listing.matches(&group.name));
    groups.sort_by(|a, b| {
        listing.order(if listing.column() == "state" {
            a.state.cmp(&b.state)
        } else {
            a.name.cmp(&b.name)
        })
    });
    let (pager, mut rows) = (listing.page(&mut groups), Vec::new());
    let names: Vec<_> = groups.iter().map(|group| group.name.as_str()).collect();
    let snapshot = Snapshot::fetch(cx.client(), &names).await;
    for chunk in groups.chunks(CONCURRENT_GROUPS) {
        rows.extend(join_all(chunk.iter().map(|group| row(&cx, &snapshot, group))).await);
    }
    cx.render("groups/list.html", &View { rows, pager, error })
}

async fn row<'a>(cx: &Context, snapshot: &Snapshot, group: &'a Group) -> Row<'a> {
    let members = match &*group.state {
        "Empty" => Some(0),
        _ => cx.admin().describe_group(&group.name).await.ok().map(|found| found.members.len()),
    };
    let (partitions, error) = match snapshot.lag(cx.client(), &group.name).await {
        Ok(partitions) => (partitions, None),
        Err(error) => (Vec::new(), Some(error.into())),
    };
    let lag = Lag::total(&partitions);
    cx.state::<History>().add(&group.name, lag, jiff::Timestamp::now());
    let topics = partitions.chunk_by(|a, b| a.log.id.topic == b.log.id.topic);
    Row {
        group,
        members,
        topics: topics.map(|run| run[0].log.id.topic.to_string()).collect(),
        lag,
        error,
    }
}
