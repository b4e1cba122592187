//! The state of an app's compilation: names, topics and diagnostics.
//!
//! `operators` implements [`Operator`] with these parts, and `app` applies the operators to a spec.

mod aggregate_type;
mod diagnostic;
mod division;
mod duration;
mod environment;
pub(crate) mod event_time;
pub(crate) mod expressions;
mod flow;
pub(crate) mod formats;
mod functions;
mod groups;
pub(crate) mod sql;
mod step;
mod time_unit;

pub use diagnostic::Diagnostic;
pub(crate) use duration::parse as parse_duration;
pub use environment::Environment;
pub(crate) use flow::{Flow, Shape, SharedKeys};
pub(crate) use groups::{Aggregation, Groups};
pub(crate) use step::{Ending, Operator, StepCompiler};
pub(crate) use time_unit::TimeUnitCheck;

use crate::Format;
use crate::cel::{Expression, Scope, UserFunction};
use crate::topology::{GlobalRows, GraphBuilder, NodeId, TopologyError, check_name};
use crate::types::ResultType;
use app_spec::AppSpec;
use client::suggest::nearest;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

pub(crate) struct Compiler<'a> {
    pub spec: &'a AppSpec,
    pub environment: Environment<'a>,
    pub functions: Vec<Arc<UserFunction>>,
    /// The functions that each compiled expression calls, by its source.
    pub calls: HashMap<String, Vec<Arc<UserFunction>>>,
    pub graph: GraphBuilder,
    pub diagnostics: Vec<Diagnostic>,
    /// Inputs available to pipelines and steps. `None` if an error was already reported for one.
    pub flows: BTreeMap<String, Option<Flow>>,
    pub globals: BTreeMap<String, GlobalRows>,
    /// Which flows are read.
    pub used: HashSet<String>,
    /// Pipelines that end in a terminal step.
    pub endings: HashMap<String, Ending>,
    pub topics: Topics,
    /// The key and value types of each flow, if the app infers a schema. See `app::result_schema`.
    pub result_types: HashMap<NodeId, (ResultType, ResultType)>,
    /// See `app::aggregate_type`.
    pub types_aggregates_by_init: bool,
    /// Names and paths of the aggregates whose type is wider than that of their initial value.
    pub widened_aggregates: Vec<(String, String)>,
    /// Problems that fail the check but not the app, because release 0.1 accepted them.
    pub warnings: Vec<Diagnostic>,
    /// Warnings that apply if there is a cycle above the nodes, which a later pipeline can close.
    pub cycle_warnings: Vec<([NodeId; 2], Diagnostic)>,
    /// Choices that can be intended. The worker logs them, and the check passes.
    pub advice: Vec<Diagnostic>,
    /// Where each name was first used.
    names: HashMap<String, String>,
}

/// The app's topics, with the formats of their keys and values. CSV is listed as `string`, because
/// tests contain its lines.
#[derive(Default)]
pub(crate) struct Topics {
    /// By the name of the source or table.
    pub read: BTreeMap<String, (String, (Format, Format))>,
    pub written: BTreeMap<String, (Format, Format)>,
    /// The `keySchema` and `valueSchema` of each output topic.
    pub schemas: BTreeMap<String, [Option<String>; 2]>,
}

