//! Tables, expressions and random plans for the tests of the executor and the rewrites.

use std::collections::HashMap;
use std::sync::Arc;

use fastrand::Rng;
use sql_expr::aggregate::AggregateCall;
use sql_expr::window::{Bound, Frame, Units, WindowCall, WindowFunction};
use sql_expr::{Comparison, Context, Expr, ExprKind, Function, Param, SortKey, Table};
use sql_types::{Datum, Field, Order, Result, Type};

use crate::execute::{self, Limits, Row, Scan, Sources};
use crate::plan::{JoinKind, JoinMode, Node, Ranking, SetCall, TopN};
use crate::relation::{Definition, Envelope, Origin, Source, Topic};
use crate::{Plan, Relation};

/// Scans a source with the `bigint` columns `a`, `b` and `c`. If its name starts with `k`, then `a`
/// is its primary key.
pub(crate) fn scan(name: &str) -> Plan {
    let primary_key = name.starts_with('k').then(|| vec![0]);
    let topic = Topic {
        name: name.to_owned(),
        key_format: None,
        value_format: None,
        envelope: Envelope::None,
        options: Vec::new(),
    };
    let source = Source {
        topic,
        origins: vec![Origin::Field; 3],
        not_null: primary_key.clone().unwrap_or_default(),
        primary_key,
        watermark: None,
        inferred_key: None,
        inferred_value: None,
        zone: None,
        is_view: false,
    };
    Plan::scan(Arc::new(Relation {
        name: name.to_owned(),
        columns: ["a", "b", "c"].map(|name| Field::new(name, Type::Int8)).into(),
        hidden_columns: 0,
        definition: Definition::Source(source),
        location: None,
    }))
}

#[derive(Debug, Default)]
pub(crate) struct Database(HashMap<String, Vec<Row>>);

impl Database {
    pub(crate) fn with(mut self, name: &str, rows: &[[i64; 3]]) -> Self {
        self.0
            .insert(name.to_owned(), rows.iter().map(|row| row.map(Datum::Int8).into()).collect());
        self
    }

    /// Fills `s`, `t` and `k` with few distinct values, including nulls.
    pub(crate) fn random(random: &mut Rng) -> Self {
        let mut tables = HashMap::new();
        for name in ["s", "t", "k"] {
            let mut rows = Vec::new();
            for index in 0..random.i64(0..6) {
                let mut value = || Datum::from((random.u8(0..5) > 0).then(|| random.i64(0..3)));
                let first = if name == "k" { Datum::Int8(index) } else { value() };
                rows.push(vec![first, value(), value()]);
            }
            tables.insert(name.to_owned(), rows);
        }
        Self(tables)
    }

    /// Returns the sorted result of a plan.
    pub(crate) fn run(&self, plan: &Plan) -> Result<Vec<Row>> {
        let mut rows = execute::run(plan, self, &Context::default(), Limits::default())?;
        rows.sort_by(|left, right| execute::compare_rows(&[], left, right));
        Ok(rows)
    }
}

impl Sources for Database {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        for row in &self.0[&scan.relation.name] {
            sink(&scan.columns.iter().map(|&column| row[column].clone()).collect::<Row>())?;
        }
        Ok(())
    }
}

pub(crate) fn column(index: usize) -> Expr {
    Expr::column(index, Type::Int8)
}

pub(crate) fn outer(scope: usize, column: usize) -> Expr {
    Expr::new(ExprKind::Outer { scope, column }, Type::Int8)
}

pub(crate) fn number(value: i64) -> Expr {
    Expr::literal(value, Type::Int8)
}

pub(crate) fn equal(left: Expr, right: Expr) -> Expr {
    Expr::compare(Comparison::Eq, left, right)
}

pub(crate) fn less(left: Expr, right: Expr) -> Expr {
    Expr::compare(Comparison::Lt, left, right)
}

