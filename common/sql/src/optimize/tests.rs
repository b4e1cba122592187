use fastrand::Rng;
use sql_expr::{Context, Expr, ExprKind, When};
use sql_types::{Datum, SqlState, Type};

use super::testing::*;
use crate::execute::{Row, compare_rows};
use crate::plan::JoinKind::{Anti, Full, Inner, Left};
use crate::plan::{JoinMode, Node};
use crate::{Plan, decorrelate};

fn optimized(plan: Plan) -> Plan {
    super::run(plan, &Context::default()).unwrap()
}

fn product(left: Plan, right: Plan) -> Plan {
    join(left, Inner, right, Expr::boolean(true))
}

fn assert_properties_hold(plan: &Plan, rows: &[Row]) {
    for key in plan.keys() {
        let pick = |row: &Row| key.iter().map(|&column| row[column].clone()).collect();
        let mut values: Vec<Row> = rows.iter().map(pick).collect();
        values.sort_by(|left, right| compare_rows(&[], left, right));
        values.dedup();
        assert_eq!(values.len(), rows.len(), "{key:?} is not a key of\n{plan}");
    }
    for (column, is_nullable) in plan.nullable_columns().into_iter().enumerate() {
        let has_null = rows.iter().any(|row| row[column].is_null());
        assert!(is_nullable || !has_null, "column {column} has a null in\n{plan}");
    }
}

#[test]
fn rewrites_keep_the_results_of_random_plans() {
    for seed in 0..1000 {
        let original = Generator::new(seed).plan(4);
        let decorrelated = decorrelate::run(original.clone()).unwrap();
        let result = optimized(decorrelated.clone());
        assert_eq!(result.columns, original.columns, "seed {seed}");
        let mut random = Rng::with_seed(seed);
        for _ in 0..3 {
            let database = Database::random(&mut random);
            let expected = database.run(&original).unwrap();
            for plan in [&original, &decorrelated, &result] {
                let rows = database.run(plan).unwrap();
                assert_eq!(rows, expected, "seed {seed}:\n{original:#}became\n{plan:#}");
                assert_properties_hold(plan, &rows);
            }
        }
    }
}

#[test]
fn rewrites_keep_the_results_of_nested_loops() {
    for seed in 0..1000 {
        let original = Generator::new(seed).plan(4);
        let mut result = optimized(original.clone());
        super::once::run(&mut result);
        let database = Database::random(&mut Rng::with_seed(seed));
        let expected = database.run(&original).unwrap();
        assert_eq!(
            database.run(&result),
            Ok(expected),
            "seed {seed}:\n{original:#}became\n{result:#}"
        );
    }
}

#[test]
fn reports_the_error_of_a_constant_unless_a_constant_skips_it() {
    let failing = || call("/", number(1), number(0));
    let case = |condition: Expr| {
        let branches = vec![When { condition, result: failing() }];
        Expr::new(ExprKind::Case { branches, otherwise: Box::new(number(1)) }, Type::Int8)
    };
    let coalesce = |first: Expr| Expr::new(ExprKind::Coalesce(vec![first, failing()]), Type::Int8);
    let test = || equal(failing(), number(1));
    let cases = [
        (failing(), true),
        (case(Expr::boolean(false)), false),
        (case(less(column(0), number(0))), true),
        (coalesce(number(1)), false),
        (coalesce(column(0)), true),
        (Expr::and([Expr::boolean(false), test()]), false),
        (Expr::and([test(), Expr::boolean(false)]), true),
    ];
    for (expr, fails) in cases {
        let result = super::run(scan("s").project(vec![expr.clone()]), &Context::default());
        let state = result.err().map(|error| error.state());
        assert_eq!(state, fails.then_some(SqlState::DivisionByZero), "{expr}");
    }
    let unused = scan("s").project(vec![column(0), failing()]).select([0]);
    assert_eq!(shape(&optimized(unused)), "s");
}

#[test]
fn reorders_joins_only_to_avoid_a_product() {
    let tables = || product(product(scan("r"), scan("s")), scan("t"));
    let chain = Expr::and([equal(column(0), column(3)), equal(column(4), column(6))]);
    assert_eq!(shape(&optimized(tables().filter(chain))), "Inner/1(Inner/1(r, s), t)");
    let star = Expr::and([equal(column(0), column(6)), equal(column(3), column(7))]);
    assert_eq!(shape(&optimized(tables().filter(star))), "Inner/1(Inner/1(r, t), s)");
}

