//! Replaces `sql` in a build without the feature `sql`.

use axum::Router;
use axum::routing::{get, post};

use crate::guard::QUERY_PATHS;
use crate::{ConsoleConfig, Error, Section};

pub(crate) const SECTION: Section = Section { routes, files: &[] };

fn routes() -> Router {
    let pages = Router::new().route("/sql", get(missing)).route("/sql/schema", get(missing));
    QUERY_PATHS.iter().fold(pages, |router, path| router.route(path, post(missing)))
}

pub(crate) fn is_enabled(_: &ConsoleConfig) -> bool {
    false
}

async fn missing() -> Error {
    Error::not_found("This build cannot run SQL queries.")
        .with_remedy("Build Vltava with `--features sql`.")
}
