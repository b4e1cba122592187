//! Browsing, searching, exporting and producing records.
//!
//! `reader` fetches records, `search` decodes and tests them, and `scan` collects a page of matches.
//! Every record passes `Decoder::mask` before it is shown or tested.

mod browse;
mod consumer_offsets;
pub(crate) mod cursor;
pub(crate) mod decoder;
mod detail;
mod export;
pub(crate) mod filter;
pub(crate) mod payload;
mod produce;
pub(crate) mod reader;
#[cfg_attr(not(feature = "registry"), path = "no_registry.rs")]
mod registry;
mod resend;
mod scan;
mod search;
mod secrets;
mod selection;
#[cfg(test)]
mod tests;
#[cfg(feature = "sql")]
mod value_mask;

use axum::Router;
use axum::body::Body;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use axum::routing::get;

#[cfg(feature = "sql")]
pub(crate) use value_mask::value_mask;

use crate::{Section, files};

pub(crate) const SECTION: Section = Section {
    routes,
    files: files![
        "records/browse.html",
        "records/detail.html",
        "records/json.css",
        "records/json.js",
        "records/parts.html",
        "records/records.css",
        "records/resend.html",
        "records/scan.js"
    ],
};

fn routes() -> Router {
    Router::new()
        .route("/topics/{name}/records", get(browse::page).post(produce::send))
        .route("/topics/{name}/records/{partition}/{offset}", get(detail::page))
        .route(
            "/topics/{name}/records/{partition}/{offset}/resend",
            get(resend::page).post(resend::send),
        )
        .route("/topics/{name}/export/{format}", get(export::download))
}

/// Runs expensive work off the runtime's threads, which a broker may share.
pub(crate) async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match tokio::task::spawn_blocking(work).await.map_err(|error| error.try_into_panic()) {
        Ok(result) => result,
        Err(Ok(panic)) => std::panic::resume_unwind(panic),
        // The runtime is shutting down, and will drop this task too.
        Err(Err(_)) => std::future::pending().await,
    }
}

/// Returns a download. `name` must not need escaping, which is true of topic names.
fn attachment(name: &str, content_type: &str, body: Body) -> Response {
    let disposition = format!("attachment; filename=\"{name}\"");
    ([(CONTENT_TYPE, content_type), (CONTENT_DISPOSITION, &disposition)], body).into_response()
}
