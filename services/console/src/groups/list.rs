//! The list of groups.

use std::collections::BTreeMap;

use axum::response::Response;
use client::{Client, ClientError};
use futures_util::future::join_all;
use serde::Serialize;

use super::batch;
use super::history::History;
use super::lag::{self, Lag, PartitionLag};
use super::members::Members;
use super::probe::Prober;
use crate::paging::Pager;
use crate::{Context, Error, Result};

#[derive(Debug, Clone, Serialize)]
pub(crate) struct Group {
    pub(crate) name: String,
    state: String,
    /// The rebalance protocol: `classic`, `consumer` (KIP-848), `streams` or `share`.
    pub(super) protocol: String,
    /// The kind of members, such as `consumer`. Empty if the group only stores offsets.
    pub(crate) protocol_type: String,
    pub(super) coordinator: i32,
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
    let listed = client.admin().list_groups_at(broker).await?;
    let groups = listed.iter().map(|group| Group {
        name: group.group_id.to_string(),
        state: group.group_state.to_string(),
        protocol: if group.group_type.is_empty() { "classic" } else { &group.group_type }
            .to_lowercase(),
        protocol_type: group.protocol_type.to_string(),
        coordinator: broker,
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
    let (page_groups, prober) = (Vec::from_iter(&groups), cx.state::<Prober>());
    let active: Vec<_> = groups.iter().filter(|group| group.state != "Empty").collect();
    let (mut lags, members) = tokio::join!(
        lag::measure_groups(cx.client(), &prober, &page_groups),
        batch::fetch::<Members>(cx.client(), &active)
    );
    for group in page_groups {
        let count = members.get(&group.name).map_or(Some(0), |it| Some(it.as_ref().ok()?.count));
        rows.extend(lags.remove(&group.name).map(|lags| row(&cx, group, count, lags)));
    }
    cx.render("groups/list.html", &View { rows, pager, error })
}

fn row<'a>(
    cx: &Context,
    group: &'a Group,
    members: Option<usize>,
    lags: Result<Vec<PartitionLag>, ClientError>,
) -> Row<'a> {
    let (partitions, error) = match lags {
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
