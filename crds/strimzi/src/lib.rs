//! Translation of Strimzi's custom resources to Vltava's.
//!
//! [`convert`] is the entry point. Each kind has a module: `kafka` (with `listener` and
//! `security`), `node_pool`, `topic`, `user`, `connect` and `connector`.
//!
//! **Must not** perform I/O, or depend on the broker or the worker. A [`Catalog`] tells which
//! configs and classes they support.
//!
//! **Invariants**
//! - No field is dropped silently. The translation takes fields out of `fields::Fields`, which
//!   reports the remainder when it is dropped. Only the status and server-set metadata are ignored.
//! - A converted Cluster accepts unauthenticated clients only if the original gave them full access.
//! - Every resource satisfies its CRD.
//! - Findings contain no secrets. They quote names, but no config or environment values, except
//!   where a [`Catalog`] does.

mod advice;
mod catalog;
mod config;
mod connect;
mod connector;
mod fields;
mod kafka;
mod listener;
mod node_pool;
mod object;
mod output;
mod pod;
mod report;
mod schema;
mod security;
#[cfg(test)]
mod tests;
mod topic;
mod user;

use std::collections::BTreeSet;

use serde_json::Value;

pub use catalog::{Catalog, Scope};
use object::{Kind, Object};
use report::Report;
pub use report::{Finding, Severity};

/// The result of [`convert`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Conversion {
    /// Vltava's resources, in input order. Empty if any finding is an error.
    pub resources: Vec<Value>,
    /// Findings in input order.
    pub findings: Vec<Finding>,
}

impl Conversion {
    /// Returns the highest severity of the findings.
    #[must_use]
    pub fn severity(&self) -> Option<Severity> {
        self.findings.iter().map(|finding| finding.severity).max()
    }
}

/// Translates Kubernetes objects. Objects that refer to each other must be converted together.
#[must_use]
pub fn convert(objects: Vec<Value>, catalog: &dyn Catalog) -> Conversion {
    let report = Report::default();
    let resources = translate(objects, catalog, &report);
    let mut conversion = Conversion { resources, findings: report.into_findings() };
    if conversion.severity() == Some(Severity::Error) {
        conversion.resources.clear();
    }
    conversion
}

fn translate(objects: Vec<Value>, catalog: &dyn Catalog, report: &Report) -> Vec<Value> {
    let mut seen = BTreeSet::new();
    let read = |(index, value)| Object::read(report.object(index), value, &mut seen);
    let mut objects: Vec<_> = objects.into_iter().enumerate().filter_map(read).collect();
    let mut take_kind =
        |kind| objects.extract_if(.., |object| object.kind == kind).collect::<Vec<_>>();
    let (mut pools, users) = (take_kind(Kind::NodePool), take_kind(Kind::User));
    let (mut converted, mut clusters, mut connects) = (Vec::new(), Vec::new(), Vec::new());

    for mut object in take_kind(Kind::Kafka) {
        let cluster_pools = pools.extract_if(.., |pool| pool.belongs_to(&object.id)).collect();
        let (spec, cluster) = kafka::translate(&mut object, cluster_pools, &users, catalog);
        clusters.push(cluster);
        converted.push(object.into_resource(spec));
    }
    for pool in pools {
        pool.skip("its Kafka is not in the input; convert both together");
    }
    for mut object in take_kind(Kind::Connect) {
        let (spec, connect) = connect::translate(&mut object, &clusters, catalog);
        connects.push(connect);
        converted.push(object.into_resource(spec));
    }
    for mut object in users {
        let spec = user::translate(&mut object, &clusters, &connects);
        converted.push(object.into_resource(spec));
    }
    for mut object in take_kind(Kind::Topic) {
        if let Some(reason) = topic::reason_to_skip(&object) {
            object.skip(reason);
        } else {
            let spec = topic::translate(&mut object, &clusters, catalog);
            converted.push(object.into_resource(spec));
        }
    }
    for mut object in take_kind(Kind::Connector) {
        let spec = connector::translate(&mut object, &connects, catalog);
        converted.push(object.into_resource(spec));
    }

    converted.sort_by_key(|(location, _)| location.object());
    let mut validator = schema::Validator::default();
    for (location, resource) in converted.iter().filter(|(location, _)| !location.has_failed()) {
        if let Err(problem) = validator.check(resource) {
            location.error(format!("the converted resource would be invalid: {problem}"));
        }
    }
    converted.into_iter().map(|(_, resource)| resource).collect()
}
