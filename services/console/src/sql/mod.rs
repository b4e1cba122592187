//! The SQL page: runs a user's queries, exports their results and turns them into manifests.
//!
//! Each request has its own SQL session, so the console stores no query or result. The text of a
//! query is sent in the body of a POST, which keeps it out of the logs of proxies. The response is a
//! stream of `events`, and closing it cancels the query.

mod chart;
mod events;
mod export;
mod failure;
mod manifest;
mod result;
mod schema;
mod script;
mod table;

use axum::Router;
use axum::response::Response;
use axum::routing::{get, post};
use http_server::login::Credentials;
use serde_json::json;
use sql_session::{Engine, Login, Session, quote};

use crate::records::value_mask;
use crate::upstream::Upstream;
use crate::{ConsoleConfig, Context, Error, Result, Section, files};

pub(crate) const SECTION: Section = Section {
    routes,
    files: files![
        "sql/failure.html",
        "sql/manifest.html",
        "sql/page.html",
        "sql/result.html",
        "sql/schema.html",
        "sql/warnings.html",
        "sql/sql.css",
        "sql/chart.js",
        "sql/editor.js",
        "sql/events.js",
        "sql/page.js",
        "sql/schema.js",
    ],
};

fn routes() -> Router {
    Router::new()
        .route("/sql", get(page))
        .route("/sql/schema", get(schema::list))
        .route("/sql/run", post(result::run))
        .route("/sql/export", post(export::download))
        .route("/sql/app", post(manifest::generate))
}

pub(crate) fn is_enabled(config: &ConsoleConfig) -> bool {
    config.sql.is_some()
}

/// Shows the editor, with a query for the parameter `topic`.
async fn page(cx: Context) -> Result<Response> {
    engine(&cx)?;
    let select = |topic| format!("SELECT *\nFROM {}\nLIMIT 100", quote::identifier(topic));
    cx.render("sql/page.html", &json!({ "query": cx.query().get("topic").map_or_default(select) }))
}

fn engine(cx: &Context) -> Result<&Engine> {
    cx.sql().ok_or_else(|| {
        Error::not_found("This console was started without a SQL engine.")
            .with_remedy("Use the console of `vltava up` or `vltava console`.")
    })
}

/// Opens a session that reads with the user's credentials, and masks what the record browser masks.
fn session(cx: &Context) -> Result<Session> {
    let login = Login {
        user: cx.user().unwrap_or("ANONYMOUS").to_owned(),
        client: cx.client().clone(),
        registry: cx.registry().map(Upstream::into_sql_registry).transpose()?,
    };
    let session = engine(cx)?.session(login).with_mask(value_mask(cx.connects()));
    Ok(match cx.credentials() {
        Some(Credentials::Bearer { token }) => session.with_token(token),
        _ => session,
    })
}