#[test]
fn finds_keys_and_filters_in_a_disjunction() {
    let branch = |value| {
        let key = equal(column(0), column(3));
        Expr::and([key, equal(column(1), number(value)), equal(column(4), number(value))])
    };
    let plan = product(scan("s"), scan("t")).filter(Expr::or([branch(1), branch(2)]));
    assert_eq!(shape(&optimized(plan)), "Inner/1(Filter(s), Filter(t))");
}

#[test]
fn copies_a_filter_to_an_equal_column() {
    let joined = join(scan("s"), Left, scan("t"), equal(column(0), column(3)));
    let plan = joined.filter(less(column(0), number(5)));
    assert_eq!(shape(&optimized(plan)), "Left/1(Filter(s), Filter(t))");
}

#[test]
fn removes_padding_that_a_filter_or_a_join_rejects() {
    let full = || join(scan("s"), Full, scan("t"), equal(column(0), column(3)));
    assert_eq!(
        shape(&optimized(full().filter(less(column(1), number(5))))),
        "Left/1(Filter(s), t)"
    );
    let plan = join(full(), Inner, scan("r"), equal(column(4), column(6)));
    assert_eq!(shape(&optimized(plan)), "Inner/1(Right/1(s, Filter(t)), r)");
}

#[test]
fn computes_a_key_only_for_rows_that_its_guard_accepts() {
    let key = equal(call("/", number(6), column(0)), column(3));
    let plan =
        optimized(join(scan("s"), Left, scan("t"), Expr::and([less(number(0), column(0)), key])));
    assert_eq!(shape(&plan), "Left/1(s, t)");
    let database = Database::default().with("s", &[[0, 0, 0], [2, 0, 0]]).with("t", &[[3, 0, 0]]);
    let matches: Vec<_> = database.run(&plan).unwrap().iter().map(|row| row[3].clone()).collect();
    assert_eq!(matches, [Datum::Null, Datum::Int8(3)]);
}

#[test]
fn gives_not_in_a_key() {
    let not_in =
        |table| join(scan(table), Anti, scan(table), not_false(equal(column(0), column(3))));
    assert_eq!(shape(&optimized(not_in("k"))), "Anti/1(k, k)");
    assert_eq!(shape(&optimized(not_in("s"))), "Anti/0(Anti/1(s, s), Aggregate(s))");
}

#[test]
fn turns_a_filter_on_a_rank_into_top_n() {
    let ranked = scan("s").over(vec![0], ascending([1]), vec![ranking("row_number")]);
    let plan = optimized(ranked.filter(equal(column(3), number(1))).select([0, 1]));
    let expected = "TopN row_number by [#0] order [#1] limit 1\n  Scan s [a, b]\n";
    assert_eq!(format!("{plan:#}"), expected);
    assert_eq!(plan.keys(), [[0]]);
}

#[test]
fn keeps_only_the_sort_of_the_result() {
    let plan = scan("s").sort(ascending([0])).distinct().sort(ascending([1])).select([0]);
    assert_eq!(shape(&optimized(plan)), "Sort(Aggregate(s))");
}

#[test]
fn merges_projections_without_exponential_growth() {
    let mut plan = scan("s");
    for _ in 0..40 {
        plan = plan.project(vec![call("+", column(0), column(0))]);
    }
    let plan = optimized(plan.filter(less(column(0), number(1))));
    assert!(plan.to_string().len() < 100_000);
}

#[test]
fn leaves_the_table_of_a_temporal_join_unfiltered() {
    let mode = JoinMode::Temporal { time: 2 };
    let joined = scan("s").join(Inner, scan("k"), equal(column(1), column(3)), mode);
    let plan = optimized(joined.filter(less(column(4), number(5))).select([4]));
    assert_eq!(shape(&plan), "Inner/1(s, k)");
    let Node::Join(join) = &plan.inputs()[0].node else { panic!("{plan}") };
    assert_eq!(join.mode, JoinMode::Temporal { time: 1 });
}