/// Returns `test IS NOT FALSE`, as the binder writes it.
pub(crate) fn not_false(test: Expr) -> Expr {
    Expr::new(ExprKind::Coalesce(vec![test, Expr::boolean(true)]), Type::Bool)
}

/// Returns the overload that takes `count` values of type `bigint`.
fn function(name: &str, count: usize) -> &'static Function {
    let accepts =
        |param: &Param| matches!(param, Param::Exact(Type::Int8) | Param::Any | Param::AnyElement);
    let mut overloads = Table::get().overloads(name).into_iter();
    overloads.find(|f| f.params.len() == count && f.params.iter().all(accepts)).unwrap()
}

pub(crate) fn call(name: &str, left: Expr, right: Expr) -> Expr {
    Expr::new(ExprKind::Call { function: function(name, 2), args: vec![left, right] }, Type::Int8)
}

pub(crate) fn series(first: Expr, last: Expr) -> Vec<SetCall> {
    vec![SetCall { function: function("generate_series", 2), args: vec![first, last] }]
}

pub(crate) fn aggregate(name: &str, args: Vec<Expr>) -> AggregateCall {
    let function = function(name, args.len());
    let order = Vec::new();
    AggregateCall { function, args, is_distinct: false, filter: None, order, ty: Type::Int8 }
}

pub(crate) fn ranking(name: &str) -> WindowCall {
    let frame =
        Frame { units: Units::Range, start: Bound::UnboundedPreceding, end: Bound::CurrentRow };
    let function = WindowFunction::Builtin { function: function(name, 0), args: Vec::new() };
    WindowCall { function, frame, ty: Type::Int8 }
}

pub(crate) fn ascending(columns: impl IntoIterator<Item = usize>) -> Vec<SortKey> {
    columns.into_iter().map(|column| SortKey { column, order: Order::ASCENDING }).collect()
}

pub(crate) fn limit(input: Plan, order: Vec<SortKey>, offset: u64, count: u64) -> Plan {
    Plan::new(Node::TopN(TopN {
        input: Box::new(input),
        partition: Vec::new(),
        order,
        ranking: Ranking::RowNumber,
        offset,
        limit: Some(count),
        has_rank: false,
    }))
}

pub(crate) fn join(left: Plan, kind: JoinKind, right: Plan, condition: Expr) -> Plan {
    left.join(kind, right, condition, JoinMode::Regular)
}

/// Describes a plan without its filters' conditions and its projections, as in
/// `Inner/1(Filter(s), t)`, where the number counts the keys.
pub(crate) fn shape(plan: &Plan) -> String {
    let inputs = plan.inputs().into_iter().map(shape).collect::<Vec<_>>().join(", ");
    match &plan.node {
        Node::Scan { relation, .. } => relation.name.clone(),
        Node::Project { .. } => inputs,
        Node::Join(join) => format!("{:?}/{}({inputs})", join.kind, join.keys.len()),
        node => format!("{}({inputs})", node.to_string().split(' ').next().unwrap()),
    }
}

/// Generates plans over [`Database::random`] whose results do not depend on ties.
#[derive(Debug)]
pub(crate) struct Generator {
    random: Rng,
    /// The width of the left input of each enclosing dependent join, whose index is its scope.
    scopes: Vec<usize>,
}

impl Generator {
    pub(crate) fn new(seed: u64) -> Self {
        Self { random: Rng::with_seed(seed), scopes: Vec::new() }
    }

