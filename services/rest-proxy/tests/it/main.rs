//! The proxy, a broker and a registry in one process.

mod admin;
mod consumers;
mod formats;
mod groups;
mod limits;
mod links;
mod logins;
mod new_topic;
mod patience;
mod produce;
mod secured;
mod stream;
mod support;
