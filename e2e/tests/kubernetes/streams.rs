//! The StreamsApp lifecycle from docs/guides/process/kubernetes.md.

mod app;
mod changes;
mod dashboard;
mod reset;
