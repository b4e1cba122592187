//! The offsets that a URL selects.

use client::{Client, Isolation, OffsetSpec};
use serde::{Deserialize, Serialize};

use super::cursor::Cursor;
use crate::topics::metadata::{self, Log, Topic};
use crate::{Error, Params, Result};

/// The place where a scan starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Start {
    Newest,
    Oldest,
    Offset,
    Time,
    Live,
}

impl Start {
    pub(super) fn from_query(query: &Params) -> Result<Self> {
        Ok(query.choice("start")?.unwrap_or(Self::Newest))
    }
}

pub(super) struct Selection {
    pub(super) logs: Vec<Log>,
    pub(super) offsets: Cursor,
    /// Selected partitions whose offsets cannot be read.
    pub(super) unavailable: Vec<i32>,
}

impl Selection {
    pub(super) async fn resolve(
        client: &Client,
        topic: &Topic,
        query: &Params,
        isolation: Isolation,
    ) -> Result<Self> {
        let logs = match query.parse("partition")? {
            Some(partition) => vec![log(topic, partition)?],
            None => topic.logs(),
        };
        let mut ranges = metadata::ranges(client, &logs, isolation).await;
        match Start::from_query(query)? {
            Start::Offset => {
                let offset = query
                    .parse::<i64>("offset")?
                    .ok_or_else(|| Error::invalid("Enter an offset."))?;
                ranges
                    .values_mut()
                    .for_each(|range| range.start = offset.clamp(range.start, range.end));
            }
            Start::Time => {
                let offsets = metadata::offsets(
                    client,
                    &logs,
                    OffsetSpec::Timestamp(query.time_ms("time")?),
                    isolation,
                )
                .await;
                ranges.retain(|id, _| offsets.contains_key(id));
                for (id, range) in &mut ranges {
                    range.start =
                        if offsets[id] < 0 { range.end } else { offsets[id].min(range.end) };
                }
            }
            Start::Newest | Start::Oldest | Start::Live => {}
        }
        let unavailable = logs.iter().filter(|log| !ranges.contains_key(&log.id));
        let unavailable = unavailable.map(|log| log.id.partition).collect();
        let offsets = Cursor(ranges.into_iter().map(|(id, range)| (id.partition, range)).collect());
        Ok(Self { logs, offsets, unavailable })
    }
}

pub(super) fn log(topic: &Topic, partition: i32) -> Result<Log> {
    let found = topic.logs().into_iter().find(|log| log.id.partition == partition);
    found.ok_or_else(|| {
        Error::not_found(format!("Topic {} has no partition {partition}.", topic.name))
    })
}
