//! One reconciler per kind, plus [`file`] for file connectors. Each `plan` is a pure function from
//! desired and actual state to actions and a status.

pub(crate) mod cluster;
pub(crate) mod connect;
pub(crate) mod connector;
pub(crate) mod file;
pub(crate) mod schema_registry;
pub(crate) mod streams_app;
pub(crate) mod topic;
