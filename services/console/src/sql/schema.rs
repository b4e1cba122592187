//! Lists the relations that the user may describe, with their columns.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::response::Response;
use parking_lot::Mutex;
use serde::Serialize;
use sql_session::{RelationInfo, RelationKind, quote};
use sql_types::Field;

use super::table::type_name;
use crate::paging::{Listing, Pager};
use crate::{Context, Error, Result};

const MAX_CACHE_AGE: Duration = Duration::from_mins(1);

/// The session's latest list. Loading it takes a registry request for each topic with a schema, so
/// filtering and paging reuse it.
#[derive(Default)]
struct Cache(Mutex<Option<(Instant, Arc<[RelationInfo]>)>>);

#[derive(Serialize)]
struct View<'a> {
    relations: Vec<RelationView<'a>>,
    pager: Pager,
}

#[derive(Serialize)]
struct RelationView<'a> {
    name: &'a str,
    identifier: String,
    kind: &'static str,
    is_expanded: bool,
    columns: Vec<ColumnView<'a>>,
}

#[derive(Serialize)]
struct ColumnView<'a> {
    name: &'a str,
    identifier: String,
    type_name: String,
}

/// How a relation matches the filter, the best match first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Match {
    WholeName,
    Name,
    Column,
}

pub(super) async fn list(cx: Context) -> Result<Response> {
    let all = relations(&cx).await?;
    let listing = cx.listing();
    let filter = cx.query().get("q").unwrap_or_default().trim();
    let find = |relation| Some((match_of(relation, filter, &listing)?, relation));
    let mut found: Vec<_> = all.iter().filter_map(find).collect();
    // By convention, the names of internal topics start with an underscore.
    found.sort_by_key(|&(rank, relation)| (rank, relation.name.starts_with('_'), &relation.name));
    let pager = listing.page(&mut found);
    let view = |(rank, relation)| RelationView::new(relation, rank != Match::Name);
    cx.render("sql/schema.html", &View { relations: found.into_iter().map(view).collect(), pager })
}

async fn relations(cx: &Context) -> Result<Arc<[RelationInfo]>> {
    let cache = cx.state::<Cache>();
    let is_refinement = cx.query().get("q").is_some() || cx.query().get("page").is_some();
    if is_refinement
        && let Some((loaded_at, relations)) = &*cache.0.lock()
        && loaded_at.elapsed() < MAX_CACHE_AGE
    {
        return Ok(Arc::clone(relations));
    }
    let relations = super::session(cx)?.relations().await.map_err(Error::unavailable)?;
    *cache.0.lock() = Some((Instant::now(), Arc::clone(&relations)));
    Ok(relations)
}

fn match_of(relation: &RelationInfo, filter: &str, listing: &Listing) -> Option<Match> {
    // Every topic without a schema has the record columns, such as `_offset`.
    let is_match = |column: &Field| !column.name.starts_with('_') && listing.matches(&column.name);
    if relation.name.eq_ignore_ascii_case(filter) {
        Some(Match::WholeName)
    } else if listing.matches(&relation.name) {
        Some(Match::Name)
    } else {
        relation.columns.iter().any(is_match).then_some(Match::Column)
    }
}

impl<'a> RelationView<'a> {
    fn new(relation: &'a RelationInfo, is_expanded: bool) -> Self {
        let column = |field: &'a Field| ColumnView {
            name: &field.name,
            identifier: quote::identifier(&field.name),
            type_name: type_name(&field.ty),
        };
        Self {
            name: &relation.name,
            identifier: quote::identifier(&relation.name),
            kind: match relation.kind {
                RelationKind::Source => "source",
                RelationKind::Table => "table",
                RelationKind::View => "view",
            },
            is_expanded,
            columns: relation.columns.iter().map(column).collect(),
        }
    }
}