    pub(crate) fn plan(&mut self, depth: usize) -> Plan {
        if depth == 0 {
            return scan(self.pick(["s", "t", "k"]));
        }
        let input = self.plan(depth - 1);
        let width = input.width();
        match self.random.u8(0..13) {
            0..=2 => input.filter(self.condition(width, 2)),
            3 => input.project(self.values(width, 2)),
            4 => {
                let calls =
                    vec![aggregate("count", Vec::new()), aggregate("max", self.values(width, 1))];
                input.aggregate(self.keys(width), calls)
            }
            5 => limit(input, ascending(0..width), self.random.u64(0..2), self.random.u64(0..3)),
            6 => {
                let call = ranking(self.pick(["rank", "dense_rank"]));
                let order = ascending([self.random.usize(0..width)]);
                let ranked = input.over(self.keys(width), order, vec![call]);
                ranked.filter(Expr::compare(self.comparison(), column(width), number(2)))
            }
            7 => {
                let left = input.project(self.values(width, 2));
                let other = self.plan(depth - 1);
                let exprs = self.values(other.width(), 2);
                let right = other.project(exprs);
                let values = Plan::new(Node::Values(vec![self.values(0, 2), self.values(0, 2)]));
                Plan::union(vec![left, if self.random.bool() { right } else { values }])
            }
            8 => input.expand(series(self.value(width), number(1)), self.random.bool()),
            9 | 10 => self.join(input, depth, false),
            _ => self.join(input, depth, true),
        }
    }

    fn join(&mut self, left: Plan, depth: usize, is_dependent: bool) -> Plan {
        use JoinKind::{Anti, Full, Inner, Left, Right, Semi};
        let scope = self.scopes.len();
        if is_dependent {
            self.scopes.push(left.width());
        }
        let right_depth = self.random.usize(0..depth);
        let right = self.plan(right_depth);
        self.scopes.truncate(scope);
        let width = left.width() + right.width();
        let key = equal(column(0), column(width - 1));
        let condition = match self.random.u8(0..5) {
            0 => Expr::boolean(true),
            1 => not_false(key),
            2 => self.condition(width, 2),
            _ => Expr::and([key, self.condition(width, 1)]),
        };
        if is_dependent {
            let kind = self.pick([Inner, Left, Semi, Anti]);
            let condition = if self.random.bool() { condition } else { Expr::boolean(true) };
            return left.join(kind, right, condition, JoinMode::Dependent { scope });
        }
        join(
            left,
            self.pick([Inner, Inner, Inner, Left, Right, Full, Semi, Anti]),
            right,
            condition,
        )
    }

    fn condition(&mut self, width: usize, depth: usize) -> Expr {
        let first = if depth == 0 { 3 } else { 0 };
        match self.random.u8(first..9) {
            0 => Expr::and([self.condition(width, depth - 1), self.condition(width, depth - 1)]),
            1 => Expr::or([self.condition(width, depth - 1), self.condition(width, depth - 1)]),
            2 => self.condition(width, depth - 1).negated(),
            3 => self.value(width).null_test(),
            4 => Expr::not_distinct(self.value(width), self.value(width)),
            5 => Expr::compare(self.comparison(), self.value(width), self.value(width)),
            6 => not_false(equal(self.value(width), self.value(width))),
            _ => equal(column(self.random.usize(0..width)), self.value(width)),
        }
    }

    fn value(&mut self, width: usize) -> Expr {
        match self.random.u8(0..10) {
            0..=3 if !self.scopes.is_empty() => {
                let scope = self.random.usize(0..self.scopes.len());
                outer(scope, self.random.usize(0..self.scopes[scope]))
            }
            4 => call("-", self.value(width), number(1)),
            5 => Expr::new(ExprKind::Coalesce(vec![self.value(width), number(0)]), Type::Int8),
            choice if choice == 6 || width == 0 => number(self.random.i64(0..3)),
            _ => column(self.random.usize(0..width)),
        }
    }

    fn values(&mut self, width: usize, count: usize) -> Vec<Expr> {
        (0..count).map(|_| self.value(width)).collect()
    }

    fn keys(&mut self, width: usize) -> Vec<usize> {
        if self.random.bool() { vec![self.random.usize(0..width)] } else { Vec::new() }
    }

    fn comparison(&mut self) -> Comparison {
        use Comparison::{Eq, Ge, Gt, Le, Lt, Ne};
        self.pick([Eq, Ne, Lt, Le, Gt, Ge])
    }

    fn pick<T: Copy, const N: usize>(&mut self, items: [T; N]) -> T {
        items[self.random.usize(0..N)]
    }
}
