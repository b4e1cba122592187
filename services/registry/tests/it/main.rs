//! Registries and a broker in this process.

mod instances;
mod logins;
mod rest;
mod schemas;
mod store;
mod support;
