use sql_types::Order;

use super::Bound::{CurrentRow, Following, Preceding, UnboundedFollowing, UnboundedPreceding};
use super::Offset::Count;
use super::Units::{Groups, Range, Rows};
use super::*;
use crate::aggregate::tests::{call, outcome, values};
use crate::{ExprKind, Param, Table};

fn evaluate(function: WindowFunction, frame: Frame) -> String {
    let values = values("1,2,2,5,2147483647,NULL", &Type::Int4);
    let rows: Vec<_> = values.chunks(1).collect();
    let order = [SortKey { column: 0, order: Order::ASCENDING }];
    let call = WindowCall { function, frame, ty: Type::Int4 };
    let results = compute(&call, &rows, &order, &Context::default()).unwrap();
    results.into_iter().map(|result| outcome(Ok(result))).collect::<Vec<_>>().join(" ")
}

fn column() -> Expr {
    Expr::column(0, Type::Int4)
}

fn literal(value: i32) -> Expr {
    Expr::literal(value, Type::Int4)
}

fn range(operator: &str, offset: i32) -> Offset {
    let params = vec![Param::Exact(Type::Int4); 2];
    let mut overloads = Table::get().overloads(operator).into_iter();
    let function = overloads.find(|function| function.params == params).unwrap();
    let args = vec![column(), literal(offset)];
    Offset::Range(Expr::new(ExprKind::Call { function, args }, Type::Int4))
}

fn builtin(name: &str, args: Vec<Expr>) -> WindowFunction {
    let mut overloads = Table::get().overloads(name).into_iter();
    let function = overloads.find(|function| function.params.len() == args.len()).unwrap();
    WindowFunction::Builtin { function, args }
}

fn default_frame() -> Frame {
    Frame { units: Range, start: UnboundedPreceding, end: CurrentRow }
}

#[test]
fn aggregates_over_frames_have_postgresql_results() {
    for (name, units, start, end, expected) in [
        ("sum", Range, UnboundedPreceding, CurrentRow, "1 5 5 10 2147483657 2147483657"),
        (
            "sum",
            Rows,
            Preceding(Count(1)),
            Following(Count(1)),
            "3 5 9 2147483654 2147483652 2147483647",
        ),
        ("sum", Rows, Preceding(Count(3)), Preceding(Count(2)), "NULL NULL 1 3 4 7"),
        ("count", Groups, Following(Count(1)), Following(Count(2)), "3 2 2 1 0 0"),
        ("max", Rows, Preceding(Count(2)), Preceding(Count(1)), "NULL 1 2 2 5 2147483647"),
        ("min", Groups, CurrentRow, UnboundedFollowing, "1 2 2 5 2147483647 NULL"),
        (
            "array_agg",
            Rows,
            Preceding(Count(1)),
            CurrentRow,
            "{1} {1,2} {2,2} {2,5} {5,2147483647} {2147483647,NULL}",
        ),
        ("count", Range, Preceding(range("-", 1)), Following(range("+", 2)), "3 3 3 1 1 0"),
        ("min", Range, Following(range("+", 1)), Following(range("+", 3)), "2 5 5 NULL NULL NULL"),
    ] {
        let function = WindowFunction::Aggregate(call(name, &[Type::Int4]));
        let frame = Frame { units, start, end };
        assert_eq!(evaluate(function, frame.clone()), expected, "{name} {frame}");
    }
}

#[test]
fn builtins_have_postgresql_results() {
    for (name, args, expected) in [
        ("rank", vec![], "1 2 2 4 5 6"),
        ("dense_rank", vec![], "1 2 2 3 4 5"),
        ("percent_rank", vec![], "0 0.2 0.2 0.6 0.8 1"),
        ("ntile", vec![literal(4)], "1 1 2 2 3 4"),
        ("ntile", vec![literal(100)], "1 2 3 4 5 6"),
        ("lag", vec![column(), literal(-3), literal(0)], "5 2147483647 NULL 0 0 0"),
        ("nth_value", vec![column(), literal(3)], "NULL 2 2 2 2 2"),
    ] {
        assert_eq!(evaluate(builtin(name, args), default_frame()), expected, "{name}");
    }
}

#[test]
fn reach_of_lag_follows_the_sign_of_its_offset() {
    let reach = |offset| {
        let function = builtin("lag", vec![column(), offset]);
        WindowCall { function, frame: default_frame(), ty: Type::Int4 }.reach()
    };
    assert_eq!(reach(literal(2)), Reach { preceding: Some(2), following: Some(0) });
    assert_eq!(reach(literal(-2)), Reach { preceding: Some(0), following: Some(2) });
    assert_eq!(reach(column()), Reach::UNBOUNDED);
}
