//! The life of a StreamsApp, as docs/guides/process/kubernetes.md describes it.

mod app;
mod changes;
mod dashboard;
mod reset;
