//! The tabs of a topic, other than its records.

use std::ops::Range;

use axum::extract::Path;
use axum::response::Response;
use client::{ClientError, ConfigEntry, Isolation};
use serde::Serialize;

use super::{Heading, metadata};
use crate::brokers::disks::LogDirs;
use crate::groups::batch;
use crate::groups::committed::Committed;
use crate::groups::lag::{self, Lag};
use crate::groups::probe::Prober;
use crate::paging::Pager;
use crate::{Context, Error, Result, groups};

/// Maximum number of groups whose offsets in all topics are in memory together.
const GROUPS_PER_PASS: usize = 200;

#[derive(Serialize)]
struct PartitionsView<'a> {
    topic: Heading,
    records: Option<i64>,
    bytes: Option<i64>,
    rows: Vec<Partition<'a>>,
    pager: Pager,
}

#[derive(Serialize)]
struct Partition<'a> {
    id: i32,
    leader: i32,
    replicas: &'a [i32],
    isr: &'a [i32],
    offline: &'a [i32],
    offsets: Option<&'a Range<i64>>,
    bytes: Option<i64>,
}

pub(super) async fn partitions(cx: Context, Path(name): Path<String>) -> Result<Response> {
    let topic = metadata::topic(cx.client(), &name).await?;
    let logs = topic.logs();
    let ranges = metadata::ranges(cx.client(), &logs, Isolation::ReadUncommitted).await;
    let dirs = LogDirs::describe_topics(cx.client(), &[&topic]).await;
    let rows = topic.partitions.iter().zip(logs).map(|(partition, log)| Partition {
        id: log.id.partition,
        leader: log.leader,
        replicas: &partition.replicas,
        isr: &partition.isr,
        offline: &partition.offline,
        offsets: ranges.get(&log.id),
        bytes: dirs.size(&log.id, log.leader),
    });
    let mut rows: Vec<_> = rows.collect();
    let view = PartitionsView {
        topic: Heading::new(&cx, &topic),
        records: rows.iter().map(|row| row.offsets.map(|range| range.end - range.start)).sum(),
        bytes: rows.iter().map(|row| row.bytes).sum(),
        pager: cx.listing().page(&mut rows),
        rows,
    };
    cx.render("topics/partitions.html", &view)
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
    let (topic, listing) =
        (Heading::new(&cx, &metadata::topic(cx.client(), &name).await?), cx.listing());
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
    let topic = Heading::new(&cx, &metadata::topic(cx.client(), &name).await?);
    // Kafka has no index from a topic to its groups.
    let (all, mut error) = groups::all(cx.client()).await?;
    let mut readers = Vec::new();
    for chunk in all.chunks(GROUPS_PER_PASS) {
        let mut found = batch::fetch::<Committed>(cx.client(), &Vec::from_iter(chunk)).await;
        for group in chunk {
            let Some(offsets) = found.remove(&group.name) else { continue };
            let mut offsets =
                offsets.map_err(|failure| error = Some(failure.into())).unwrap_or_default();
            offsets.retain(|id, _| id.topic == name);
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
