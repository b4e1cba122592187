//! A worker against a real broker, over real sockets and real files.

#![recursion_limit = "256"]

mod authentication;
mod conformance;
mod crash;
mod data_problems;
mod dead_letters;
mod errors;
mod fetching;
mod group;
mod internal_topics;
mod live;
mod offsets;
mod patches;
mod pipeline;
mod providers;
mod released;
mod remote_sink;
mod reserved;
mod rest;
mod rest_limits;
mod secured;
mod shop;
mod standalone;
mod support;
mod tasks;
mod topics;
mod transactions;
mod transforms;
