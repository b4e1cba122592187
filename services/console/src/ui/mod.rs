//! The layout, components, styles and scripts that all sections share.
//!
//! A page extends `ui/layout.html` and uses the macros of `ui/components.html`.

pub(crate) mod files;
pub(crate) mod format;
mod links;
mod record_url;
mod segment;
mod templates;

use axum::Router;
use axum::routing::get;

pub(crate) use record_url::record_url;
pub(crate) use segment::{Name, segment};
pub(crate) use templates::Templates;

use crate::Section;

pub(crate) const SECTION: Section = Section {
    routes,
    files: crate::files![
        "ui/change.html",
        "ui/components.html",
        "ui/error.html",
        "ui/error_page.html",
        "ui/layout.html",
        "ui/base.css",
        "ui/components.css",
        "ui/graph.css",
        "ui/layout.css",
        "ui/chart.js",
        "ui/console.js",
        "ui/graph.js",
        "ui/live.js",
        "ui/theme.js",
        "ui/logo.svg",
        "../vendor/dagre/dagre.min.js",
        "../vendor/htmx/htmx.min.js",
        "../vendor/idiomorph/idiomorph.min.js",
        "../vendor/lucide/icons.svg",
        "../vendor/uplot/uPlot.iife.min.js",
        "../vendor/uplot/uPlot.min.css",
    ],
};

fn routes() -> Router {
    Router::new().route("/assets/{version}/{*name}", get(files::serve))
}
