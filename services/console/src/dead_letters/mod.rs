//! Dead letters of connectors, apps, share groups and Spring Kafka listeners.
//!
//! A `survey` groups a bounded range of a topic by cause. A `replay` copies the records of one cause
//! in that range back to their topic, and enters them in the `ledger` in the same transaction.
//! Dead letters are never deleted.

mod convention;
mod dead_letter;
mod ledger;
mod list;
mod original;
mod pages;
mod replay;
mod scan;
mod survey;

use axum::Router;
use axum::routing::get;

pub(crate) use self::dead_letter::{DeadLetter, Origin};
use crate::{Section, files};

pub(crate) const SECTION: Section = Section {
    routes,
    files: files![
        "dead_letters/cause.html",
        "dead_letters/causes.html",
        "dead_letters/list.html",
        "dead_letters/parts.html",
    ],
};

fn routes() -> Router {
    Router::new()
        .route("/dead-letters", get(list::topics))
        .route("/dead-letters/{topic}", get(pages::causes))
        .route("/dead-letters/{topic}/{cause}", get(pages::cause).post(pages::replay))
}
