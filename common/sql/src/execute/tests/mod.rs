mod large_inputs;

use fastrand::Rng;
use sql_expr::aggregate::compute;
use sql_expr::{Context, Expr};
use sql_types::{Datum, Interval, Numeric, Result, SqlState, Timestamp, Type};

use super::{Limits, Row, Scan, Sources, compare_rows};
use crate::optimize::testing::*;
use crate::plan::{JoinKey, JoinKind, JoinMode, Node, Ranking, WindowShape};
use crate::{Plan, Relation};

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

/// Makes a join hold the relation with this name.
struct Holding<'a>(&'a Database, &'a str);

impl Sources for Holding<'_> {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        self.0.scan(scan, sink)
    }

    fn estimate_rows(&self, relation: &Relation) -> Option<u64> {
        (relation.name == self.1).then_some(1)
    }
}

#[test]
fn join_has_the_same_rows_whichever_input_it_holds() {
    use JoinKind::{Anti, Full, Inner, Left, Right, Semi};
    let mut random = Rng::with_seed(1);
    for _ in 0..2000 {
        let database = Database::random(&mut random);
        let kind = random.choice([Inner, Left, Right, Full, Semi, Anti]).unwrap();
        let condition =
            if random.bool() { less(column(1), column(4)) } else { Expr::boolean(true) };
        let mut plan = join(scan("s"), kind, scan("t"), condition);
        let Node::Join(join) = &mut plan.node else { unreachable!() };
        let key = JoinKey { left: 0, right: 2, matches_null: random.bool() };
        join.keys.extend(random.bool().then_some(key));
        let [left, right] = ["s", "t"].map(|held| {
            let sources = Holding(&database, held);
            let mut rows =
                super::run(&plan, &sources, &Context::default(), Limits::default()).unwrap();
            rows.sort_by(|left, right| compare_rows(&[], left, right));
            rows
        });
        assert_eq!(left, right, "{plan}");
        if let Node::Join(join) = &mut plan.node
            && !matches!(kind, Right | Full)
        {
            join.mode = JoinMode::Dependent { scope: 0 };
            assert_eq!(database.run(&plan), Ok(left), "{plan}");
        }
    }
}

#[test]
fn aggregates_have_the_results_of_views() {
    let texts = ["1", "1.0", "1.00", "-2.5", "-2.50", "NaN", "7"];
    let mut random = Rng::with_seed(1);
    let sql = |call: &str| format!("SELECT {call} FROM (SELECT 1.5 AS x, random()) v");
    for call in [
        "count(DISTINCT x)",
        "sum(x)",
        "sum(DISTINCT x)",
        "min(x)",
        "max(DISTINCT x)",
        "array_agg(x ORDER BY -x DESC)",
        "array_agg(DISTINCT x ORDER BY x DESC)",
        "mode() WITHIN GROUP (ORDER BY x)",
        "percentile_disc(0.5) WITHIN GROUP (ORDER BY x)",
    ] {
        let mut plan = large_inputs::plan(&sql(call));
        let Node::Aggregate(aggregate) = &mut plan.node else { panic!("{plan}") };
        let call = aggregate.calls[0].clone();
        for _ in 0..50 {
            let value =
                |_| Datum::from(texts.get(random.usize(..8)).map(|it| Numeric::parse(it).unwrap()));
            let values: Row = (0..12).map(value).collect();
            let rows: Vec<_> = values.chunks(1).collect();
            let expected = compute(&call, &rows, &Context::default()).unwrap();
            let literal = |value: &Datum| vec![Expr::literal(value.clone(), Type::Numeric)];
            let input = Plan::new(Node::Values(values.iter().map(literal).collect()));
            let result = Database::default().run(&input.aggregate(Vec::new(), vec![call.clone()]));
            assert_eq!(result, Ok(vec![vec![expected]]), "{call} of {values:?}");
        }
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
