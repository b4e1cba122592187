//! Derives the [`Provenance`] of each store and output from a spec.
//!
//! Only exemptions are listed, so a new operation or field counts until it is added here. The
//! hashes are persisted: a release that changes one rebuilds apps that were not edited.

use super::definition::{hash, without_spacing};
use crate::compiler::{Compiler, Flow, parse_duration};
use crate::topology::{AppProvenance, Provenance};
use app_spec::{Operation, Sink, Step};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Fields of inputs and steps that do not affect final results.
const IGNORED_FIELDS: [&str; 15] = [
    "repartition",
    "query",
    "initialLoad",
    "materialized",
    "retention",
    "untilTimeLimit",
    "maxRecords",
    "maxBytes",
    "whenFull",
    "credentialsSecret",
    "cache",
    "timeout",
    "retries",
    "concurrency",
    "name",
];
/// Nested fields of a lookup that hold credentials, with their parents.
const CREDENTIAL_FIELDS: [(&str, &str); 3] =
    [("http", "headers"), ("http", "credentialsHeader"), ("sql", "url")];
const DURATION_FIELDS: [&str; 11] = [
    "tumbling",
    "sliding",
    "session",
    "size",
    "advance",
    "offset",
    "grace",
    "within",
    "before",
    "after",
    "versioned",
];

/// Collects an app's provenance while its pipelines are compiled.
#[derive(Debug)]
pub(in crate::app) struct ProvenanceTracker {
    /// By the name of a source, table, pipeline or branch.
    flows: BTreeMap<String, Provenance>,
    app: AppProvenance,
}

impl ProvenanceTracker {
    /// The compiler's graph has the app's sources and tables, and no steps yet.
    pub(in crate::app) fn new(compiler: &Compiler<'_>) -> ProvenanceTracker {
        let spec = compiler.spec;
        let processing = spec.processing.as_ref();
        let app = AppProvenance {
            streams: spec.sources.iter().map(|source| source.topic.to_string()).collect(),
            backfills: processing.and_then(|settings| settings.backfill).unwrap_or(true),
            state_version: processing.and_then(|settings| settings.state_version).unwrap_or(0),
            ..AppProvenance::default()
        };
        let mut tracker = ProvenanceTracker { flows: BTreeMap::new(), app };
        for source in &spec.sources {
            tracker.add_input(compiler, &source.name, &source.topic, json!(source));
        }
        for table in &spec.tables {
            tracker.add_input(compiler, &table.name, &table.topic, json!(table));
        }
        for store in compiler.graph.added_stores() {
            let table = tracker.flow(&store.name);
            tracker.app.stores.insert(store.name.to_string(), table);
        }
        tracker
    }

    fn add_input(&mut self, compiler: &Compiler<'_>, name: &str, topic: &str, fields: Value) {
        let mut input = Provenance::default();
        // A global table has no flow.
        if let Some(Some(flow)) = compiler.flows.get(name) {
            input.inputs.insert(topic.to_owned());
            input.repartitions = compiler.graph.repartitions_above(flow.node);
            input.is_table = flow.is_table();
            input.is_deferred = !input.repartitions.is_empty();
            input.history.extend((!input.is_table).then(|| topic.to_owned()));
        }
        input.hash = hash(json!([input.is_table, hash_fields(compiler, fields)]));
        self.flows.insert(name.to_owned(), input);
    }

    pub(in crate::app) fn flow(&self, name: &str) -> Provenance {
        self.flows.get(name).cloned().unwrap_or_default()
    }

    /// Records the stores and branches that `step` has just added. Returns its result's provenance.
    pub(in crate::app) fn add_step(
        &mut self,
        compiler: &Compiler<'_>,
        step: &Step,
        mut result: Provenance,
        output: &Flow,
    ) -> Provenance {
        let graph = &compiler.graph;
        let added = &graph.added_stores()[self.app.stores.len()..];
        let mut fields = json!(step.operation);
        let others = fields.get_mut("with").map_or_default(|with| self.resolve(with));
        let buffers = !added.is_empty() && !matches!(step.operation, Operation::Deduplicate(_));
        let joins_tables = output.is_table() && !others.is_empty();
        result.is_table = output.is_table();
        result.repartitions = graph.repartitions_above(output.node);
        result.is_deferred |= buffers || joins_tables || !result.repartitions.is_empty();
        track_history(&step.operation, &mut result);
        for other in others {
            result.history.extend(other.history.into_iter().chain(other.mirrored));
            result.inputs.extend(other.inputs);
            result.is_deferred |= other.is_deferred;
        }
        match &step.operation {
            Operation::Peek(_) | Operation::Print(_) | Operation::Repartition(_) => {}
            // A branch depends only on the conditions up to its own.
            Operation::Split(split) => {
                for branch in &split.branches {
                    let condition = hash_fields(compiler, json!(branch));
                    let matched = hash(json!([result.hash, true, condition]));
                    let flow = Provenance { hash: matched, ..result.clone() };
                    self.flows.insert(branch.name.to_string(), flow);
                    result.hash = hash(json!([result.hash, false, condition]));
                }
            }
            operation => {
                let fields = hash_fields(compiler, fields);
                result.hash = hash(json!([result.hash, operation.name(), fields]));
            }
        }
        for store in added {
            let is_table = result.is_table || graph.is_table_store(&store.name);
            let history = if is_table { result.history.clone() } else { BTreeSet::new() };
            let provenance =
                Provenance { is_table, history, mirrored: BTreeSet::new(), ..result.clone() };
            self.app.stores.insert(store.name.to_string(), provenance);
        }
        result
    }

