//! Subjects and versions in a Confluent-compatible schema registry.

mod api;
mod changes;
mod diff;

use axum::Router;
use axum::extract::Path;
use axum::response::Response;
use axum::routing::{get, post};
use futures_util::future::join_all;
use serde::Serialize;

use crate::paging::Pager;
use crate::upstream::Upstream;
use crate::{Context, Error, Result, Section, files};
use api::Version;

pub(crate) const SECTION: Section = Section {
    routes,
    files: files![
        "schemas/list.html",
        "schemas/parts.html",
        "schemas/schemas.css",
        "schemas/subject.html"
    ],
};

/// Subjects that one page requests concurrently.
const CONCURRENT_SUBJECTS: usize = 10;

fn routes() -> Router {
    Router::new()
        .route("/schemas", get(list).post(changes::register))
        .route("/schemas/{subject}", get(subject))
        .route("/schema-compatibility", post(changes::set_compatibility))
}

fn registry(cx: &Context) -> Result<Upstream> {
    cx.registry().ok_or_else(|| Error::not_found("There is no schema registry."))
}

async fn list(cx: Context) -> Result<Response> {
    #[derive(Default, Serialize)]
    struct View<'a> {
        rows: Vec<(&'a str, Option<Version>)>,
        /// `None` without a registry.
        pager: Option<Pager>,
        compatibility: Option<String>,
    }
    let Some(registry) = cx.registry() else {
        return cx.render("schemas/list.html", &View::default());
    };
    let listing = cx.listing();
    let mut subjects: Vec<String> = registry.get(&["subjects"], &[]).await?;
    subjects.retain(|subject| listing.matches(subject));
    subjects.sort_by(|a, b| listing.order(a.cmp(b)));
    let pager = Some(listing.page(&mut subjects));
    let mut rows = Vec::new();
    for chunk in subjects.chunks(CONCURRENT_SUBJECTS) {
        let latest = join_all(chunk.iter().map(|it| api::version(&registry, it, "latest"))).await;
        // The subject's own page explains a failure.
        rows.extend(chunk.iter().map(String::as_str).zip(latest.into_iter().map(Result::ok)));
    }
    let compatibility = api::compatibility(&registry, None).await;
    cx.render("schemas/list.html", &View { rows, pager, compatibility })
}

async fn subject(cx: Context, Path(subject): Path<String>) -> Result<Response> {
    #[derive(Serialize)]
    struct View {
        subject: String,
        versions: Vec<u32>,
        compatibility: Option<String>,
        current: Version,
        text: String,
        /// The version that `current` is compared with.
        base: Option<Version>,
        hunks: Vec<Vec<diff::Line>>,
    }
    let registry = registry(&cx)?;
    let (versions, current, compatibility) = tokio::join!(
        api::versions(&registry, &subject),
        api::version(&registry, &subject, cx.query().get("version").unwrap_or("latest")),
        api::compatibility(&registry, Some(&subject)),
    );
    let versions = versions?;
    let current = current?;
    let previous = versions.iter().copied().filter(|number| *number < current.version).max();
    let base = match cx.query().parse("base")?.or(previous) {
        Some(number) => Some(api::version(&registry, &subject, &number.to_string()).await?),
        None => None,
    };
    let text = current.text();
    let hunks = base.as_ref().map_or_default(|base| diff::hunks(&base.text(), &text));
    let view = View { subject, versions, compatibility, current, text, base, hunks };
    cx.render("schemas/subject.html", &view)
}
