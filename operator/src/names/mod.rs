//! Names and labels of the objects that each kind creates.

pub(crate) mod canary;
pub(crate) mod cluster;
pub(crate) mod connect;
pub(crate) mod console;
pub(crate) mod rest_proxy;
pub(crate) mod schema_registry;
pub(crate) mod sql_endpoint;
pub(crate) mod streams_app;
