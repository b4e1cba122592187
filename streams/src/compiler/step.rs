//! The operator interface and its compiler helpers.

use super::{Compiler, Flow, Groups, Shape, expressions};
use crate::cel::{Expression, Scope, convert};
use crate::processor::{Predicate, Supplier, ValueFn};
use crate::topology::{GlobalRows, GraphBuilder, NodeId};
use crate::value::Fields;
use crate::{Format, Serde, Type};
use app_spec::{Operation, Step};
use std::sync::Arc;

/// An operation that compiles to topology nodes.
pub(crate) trait Operator {
    /// The spec of a small app in YAML that uses the operation, with a test. The reference page
    /// shows it.
    const EXAMPLE: &'static str;

    /// Additional examples, as (introduction, spec) pairs.
    const EXTRA_EXAMPLES: &'static [(&'static str, &'static str)] = &[];

    const ENDING: Ending = Ending::Never;

    /// Checks the operation against its input `flow` and adds its nodes to the graph. Returns
    /// `None` after reporting an error.
    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow>;
}

/// Whether an operation terminates its pipeline, like `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Never,
    /// The output may be left unused.
    May,
    /// The operation has no output.
    Always,
}

/// A step's view of the compiler. A `field` is a path within the operation, such as `where`, or
/// `""` for the operation itself. Methods report an error before returning `None`.
pub(crate) struct StepCompiler<'a, 's> {
    pub(super) compiler: &'a mut Compiler<'s>,
    name: &'a str,
    operation: &'static str,
    next_operation: Option<&'a Operation>,
    path: String,
    /// The fields of the input value that the step's expressions read.
    reads: &'a mut Fields,
}

impl<'a, 's> StepCompiler<'a, 's> {
    pub(crate) fn new(
        compiler: &'a mut Compiler<'s>,
        step: &'a Step,
        next: Option<&'a Step>,
        path: String,
        reads: &'a mut Fields,
    ) -> Self {
        let name = &*step.name;
        let operation = step.operation.name();
        let next_operation = next.map(|next| &next.operation);
        StepCompiler { compiler, name, operation, next_operation, path, reads }
    }

