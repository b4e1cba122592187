//! Hashes of what a plan computes.
//!
//! A fingerprint covers everything that determines the rows of a plan. It omits aliases, locations
//! and the columns that a scan does not read, so that edits of those keep state. Fingerprints are
//! stored with the state, so a change to the hashed text rebuilds every view that it affects.

use std::collections::HashMap;

use sql::plan::{Expand, Join, JoinKind, JoinMode, Node, Over, Ranking, TopN, WindowShape};
use sql::relation::{Definition, Format, Origin, Source, View};
use sql::{Plan, Relation};
use sql_expr::SortKey;
use sql_types::{Field, Type, Zone};
use xxhash_rust::xxh3::xxh3_128;

use super::{Options, list};

/// Changes with the format of state, or with a fix that changes the results of an operator.
const VERSION: u32 = 3;

#[derive(Debug)]
pub(super) struct Fingerprints {
    /// The settings that apply to all state.
    settings: String,
    views: HashMap<String, u128>,
}

impl Fingerprints {
    pub(super) fn new(zone: &Zone, options: Options) -> Self {
        let settings = format!("{VERSION} {} {}", zone.name(), options.is_single_task);
        Self { settings, views: HashMap::new() }
    }

    /// Returns the fingerprint of a store, an exchange or a sink that has `role` in `plan`.
    pub(super) fn state(&mut self, plan: &Plan, role: &str, emits_on_close: bool) -> u128 {
        let plan = self.plan(plan);
        xxh3_128(format!("{} {plan} {role} {emits_on_close}", self.settings).as_bytes())
    }

    pub(super) fn plan(&mut self, plan: &Plan) -> u128 {
        let inputs = list(plan.inputs().into_iter().map(|input| self.plan(input)));
        let types = list(plan.columns.iter().map(|column| type_text(&column.ty)));
        let node = self.node_text(&plan.node);
        xxh3_128(format!("({inputs}) ({types}) {node}").as_bytes())
    }

    fn view(&mut self, name: &str, view: &View) -> u128 {
        if let Some(fingerprint) = self.views.get(name) {
            return *fingerprint;
        }
        let fingerprint = self.state(&view.plan, "view", view.emits_on_close);
        self.views.insert(name.to_owned(), fingerprint);
        fingerprint
    }

    fn node_text(&mut self, node: &Node) -> String {
        match node {
            Node::Scan { relation, columns } => match &relation.definition {
                Definition::Source(source) => source_text(relation, source, columns),
                Definition::System => format!("system {} {columns:?}", relation.name),
                Definition::View(view) => {
                    format!("view {} {columns:?}", self.view(&relation.name, view))
                }
            },
            Node::Values(rows) => {
                format!("values {} {}", rows.len(), list(rows.iter().flatten()))
            }
            Node::Project { exprs, .. } => format!("project {}", list(exprs)),
            Node::Filter { condition, .. } => format!("filter {condition}"),
            Node::Expand(Expand { calls, has_ordinality, is_outer, .. }) => {
                let calls =
                    calls.iter().map(|call| format!("{}({})", call.function, list(&call.args)));
                format!("expand {has_ordinality} {is_outer} {}", list(calls))
            }
            Node::Aggregate(node) => format!("aggregate {:?} {}", node.keys, list(&node.calls)),
            Node::Join(join) => join_text(join),
            Node::Union(_) => "union".to_owned(),
            Node::TopN(TopN { partition, order, ranking, offset, limit, has_rank, .. }) => {
                let ranking = match ranking {
                    Ranking::RowNumber => "row_number",
                    Ranking::Rank => "rank",
                    Ranking::DenseRank => "dense_rank",
                };
                let order = order_text(order);
                format!("top {partition:?} {order} {ranking} {offset} {limit:?} {has_rank}")
            }
            Node::Over(Over { partition, order, calls, .. }) => {
                format!("over {partition:?} {} {}", order_text(order), list(calls))
            }
            Node::TimeWindow(window) => match &window.shape {
                WindowShape::Fixed { size, slide, offset } => {
                    let spans = [size.span(), slide.span(), offset.span()];
                    format!("windows {} {spans:?}", window.time)
                }
                WindowShape::Session { gap, partition } => {
                    format!("sessions {} {} {partition:?}", window.time, gap.span())
                }
            },
            Node::Sort { .. } => "sort".to_owned(),
            // The planner rejects these, so no state has their fingerprint.
            Node::Recursive(_)
            | Node::WorkTable { .. }
            | Node::Limit { .. }
            | Node::Materialize { .. } => String::new(),
        }
    }
}

fn join_text(join: &Join) -> String {
    let kind = match join.kind {
        JoinKind::Inner => "inner",
        JoinKind::Left => "left",
        JoinKind::Right => "right",
        JoinKind::Full => "full",
        JoinKind::Semi => "semi",
        JoinKind::Anti => "anti",
    };
    let mode = match join.mode {
        JoinMode::Regular => "regular".to_owned(),
        JoinMode::Dependent { scope } => format!("dependent {scope}"),
        JoinMode::Temporal { time } => format!("temporal {time}"),
    };
    let keys: Vec<_> =
        join.keys.iter().map(|key| (key.left, key.right, key.matches_null)).collect();
    format!("join {kind} {mode} {keys:?} {}", join.condition)
}

fn order_text(order: &[SortKey]) -> String {
    let parts = |key: &SortKey| (key.column, key.order.is_descending, key.order.nulls_first);
    format!("{:?}", order.iter().map(parts).collect::<Vec<_>>())
}

/// Also describes the fields of records, which `Display` omits.
fn type_text(ty: &Type) -> String {
    match ty {
        Type::Array(element) => format!("{}[]", type_text(element)),
        Type::Record(fields) => format!("({})", list(fields.iter().map(field_text))),
        _ => ty.to_string(),
    }
}

fn field_text(field: &Field) -> String {
    format!("{:?} {} {:?}", field.name, type_text(&field.ty), field.modifier)
}

fn source_text(relation: &Relation, source: &Source, columns: &[usize]) -> String {
    let describe = |columns: &[usize]| {
        list(columns.iter().map(|column| column_text(relation, source, *column)))
    };
    let topic = &source.topic;
    let mut options: Vec<_> = topic.options.iter().map(|it| (&it.name, &it.value)).collect();
    options.sort();
    let encoding = (topic.key_format, topic.value_format, topic.envelope, options);
    let watermark = source.watermark.map(|it| (describe(&[it.column]), it.delay.span()));
    let primary_key = source.primary_key.as_deref().map(describe);
    let constraints = (describe(&source.not_null), primary_key, watermark);
    format!("source {:?} {encoding:?} {constraints:?} {}", topic.name, describe(columns))
}

/// Describes a column without its position, which changes when another one is added.
fn column_text(relation: &Relation, source: &Source, column: usize) -> String {
    let field = field_text(&relation.columns[column]);
    let Origin::Generated(expr) = &source.origins[column] else {
        // A CSV field is identified by its position among the fields.
        let is_positional = source.topic.value_format == Some(Format::Csv);
        let earlier_fields = source.origins[..column].iter().filter(|it| **it == Origin::Field);
        let position = is_positional.then(|| earlier_fields.count());
        return format!("{field} {:?} {position:?}", source.origins[column]);
    };
    let inputs = expr.columns();
    let mut expr = expr.clone();
    expr.remap_columns(&|column| inputs.partition_point(|input| *input < column));
    let inputs = inputs.iter().map(|input| column_text(relation, source, *input));
    format!("{field} {expr} of ({})", list(inputs))
}