impl<'a> Compiler<'a> {
    pub(crate) fn new(spec: &'a AppSpec, environment: Environment<'a>) -> Compiler<'a> {
        Compiler {
            spec,
            environment,
            functions: Vec::new(),
            calls: HashMap::new(),
            graph: GraphBuilder::new(),
            diagnostics: Vec::new(),
            flows: BTreeMap::new(),
            globals: BTreeMap::new(),
            used: HashSet::new(),
            endings: HashMap::new(),
            topics: Topics::default(),
            result_types: HashMap::new(),
            types_aggregates_by_init: false,
            widened_aggregates: Vec::new(),
            warnings: Vec::new(),
            cycle_warnings: Vec::new(),
            advice: Vec::new(),
            names: HashMap::new(),
        }
    }

    pub(crate) fn report(&mut self, path: impl Into<String>, message: impl Into<String>) {
        self.diagnostics.push(Diagnostic::new(path, message));
    }

    /// Reserves a name for the item at `path`. Names identify state, so they are unique in the app.
    pub(crate) fn reserve_name(&mut self, name: &str, path: &str) -> bool {
        if let Err(error) = check_name(name) {
            self.report(format!("{path}.name"), error.to_string());
            return false;
        }
        if let Some(first) = self.names.get(name) {
            let message = format!(
                "the name `{name}` is used at {first} already: names are unique in the app, since they name state and topics; choose another"
            );
            self.report(format!("{path}.name"), message);
            return false;
        }
        self.names.insert(name.to_owned(), path.to_owned());
        true
    }

    /// The source, table or earlier pipeline that the field at `path` names.
    pub(crate) fn flow(&mut self, name: &str, path: String) -> Option<Flow> {
        self.used.insert(name.to_owned());
        if self.endings.get(name) == Some(&Ending::Always) {
            self.report(path, format!("the last step of `{name}` has no result: use peek there"));
            return None;
        }
        if let Some(flow) = self.flows.get(name) {
            return flow.clone();
        }
        let message = if self.globals.contains_key(name) {
            format!(
                "`{name}` is a global table: name it as `with` of a stream's join or leftJoin, or remove `global`"
            )
        } else if self.spec.pipelines.iter().any(|pipeline| *pipeline.name == *name) {
            format!("the pipeline `{name}` comes later: move it before this one")
        } else {
            let candidates = self.flows.keys().chain(self.globals.keys());
            unknown("source, table or pipeline", name, candidates.map(String::as_str))
        };
        self.report(path, message);
        None
    }

    pub(crate) fn check_topic(&mut self, topic: &str, path: &str) -> bool {
        /// Kafka's limit (`Topic.MAX_NAME_LENGTH`).
        const MAX_TOPIC_CHARS: usize = 249;
        let is_valid = !topic.is_empty()
            && topic.len() <= MAX_TOPIC_CHARS
            && topic != "."
            && topic != ".."
            && topic.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-'));
        if !is_valid {
            let message = format!(
                "`{topic}` cannot be a topic: use 1 to {MAX_TOPIC_CHARS} of the characters a-z, A-Z, 0-9, '.', '_' and '-'"
            );
            self.report(path, message);
        }
        is_valid
    }

    pub(crate) fn expression(
        &mut self,
        source: &str,
        path: String,
        scope: &Scope,
    ) -> Option<Expression> {
        let compiled = Expression::compile(source, &scope.clone().with_functions(&self.functions));
        if let Ok(expression) = &compiled {
            self.check_division(expression, &path);
            // Only a warning, because a running app may have one in a branch that it never takes.
            for problem in expression.unknown_columns() {
                let warning = Diagnostic::expression(path.clone(), problem.clone());
                if !self.warnings.contains(&warning) {
                    self.warnings.push(warning);
                }
            }
            self.calls.insert(source.to_owned(), expression.calls().to_vec());
        }
        compiled
            .map_err(|problem| self.diagnostics.push(Diagnostic::expression(path, problem)))
            .ok()
    }
}

impl From<TopologyError> for Diagnostic {
    fn from(error: TopologyError) -> Diagnostic {
        Diagnostic::new("pipelines", error.to_string())
    }
}

/// Formats an unknown-name error with a suggestion or the list of known names.
pub(crate) fn unknown<'n>(
    what: &str,
    name: &str,
    candidates: impl Iterator<Item = &'n str> + Clone,
) -> String {
    if let Some(suggestion) = nearest(name, candidates.clone()) {
        return format!("there is no {what} `{name}`; did you mean `{suggestion}`?");
    }
    let candidates: Vec<&str> = candidates.collect();
    match candidates.as_slice() {
        [] => format!("there is no {what} `{name}`, and none at all"),
        [only] => format!("there is no {what} `{name}`, there is only `{only}`"),
        candidates => format!("there is no {what} `{name}`, there are {}", candidates.join(", ")),
    }
}
