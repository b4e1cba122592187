//! The list of records. Each request runs one step of a scan, and `scan.js` requests the next.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::Path;
use axum::response::Response;
use client::{Isolation, OffsetSpec};
use serde::Serialize;

use super::cursor::Cursor;
use super::scan::{Direction, Row, Step};
use super::search::{Search, UntestedRecord};
use super::selection::{Selection, Start};
use crate::monitor::with_cluster;
use crate::topics::Heading;
use crate::topics::metadata::{self, Topic};
use crate::{Context, Error, Result};

const PAGE_SIZE: usize = 50;
/// Without criteria, a step normally visits every partition and fills the page much sooner.
const BROWSE_STEP: Duration = Duration::from_secs(5);
const SEARCH_STEP: Duration = Duration::from_secs(1);
/// A search of more offsets shows the page, with its Stop button, before the first step.
const MAX_IMMEDIATE_OFFSETS: i64 = 2000;

#[derive(Serialize)]
struct View {
    topic: Heading,
    start: Start,
    has_registry: bool,
    is_standby: bool,
    scan: Option<Progress>,
    error: Option<Error>,
}

/// The result of a step. The counts include earlier steps, which pass them on in the URL.
#[derive(Serialize)]
struct Progress {
    rows: Vec<Row>,
    cursor: String,
    /// Whether the page should request another step.
    continues: bool,
    has_criteria: bool,
    found: usize,
    total: i64,
    /// Offsets that are not scanned yet, or that a live tail has skipped.
    remaining: i64,
    problem: Option<UntestedRecord>,
    unavailable: Vec<i32>,
    has_open_transaction: bool,
}

pub(super) async fn page(cx: Context, Path(name): Path<String>) -> Result<Response> {
    let topic = metadata::topic(cx.client(), &name).await?;
    let start = Start::from_query(cx.query())?;
    let (scan, error) = match step(&cx, &topic, start).await {
        Ok(progress) => (Some(progress), None),
        Err(error) => (None, Some(error)),
    };
    let is_standby = is_followed(&cx, &topic).await;
    let topic = Heading::new(&cx, &topic);
    let has_registry = cx.registry().is_some();
    cx.render("records/browse.html", &View { topic, start, has_registry, is_standby, scan, error })
}

/// Returns whether the topic is a standby's copy. Probes the brokers only if it looks like one.
async fn is_followed(cx: &Context, topic: &Topic) -> bool {
    if topic.partitions.iter().any(|it| it.leader >= 0 || !it.isr.is_empty()) {
        return false;
    }
    let is_standby = with_cluster(cx.clone(), async |_, cluster| Ok(cluster.health.is_standby()));
    is_standby.await.unwrap_or(false)
}

async fn step(cx: &Context, topic: &Topic, start: Start) -> Result<Progress> {
    let client = cx.client();
    let query = cx.query();
    let is_live = start == Start::Live;
    let search = Search::new(cx, &topic.name).await?;
    // Ends that are read first exceed the stable offsets only because of a transaction.
    let ends =
        metadata::offsets(client, &topic.logs(), OffsetSpec::Latest, Isolation::ReadUncommitted)
            .await;
    let Selection { logs, offsets, unavailable } =
        Selection::resolve(client, topic, query, search.isolation).await?;
    let has_open_transaction = ends
        .iter()
        .any(|(id, end)| offsets.0.get(&id.partition).is_some_and(|range| range.end < *end));
    let total = query.count("total")?.unwrap_or(offsets.remaining());
    let found = query.parse("found")?.filter(|found| *found < PAGE_SIZE && !is_live).unwrap_or(0);
    let invalid = || Error::invalid("The cursor in the address is invalid.");
    let previous =
        query.get("cursor").map(|text| Cursor::parse(text).ok_or_else(invalid)).transpose()?;
    let is_deferred = search.has_criteria() && previous.is_none() && total > MAX_IMMEDIATE_OFFSETS;
    let duration = if search.has_criteria() { SEARCH_STEP } else { BROWSE_STEP };
    let direction =
        if is_live || start == Start::Newest { Direction::Backward } else { Direction::Forward };
    let step = Step { search: Arc::clone(&search), direction, limit: PAGE_SIZE - found, duration };

    let mut cursor = previous.unwrap_or_else(|| offsets.clone());
    let (rows, remaining) = if is_live {
        let mut added = cursor.advance(&offsets);
        let rows = step.run(&logs, &mut added).await?;
        (rows, added.remaining().saturating_add(query.count("skipped")?.unwrap_or(0)))
    } else if is_deferred {
        (Vec::new(), total)
    } else {
        (step.run(&logs, &mut cursor).await?, cursor.remaining())
    };
    Ok(Progress {
        cursor: cursor.encode(),
        continues: is_live || (remaining > 0 && rows.len() < step.limit),
        has_criteria: search.has_criteria(),
        found: found + rows.len(),
        rows,
        total,
        remaining,
        problem: search.problem.get().cloned(),
        unavailable,
        has_open_transaction,
    })
}