    /// Replaces the names of other flows with their hashes, and returns those flows.
    fn resolve(&self, with: &mut Value) -> Vec<Provenance> {
        match with {
            Value::Array(all) => all.iter_mut().flat_map(|one| self.resolve(one)).collect(),
            Value::Object(member) => {
                member.get_mut("from").map_or_default(|from| self.resolve(from))
            }
            name => {
                let flow = self.flow(name.as_str().unwrap_or_default());
                *name = flow.hash.into();
                vec![flow]
            }
        }
    }

    pub(in crate::app) fn add_pipeline(&mut self, name: &str, result: Provenance) {
        self.flows.insert(name.to_owned(), result);
    }

    pub(in crate::app) fn add_sink(
        &mut self,
        compiler: &Compiler<'_>,
        pipeline: &str,
        sink: &Sink,
    ) {
        let result = self.flow(pipeline);
        let written = hash(json!([result.hash, hash_fields(compiler, json!(sink))]));
        for (_, topic) in sink.topics() {
            let output = self.app.outputs.entry(topic.to_owned()).or_default();
            // The order of the pipelines that write one topic is irrelevant.
            output.hash = output.hash.wrapping_add(written);
            output.inputs.extend(result.inputs.iter().cloned());
            output.repartitions.extend(result.repartitions.iter().cloned());
            if result.is_table {
                output.history.extend(result.history.iter().cloned());
            }
            output.is_table |= result.is_table;
            output.is_deferred |= result.is_deferred;
        }
    }

    pub(in crate::app) fn finish(mut self) -> AppProvenance {
        for result in self.app.stores.values().chain(self.app.outputs.values()) {
            self.app.streams.extend(result.history.iter().cloned());
        }
        self.app
    }
}

/// Follows the changes of tables through an operation. They stand for the current rows only while
/// each of them passes with its key.
fn track_history(operation: &Operation, result: &mut Provenance) {
    match operation {
        Operation::ToStream(to_stream) if to_stream.key.is_none() => {
            result.mirrored.clone_from(&result.inputs);
        }
        Operation::ToStream(_) => result.history.clone_from(&result.inputs),
        Operation::ToTable(_) => result.mirrored.clear(),
        Operation::MapValues(_)
        | Operation::SetTimestamp(_)
        | Operation::Peek(_)
        | Operation::Print(_)
        | Operation::Repartition(_) => {}
        _ => result.history.append(&mut result.mirrored),
    }
}

/// Hashes the relevant fields of an input, step or sink, with the functions that they call.
fn hash_fields(compiler: &Compiler<'_>, mut fields: Value) -> u64 {
    for (parent, name) in CREDENTIAL_FIELDS {
        if let Some(Value::Object(parent)) = fields.get_mut(parent) {
            parent.remove(name);
        }
    }
    if let Value::Object(fields) = &mut fields {
        fields.retain(|name, _| !IGNORED_FIELDS.contains(&name.as_str()));
    }
    hash(json!([normalize("", &fields), compiler.called_functions(&fields)]))
}

/// Removes differences in spelling, and the order of a summary's fields.
fn normalize(field: &str, value: &Value) -> Value {
    match value {
        // A delimiter or a column's name is not an expression.
        _ if field == "csv" => value.clone(),
        Value::String(text) => match parse_duration(text) {
            Some(duration) if DURATION_FIELDS.contains(&field) => {
                format!("{}ms", duration.as_millis()).into()
            }
            _ => without_spacing(text).into(),
        },
        Value::Array(parts) => {
            let mut hashes: Vec<u64> = parts.iter().map(|part| hash(normalize("", part))).collect();
            if field == "fields" {
                hashes.sort_unstable();
            }
            hashes.into()
        }
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| (name.clone(), normalize(name, value))).collect()
        }
        _ => value.clone(),
    }
}
