//! The proxy, a broker and a registry in one process.

mod admin;
mod authentication;
mod consumers;
mod formats;
mod groups;
mod limits;
mod links;
mod new_topic;
mod produce;
mod retry;
mod secured;
mod stream;
mod support;