    /// Names the step's node, its store and its repartition topic.
    pub(crate) fn name(&self) -> &'a str {
        self.name
    }

    /// The operation's name in YAML.
    pub(crate) fn operation(&self) -> &'static str {
        self.operation
    }

    /// Returns the operation of the pipeline's next step, which is the only reader of this one.
    pub(crate) fn next_operation(&self) -> Option<&'a Operation> {
        self.next_operation
    }

    pub(crate) fn graph(&mut self) -> &mut GraphBuilder {
        &mut self.compiler.graph
    }

    /// Adds a single stateless node below `flow.node`. The rest of `flow` describes the output.
    pub(crate) fn stateless(&mut self, supplier: Supplier, flow: Flow) -> Flow {
        let node = self.compiler.graph.processor(self.name, flow.node, supplier, &[], flow.types());
        Flow { node, ..flow }
    }

    /// Like [`StepCompiler::stateless`], for a table whose rows are mapped by `row`. `materialized`
    /// keeps the rows in the step's store.
    pub(crate) fn derived_table(
        &mut self,
        supplier: Supplier,
        row: ValueFn,
        flow: Flow,
        materialized: bool,
    ) -> Flow {
        if !materialized {
            let parent = flow.node;
            let flow = self.stateless(supplier, Flow { shape: Shape::Table, ..flow });
            self.graph().derive_view(flow.node, parent, row);
            return flow;
        }
        if let Some(keys) = flow.shared_keys {
            self.compiler.report(self.path("materialized"), keys.rejection("a store"));
        }
        let name = self.name;
        let graph = &mut self.compiler.graph;
        let rows = graph.processor(&format!("{name}-rows"), flow.node, supplier, &[], flow.types());
        if graph.timing(&[flow.node]).is_some() {
            // A table's updates bypass the cache, which could delay them past a buffered join.
            graph.derive_view(rows, flow.node, row);
        }
        let node = graph.materialize(
            name,
            rows,
            (Serde::for_type(&flow.key), Serde::for_type(&flow.value)),
        );
        Flow { node, shape: Shape::Table, ..flow }
    }

    /// Rejects `materialized` on a stream.
    pub(crate) fn reject_materialized(&mut self, materialized: bool) -> Option<()> {
        if !materialized {
            return Some(());
        }
        self.reject(
            "materialized",
            "a stream has no rows to keep: remove materialized, or add a step {toTable: {}}",
        )
    }

    /// Requires a stream. Returns a node partitioned by key, repartitioning if the key changed.
    pub(crate) fn partitioned(&mut self, flow: &Flow) -> Option<NodeId> {
        let key_changed = self.stream(flow)?;
        let name = self.name;
        if key_changed {
            return Some(self.graph().repartition_stream(name, flow.node));
        }
        self.graph().require_copartitioning(&[flow.node]);
        Some(flow.node)
    }

    pub(crate) fn path(&self, field: &str) -> String {
        if field.is_empty() { self.path.clone() } else { format!("{}.{field}", self.path) }
    }

    /// Reports an error. `message` should state the problem and the fix.
    pub(crate) fn reject<T>(&mut self, field: &str, message: impl Into<String>) -> Option<T> {
        self.compiler.report(self.path(field), message);
        None
    }

    /// The source, table or earlier pipeline `name`.
    pub(crate) fn flow(&mut self, name: &str, field: &str) -> Option<Flow> {
        let flow = self.compiler.flow(name, self.path(field))?;
        match flow.shared_keys {
            Some(keys) => self.reject(field, keys.rejection(self.operation)),
            None => Some(flow),
        }
    }

    /// Returns the CSV columns of a source, an earlier pipeline, or a table, which may be global.
    pub(crate) fn columns_of(&self, name: &str) -> &[String] {
        if let Some(Some(flow)) = self.compiler.flows.get(name) {
            return &flow.columns;
        }
        let table = self.compiler.spec.tables.iter().find(|table| *table.name == *name);
        let csv = table.and_then(|table| table.csv.as_ref());
        csv.map_or_default(|csv| csv.columns.as_slice())
    }

    pub(crate) fn global_table(&self, name: &str) -> Option<GlobalRows> {
        self.compiler.globals.get(name).cloned()
    }

    /// The format of the keys in the topic by which `flow` is partitioned. Equal keys are in one
    /// task only if their formats are the same.
    pub(crate) fn partition_key(&self, flow: &Flow) -> Format {
        let key = flow.key_in_window.as_ref().unwrap_or(&flow.key);
        self.compiler.graph.partition_key(flow.node, Serde::for_type(key).into())
    }

    /// Defines a named flow for later pipelines. `name` comes from the `name` key of `field`.
    /// `flow` is `None` if it failed to compile.
    pub(crate) fn define(&mut self, name: &str, field: &str, flow: Option<Flow>) -> Option<()> {
        let is_reserved = self.compiler.reserve_name(name, &self.path(field));
        self.compiler.flows.entry(name.to_owned()).or_insert(flow);
        is_reserved.then_some(())
    }

    pub(crate) fn expression(
        &mut self,
        source: &str,
        field: &str,
        scope: &Scope,
    ) -> Option<Expression> {
        let expression = self.compiler.expression(source, self.path(field), scope)?;
        self.reads.add(expression.input_fields());
        Some(expression)
    }

    pub(crate) fn condition(
        &mut self,
        source: &str,
        field: &str,
        scope: &Scope,
    ) -> Option<Predicate> {
        let expression = self.expression(source, field, scope)?;
        match expression.type_of() {
            Type::Bool | Type::Dyn => Some(expressions::predicate(expression)),
            other => self.reject(
                field,
                format!(
                    "`{source}` is {other} and a condition is needed: compare it with something"
                ),
            ),
        }
    }

    /// Compiles an expression that must have the type of `what`, such as `the aggregate`.
    pub(crate) fn typed_expression(
        &mut self,
        source: &str,
        field: &str,
        scope: &Scope,
        (what, ty): (&str, &Type),
    ) -> Option<Expression> {
        let expression = self.expression(source, field, scope)?;
        let found = expression.type_of();
        if found.fits(ty) && *found != Type::Null {
            return Some(expression);
        }
        let hint = convert(source, &found.into(), &ty.into())
            .map_or(String::new(), |hint| format!(": use {hint}"));
        self.reject(field, format!("`{source}` is {found} and {what} is {ty}{hint}"))
    }

    /// Requires a stream. Returns whether its key has changed since the source topic.
    pub(crate) fn stream(&mut self, flow: &Flow) -> Option<bool> {
        let hint = match flow.shape {
            Shape::Stream { key_changed } => return Some(key_changed),
            Shape::Table => {
                "put a step {toStream: {}} before it, if each update should count as a new event \
                 that is never retracted"
            }
            Shape::Grouped(_) => {
                "put count, aggregate or reduce after the grouping, then {toStream: {}}"
            }
        };
        let operation = self.operation;
        let what = flow.shape.describe();
        self.reject("", format!("{operation} needs a stream, and this is {what}: {hint}"))
    }

    /// Needs a stream or a table.
    pub(crate) fn require_ungrouped(&mut self, flow: &Flow) -> Option<()> {
        let Shape::Grouped(_) = flow.shape else { return Some(()) };
        let message = format!(
            "a grouping is followed by count, aggregate or reduce: put {} before the grouping or after them",
            self.operation
        );
        self.reject("", message)
    }

    pub(crate) fn groups(&mut self, flow: &Flow) -> Option<Arc<dyn Groups>> {
        if let Shape::Grouped(groups) = &flow.shape {
            return Some(groups.clone());
        }
        let message = format!(
            "{} needs groups, and this is {}: put a step with groupBy or groupByKey before it",
            self.operation,
            flow.shape.describe()
        );
        self.reject("", message)
    }
}
