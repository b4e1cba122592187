//! Registries and a broker in this process.

mod instances;
mod rest;
mod schemas;
mod store;
mod support;
