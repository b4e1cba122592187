//! The tabs of a topic, other than its records.

use std::ops::Range;
use std::sync::Arc;

use axum::extract::Path;
use axum::response::Response;
use client::{ClientError, ConfigEntry, Isolation};
use health::cluster::TopicHealth;
use serde::Serialize;

use super::{Heading, metadata};
use crate::brokers::disks::LogDirs;
use crate::brokers::traffic::Traffic;
use crate::groups::lag::{self, Lag};
use crate::groups::probe::Prober;
use crate::groups::{GROUPS_PER_PASS, committed, members};
use crate::monitor::{Observation, with_cluster};
use crate::paging::Pager;
use crate::{Context, Error, Result, groups};

#[derive(Serialize)]
struct PartitionsView<'a> {
    topic: Heading,
    health: TopicHealth,
    records: Option<i64>,
    bytes: Option<i64>,
    rows: Vec<Partition<'a>>,
    pager: Pager,
}

#[derive(Serialize)]
struct Partition<'a> {
    id: i32,
    leader: i32,
    is_followed: bool,
    replicas: &'a [i32],
    isr: &'a [i32],
    offline: &'a [i32],
    adding: &'a [i32],
    offsets: Option<&'a Range<i64>>,
    bytes: Option<i64>,
}

pub(super) async fn partitions(cx: Context, Path(name): Path<String>) -> Result<Response> {
    with_cluster(cx, |cx, cluster| render_partitions(cx, cluster, &name)).await
}

async fn render_partitions(cx: Context, cluster: Arc<Observation>, name: &str) -> Result<Response> {
    let mut topic = metadata::topic(cx.client(), name).await?;
    cluster.refine(cx.client(), std::slice::from_mut(&mut topic)).await;
    let logs = topic.logs();
    let ranges = metadata::ranges(cx.client(), &logs, Isolation::ReadUncommitted).await;
    let dirs = LogDirs::describe_topics(cx.client(), &[&topic]).await;
    let rows = topic.replication().zip(logs).map(|(partition, log)| Partition {
        id: log.id.partition,
        leader: log.leader,
        is_followed: cluster.health.is_followed(&partition),
        replicas: partition.replicas,
        isr: partition.isr,
        offline: partition.offline,
        adding: partition.adding,
        offsets: ranges.get(&log.id),
        bytes: dirs.size(&log.id, log.leader),
    });
    let mut rows: Vec<_> = rows.collect();
    let view = PartitionsView {
        topic: Heading::new(&cx, &topic),
        health: cluster.topic_health(&topic),
        records: rows.iter().map(|row| row.offsets.map(|range| range.end - range.start)).sum(),
        bytes: rows.iter().map(|row| row.bytes).sum(),
        pager: cx.listing().page(&mut rows),
        rows,
    };
    cx.render("topics/partitions.html", &view)
}

#[derive(Serialize)]
struct TrafficView {
    topic: Heading,
    traffic: Traffic,
}

pub(super) async fn traffic(cx: Context, Path(name): Path<String>) -> Result<Response> {
    with_cluster(cx, |cx, cluster| render_traffic(cx, cluster, &name)).await
}

async fn render_traffic(cx: Context, cluster: Arc<Observation>, name: &str) -> Result<Response> {
    let topic = Heading::new(&cx, &metadata::topic(cx.client(), name).await?);
    let traffic = Traffic::of_topic(cx.client(), &cluster, name).await;
    cx.render("topics/traffic.html", &TrafficView { topic, traffic })
}

#[derive(Serialize)]
struct ConfigView {
    topic: Heading,
    rows: Vec<Setting>,
    error: Option<Error>,
}

#[derive(Serialize)]
struct Setting {
    source: &'static str,
    /// The value, if it is a positive quantity below the values that mean "unlimited".
    quantity: Option<i64>,
    name: String,
    value: Option<String>,
}

impl From<ConfigEntry> for Setting {
    fn from(entry: ConfigEntry) -> Self {
        let inherited = if entry.is_default { "Default" } else { "Broker" };
        let number = entry.value.as_ref().and_then(|value| value.parse().ok());
        Self {
            source: if entry.is_of_topic() { "Topic" } else { inherited },
            quantity: number.filter(|number| (1..i64::MAX).contains(number)),
            name: entry.name,
            value: entry.value,
        }
    }
}

pub(super) async fn config(cx: Context, Path(name): Path<String>) -> Result<Response> {
    let topic = Heading::new(&cx, &metadata::topic(cx.client(), &name).await?);
    let listing = cx.listing();
    let described = cx.admin().describe_topic_configs(&[name]).await?.pop();
    let (mut entries, error) = match described.ok_or(ClientError::Incomplete("the topic"))?.1 {
        Ok(entries) => (entries, None),
        Err(error) => (Vec::new(), Some(error.into())),
    };
    entries.retain(|entry| listing.matches(&entry.name));
    entries.sort_by(|a, b| b.is_of_topic().cmp(&a.is_of_topic()).then(a.name.cmp(&b.name)));
    let rows = entries.into_iter().map(Setting::from).collect();
    cx.render("topics/config.html", &ConfigView { topic, rows, error })
}

#[derive(Serialize)]
struct ConsumersView<'a> {
    topic: Heading,
    rows: Vec<(&'a groups::Group, Lag)>,
    pager: Pager,
    error: Option<Error>,
}

pub(super) async fn consumers(cx: Context, Path(name): Path<String>) -> Result<Response> {
    with_cluster(cx, |cx, _| render_consumers(cx, &name)).await
}

async fn render_consumers(cx: Context, name: &str) -> Result<Response> {
    let topic = Heading::new(&cx, &metadata::topic(cx.client(), name).await?);
    // Kafka has no index from a topic to its groups.
    let (all, mut error) = groups::all(cx.client()).await?;
    let mut readers = Vec::new();
    for chunk in all.chunks(GROUPS_PER_PASS) {
        let chunk = Vec::from_iter(chunk);
        let members = members::fetch(cx.client(), &chunk).await;
        let mut found = committed::fetch(cx.client(), &chunk, &members).await;
        for group in chunk {
            if let Some(Err(failure)) = members.get(&group.name) {
                error = Some(failure.clone().into());
            }
            let Some(offsets) = found.remove(&group.name) else { continue };
            let mut offsets =
                offsets.map_err(|failure| error = Some(failure.into())).unwrap_or_default();
            offsets.retain(|id, _| *id.topic == *name);
            if !offsets.is_empty() {
                readers.push((group, offsets));
            }
        }
    }
    let pager = cx.listing().page(&mut readers);
    let committed: Vec<_> = readers.iter().map(|(_, offsets)| offsets).collect();
    let lags = lag::measure(cx.client(), &cx.state::<Prober>(), &committed).await?;
    let rows = readers.iter().map(|(group, _)| *group).zip(lags.iter().map(Lag::total)).collect();
    cx.render("topics/consumers.html", &ConsumersView { topic, rows, pager, error })
}
