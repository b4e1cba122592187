use sql_expr::{Context, Expr};
use sql_types::{Datum, Interval, SqlState, Timestamp, Type};

use super::Limits;
use crate::Plan;
use crate::optimize::testing::*;
use crate::plan::{JoinKey, JoinKind, Node, Ranking, WindowShape};

/// Returns the sorted result, with `-` for null.
fn result(plan: &Plan) -> String {
    let database = Database::default()
        .with("s", &[[1, 0, 0], [1, 0, 0], [2, 0, 0], [3, 0, 0]])
        .with("t", &[[2, 0, 0], [4, 0, 0]]);
    let text = |value: &Datum| match value {
        Datum::Null => "-".to_owned(),
        Datum::Timestamp(time) => time.0.to_string(),
        value => value.as_integer().unwrap().to_string(),
    };
    let rows = database.run(plan).unwrap();
    let rows = rows.iter().map(|row| row.iter().map(text).collect::<Vec<_>>().join(" "));
    rows.collect::<Vec<_>>().join(", ")
}

#[test]
fn joins_by_kind() {
    let cases = [
        (JoinKind::Inner, "2 2"),
        (JoinKind::Left, "1 -, 1 -, 2 2, 3 -"),
        (JoinKind::Right, "2 2, - 4"),
        (JoinKind::Full, "1 -, 1 -, 2 2, 3 -, - 4"),
        (JoinKind::Semi, "2"),
        (JoinKind::Anti, "1, 1, 3"),
    ];
    for (kind, expected) in cases {
        let condition = equal(column(0), column(1));
        let mut plan = join(scan("s").select([0]), kind, scan("t").select([0]), condition);
        assert_eq!(result(&plan), expected);
        let Node::Join(join) = &mut plan.node else { unreachable!() };
        join.condition = Expr::boolean(true);
        join.keys.push(JoinKey { left: 0, right: 0, matches_null: false });
        assert_eq!(result(&plan), expected);
    }
}

#[test]
fn ranks_ties() {
    let cases = [
        (Ranking::RowNumber, "1 2, 2 3"),
        (Ranking::Rank, "2 3"),
        (Ranking::DenseRank, "2 2, 3 3"),
    ];
    for (ranking, expected) in cases {
        let Node::TopN(mut top) = limit(scan("s").select([0]), ascending([0]), 1, 2).node else {
            unreachable!()
        };
        top.ranking = ranking;
        top.has_rank = true;
        assert_eq!(result(&Plan::new(Node::TopN(top))), expected);
    }
}

#[test]
fn aggregate_without_keys_has_a_row_for_no_input() {
    let calls = vec![aggregate("count", Vec::new()), aggregate("max", vec![column(0)])];
    assert_eq!(result(&scan("s").filter(Expr::boolean(false)).aggregate(Vec::new(), calls)), "0 -");
}

#[test]
fn pads_set_calls_that_end_early() {
    let calls = [series(number(5), number(5)), series(number(7), number(8))].concat();
    assert_eq!(result(&Plan::unit().expand(calls, true)), "5 7 1, - 8 2");
}

#[test]
fn merges_sessions_that_touch() {
    let times = [Some(0), Some(10), Some(21), None];
    let row = |time: Option<i64>| {
        let value = time.map_or(Datum::Null, |micros| Datum::Timestamp(Timestamp(micros)));
        vec![Expr::literal(value, Type::Timestamp)]
    };
    let gap = Interval { months: 0, days: 0, micros: 10 };
    let shape = WindowShape::Session { gap, partition: Vec::new() };
    let plan = Plan::new(Node::Values(times.map(row).into())).time_window(0, shape);
    assert_eq!(result(&plan), "0 0 20, 10 0 20, 21 21 31, - - -");
}

#[test]
fn enforces_limits() {
    let numbers = || Plan::unit().expand(series(number(1), number(20_000)), false);
    let run = |plan: Plan, limits: Limits| {
        let result = super::run(&plan, &Database::default(), &Context::default(), limits);
        result.map(|rows| rows.len()).map_err(|error| error.state())
    };
    let small = Limits { memory_bytes: 200_000, ..Limits::default() };
    assert_eq!(run(numbers(), small), Err(SqlState::OutOfMemory));
    assert_eq!(run(limit(numbers(), ascending([0]), 0, 3), small), Ok(3));
    let short = Limits { steps: 1000, ..Limits::default() };
    assert_eq!(run(numbers(), short), Err(SqlState::ProgramLimitExceeded));
}
