//! Sessions against a real broker.

mod app_sql;
mod catalog;
mod limits;
mod subscriptions;
mod support;
