use sql_expr::{Context, Expr, ExprKind};
use sql_types::{Datum, Numeric, SqlState, Type};

use crate::optimize::testing::*;
use crate::plan::JoinKind::{Anti, Inner, Left, Semi};
use crate::plan::{JoinKind, JoinMode, Node};
use crate::{Plan, optimize};

fn dependent(left: Plan, kind: JoinKind, right: Plan) -> Plan {
    left.join(kind, right, Expr::boolean(true), JoinMode::Dependent { scope: 0 })
}

/// Returns the optimized plan, after checking that it has the result of the original.
fn planned(original: &Plan) -> Plan {
    let plan = optimize::run(super::run(original.clone()).unwrap(), &Context::default()).unwrap();
    let database = Database::default()
        .with("s", &[[1, 2, 0], [1, 2, 0], [2, 0, 1], [4, 1, 1]])
        .with("t", &[[1, 1, 1], [1, 2, 2], [2, 3, 1], [3, 0, 0]]);
    assert_eq!(database.run(&plan).unwrap(), database.run(original).unwrap(), "{plan}");
    plan
}

fn matching() -> Plan {
    scan("t").filter(equal(column(0), outer(0, 0)))
}

fn count(input: Plan) -> Plan {
    input.aggregate(Vec::new(), vec![aggregate("count", Vec::new())])
}

#[test]
fn avoids_a_domain_for_common_subqueries() {
    let expanded = || Plan::unit().expand(series(number(1), outer(0, 1)), true);
    let values = Plan::new(Node::Values(vec![vec![outer(0, 0)], vec![outer(0, 1)]]));
    let cases = [
        (Semi, matching(), "Semi/1(s, t)"),
        (
            Anti,
            limit(matching().filter(less(column(1), outer(0, 1))), vec![], 0, 1),
            "Anti/1(s, t)",
        ),
        (Left, count(matching()), "Left/1(s, Aggregate(t))"),
        (Left, limit(matching(), ascending([1]), 0, 1), "Left/1(s, TopN(t))"),
        (Inner, expanded(), "Expand(s)"),
        (Left, expanded(), "Expand(s)"),
        (Inner, values, "Expand(s)"),
    ];
    for (kind, right, expected) in cases {
        assert_eq!(shape(&planned(&dependent(scan("s"), kind, right))), expected);
    }
}

#[test]
fn uses_a_domain_for_an_inequality_below_an_aggregate() {
    let right = count(scan("t").filter(less(column(0), outer(0, 0))));
    let plan = planned(&dependent(scan("s"), Left, right));
    assert_eq!(shape(&plan), "Left/1(s, Aggregate(Inner/0(Aggregate(s), t)))");
}

#[test]
fn gives_a_key_to_in_outside_a_filter() {
    let right = count(scan("t").filter(not_false(equal(outer(0, 1), column(0)))));
    let plan = shape(&planned(&dependent(scan("s"), Inner, right)));
    assert!(plan.contains("Union(Inner/1(Aggregate(s), t), "), "{plan}");
}

#[test]
fn does_not_evaluate_a_subquery_for_rows_that_it_would_not_read() {
    let quotient = |divisor| call("/", number(6), divisor);
    let subqueries = [
        count(matching().filter(less(number(0), quotient(column(1))))),
        matching().aggregate(Vec::new(), vec![aggregate("max", vec![quotient(column(1))])]),
        matching().project(vec![quotient(column(1))]),
    ];
    for right in subqueries {
        planned(&dependent(scan("s"), Left, right));
    }
    let greatest = matching().aggregate(Vec::new(), vec![aggregate("max", vec![column(1)])]);
    planned(&dependent(scan("s"), Inner, greatest).filter(less(number(0), quotient(column(3)))));
}

#[test]
fn keeps_equal_outer_values_with_different_text_apart() {
    let row = |text| vec![Expr::literal(Numeric::parse(text).unwrap(), Type::Numeric)];
    let left = Plan::new(Node::Values(vec![row("1.0"), row("1.00")]));
    let value = Box::new(Expr::new(ExprKind::Outer { scope: 0, column: 0 }, Type::Numeric));
    let text = Expr::new(ExprKind::Cast { value, modifier: None, is_explicit: true }, Type::Text);
    let plan = planned(&dependent(left, Inner, Plan::unit().project(vec![text]).distinct()));
    let rows = Database::default().run(&plan.select([1])).unwrap();
    assert_eq!(rows, [[Datum::from("1.0")], [Datum::from("1.00")]]);
}

#[test]
fn copy_of_the_outer_query_breaks_ties_as_the_original() {
    let right = count(scan("t").filter(less(column(1), outer(0, 1))));
    let left = limit(scan("s"), Vec::new(), 0, 1);
    planned(&dependent(left, Left, right));
}

#[test]
fn limits_the_copies_of_outer_queries() {
    let mut plan = scan("s");
    for _ in 0..12 {
        let right = count(scan("t").filter(less(column(0), outer(0, 0))));
        plan = dependent(plan, Left, right).filter(less(column(0), column(3))).select(0..3);
    }
    assert_eq!(super::run(plan).unwrap_err().state(), SqlState::StatementTooComplex);
}
