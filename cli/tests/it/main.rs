//! End-to-end tests of the binary, using free ports, temporary directories and no fixed sleeps.

mod app;
mod archive_keys;
mod audit;
mod backup;
mod bad_input;
mod brokers;
mod canary;
mod console;
mod containers;
#[cfg(feature = "kubernetes")]
mod convert;
mod data_problems;
mod edits;
mod event_time;
mod examples;
#[cfg(feature = "javascript")]
mod functions;
mod kafka_tools;
#[cfg(feature = "kubernetes")]
mod kubectl;
mod loggers;
#[cfg(feature = "mirror")]
mod migrate;
mod plan;
mod process;
mod recovery;
mod registry;
mod repair;
mod reset;
mod restarts;
mod settings;
mod sql;
mod sql_endpoint;
#[cfg(feature = "sql")]
mod sql_queries;
mod standby;
mod tools;
