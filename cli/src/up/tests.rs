//! Tests of planning and validation from manifests.

mod applied_topics;
mod apps;
mod archive;
mod bootstrap;
mod changed_paths;
mod changes;
mod connectors;
mod files;
mod inventory;
mod manual;
mod registry;
mod relocation;
mod removal;
mod settings;
mod topics;
mod validation;
mod voters;

use std::path::PathBuf;
use std::sync::Arc;

use super::actual::{Actual, ActualConnector, ActualTopic};
use super::desired::Desired;
use super::files::Content;
use super::inventory::{Applied, Inventory};
use super::load::{absolute, load};
use super::object::{Kind, ObjectKey};
use super::plan::{Plan, Running, plan};
use super::status::State;

const HEAD: &str = "apiVersion: vltava.dev/v1alpha1\n";

/// Loads `text` as `pipeline.yaml`.
fn desired(text: &str) -> Desired {
    let content: Content = Ok(Arc::from(text));
    Desired::resolve(load(&[(PathBuf::from("pipeline.yaml"), content)].into()))
}

fn planned(text: &str, actual: &Actual) -> Plan {
    plan(&desired(text), actual, &Inventory::default(), &Running::default())
}

/// Returns the errors of all objects and unidentified documents.
fn errors(text: &str, actual: &Actual) -> Vec<String> {
    let desired = desired(text);
    let plan = plan(&desired, actual, &Inventory::default(), &Running::default());
    let stalled = plan.statuses.values().filter_map(|status| match &status.state {
        State::Stalled(error) => Some(error.to_string()),
        _ => None,
    });
    stalled.chain(desired.errors_without_object().map(ToString::to_string)).collect()
}

fn actions(plan: &Plan) -> Vec<String> {
    plan.actions.iter().map(|(_, action)| action.to_string()).collect()
}

fn topic(name: &str, spec: &str) -> String {
    format!(
        "{HEAD}kind: Topic\nmetadata: {{name: {name}}}\nspec:\n  clusterRef: {{name: demo}}\n{spec}---\n"
    )
}

fn actual_topic(partitions: i32) -> ActualTopic {
    ActualTopic { partitions, replicas: 1, ..ActualTopic::default() }
}
