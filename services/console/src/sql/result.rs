//! Runs a query, and shows its first rows as a table and a chart.

use std::time::Instant;

use axum::response::Response;
use serde::Serialize;
use serde_json::json;
use sql_session::Outcome;

use super::chart::Chart;
use super::events::{self, Events};
use super::failure::Failure;
use super::script::Script;
use super::table::{Preview, Table};
use crate::records::blocking;
use crate::{Context, Params, Result};

#[derive(Serialize)]
struct View {
    table: Table,
    chart: Option<Chart>,
    warnings: Vec<String>,
    records_read: u64,
    seconds: f64,
}

pub(super) async fn run(cx: Context, form: Params) -> Result<Response> {
    let script = Script::new(&cx, &form)?;
    Ok(events::respond(cx, |cx, events| render(cx, events, script)))
}

async fn render(cx: Context, events: Events, mut script: Script) -> Result<String, Failure> {
    let started = Instant::now();
    let mut rows = match script.execute().await? {
        Outcome::Rows(rows) => rows,
        Outcome::Done(tag) => return render_command(&cx, tag),
        Outcome::Deallocate(_) => return render_command(&cx, "DEALLOCATE"),
        Outcome::Discard => return render_command(&cx, "DISCARD"),
    };
    events.track(rows.progress());
    let mut preview = Preview::default();
    while !preview.is_truncated
        && let Some(batch) = rows.next().await.map_err(|error| script.failure(&error))?
    {
        preview.extend(batch);
    }
    let seconds = started.elapsed().as_secs_f64();
    let columns = rows.columns().clone();
    let warnings = rows.warnings();
    let records_read = rows.progress().records();
    // Cancels the rest of a truncated result.
    drop(rows);

    blocking(move || {
        let table = Table::new(&columns, &preview, &script.session.zone());
        let table = table.map_err(|error| script.failure(&error))?;
        let chart = Chart::new(&columns, &preview.rows);
        let view = View { table, chart, warnings, records_read, seconds };
        Ok(cx.render_fragment("sql/result.html", &view)?)
    })
    .await
}

fn render_command(cx: &Context, tag: &str) -> Result<String, Failure> {
    Ok(cx.render_fragment("sql/result.html", &json!({ "table": null, "tag": tag }))?)
}
