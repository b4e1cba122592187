use sql_types::{Zone, text};

use super::*;
use crate::{Param, Table};

/// Returns a call whose arguments are the first columns.
pub(crate) fn call(name: &str, types: &[Type]) -> AggregateCall {
    let accepts =
        |(param, ty): (&Param, &Type)| !matches!(param, Param::Exact(exact) if exact != ty);
    let mut overloads = Table::get().overloads(name).into_iter();
    let function = overloads
        .find(|function| {
            function.params.len() == types.len() && function.params.iter().zip(types).all(accepts)
        })
        .unwrap();
    let ty = match &function.returns {
        Param::Exact(ty) => ty.clone(),
        Param::AnyArray => types[0].clone().array(),
        _ => types[types.len() - 1].clone(),
    };
    let args =
        types.iter().enumerate().map(|(index, ty)| Expr::column(index, ty.clone())).collect();
    AggregateCall { function, args, is_distinct: false, filter: None, order: Vec::new(), ty }
}

/// Parses values that are separated by commas.
pub(crate) fn values(list: &str, ty: &Type) -> Vec<Datum> {
    let parse = |item: &str| match item {
        "NULL" => Datum::Null,
        _ => text::parse(item, ty, &Zone::default()).unwrap(),
    };
    list.split(',').map(parse).collect()
}

/// Returns the text of a value, or the SQLSTATE of an error.
pub(crate) fn outcome(result: Result<Datum>) -> String {
    match result {
        Ok(Datum::Null) => "NULL".to_owned(),
        Ok(value) => text::to_string(&value, &Zone::default()).unwrap(),
        Err(error) => error.state().code().to_owned(),
    }
}

fn evaluate(call: &AggregateCall, values: &[Datum]) -> String {
    let rows: Vec<_> = values.chunks(call.args.len()).collect();
    outcome(compute(call, &rows, &Context::default()))
}

fn random_value(ty: &Type, rng: &mut fastrand::Rng) -> Datum {
    let list = match ty {
        Type::Int8 => "0,1,-7,9223372036854775807,-9223372036854775808",
        Type::Float8 => "0,-0,0.1,-2.5,1e100,-1e100,5e-324,NaN,Infinity",
        Type::Numeric => "0,1.0,1.00,-2.125,1e50,1e-30,NaN,-Infinity",
        _ => "1 mon,-3 days,1:30",
    };
    rng.choice(values(list, ty)).unwrap()
}

#[test]
fn results_are_those_of_postgresql() {
    for (name, ty, list, expected) in [
        ("sum", Type::Int4, "1,NULL,2147483647", "2147483648"),
        ("sum", Type::Int4, "NULL", "NULL"),
        ("sum", Type::Int8, "9223372036854775807,1", "9223372036854775808"),
        ("sum", Type::Numeric, "1.5,2.250,-3", "0.750"),
        ("sum", Type::Numeric, "1,Infinity,-Infinity", "NaN"),
        ("sum", Type::Float8, "-0,-0", "-0"),
        ("sum", Type::Float8, "1e308,1e308", "22003"),
        ("sum", Type::Float8, "1e-300,1e-300", "2e-300"),
        ("sum", Type::Float4, "0.5,1048576", "1.0485765e+06"),
        ("sum", Type::Interval, "1 mon,-3 days,1:30", "1 mon -3 days +01:30:00"),
        ("avg", Type::Int4, "1,2", "1.5000000000000000"),
        ("avg", Type::Numeric, "1.10,2.205,Infinity", "Infinity"),
        ("avg", Type::Float8, "1,2,4", "2.3333333333333335"),
        ("avg", Type::Interval, "1 mon,1 day", "15 days 12:00:00"),
        ("count", Type::Text, "a,NULL", "1"),
        ("max", Type::Float8, "1,NaN,NULL", "NaN"),
        ("min", Type::Text, "b,a", "a"),
        ("bool_and", Type::Bool, "t,NULL,f", "f"),
        ("bit_and", Type::Int2, "-1,-2", "-2"),
        ("bit_xor", Type::Int8, "-1,5,5", "-1"),
        ("variance", Type::Int4, "1", "NULL"),
        ("var_pop", Type::Numeric, "1.50,1.5", "0"),
        ("stddev", Type::Numeric, "1.5,2.25,10", "4.7059359678318333"),
        ("var_pop", Type::Float8, "1,3", "1"),
        ("var_pop", Type::Float8, "Infinity", "NaN"),
        ("array_agg", Type::Int4, "1,2,NULL", "{1,2,NULL}"),
    ] {
        let values = values(list, &ty);
        assert_eq!(evaluate(&call(name, &[ty]), &values), expected, "{name}({list})");
    }
}

#[test]
fn float_sum_is_exact() {
    let values = values("1e100,0.1,-1e100", &Type::Float8);
    assert_eq!(evaluate(&call("sum", &[Type::Float8]), &values), "0.1");
}

#[test]
fn distinct_merges_values_that_are_only_equal() {
    let call = AggregateCall { is_distinct: true, ..call("sum", &[Type::Numeric]) };
    assert_eq!(evaluate(&call, &values("1.00,2,1.0", &Type::Numeric)), "3.0");
}

#[test]
fn string_agg_puts_each_delimiter_before_its_value() {
    let values = values("a,+,NULL,-,b,NULL,c,;", &Type::Text);
    assert_eq!(evaluate(&call("string_agg", &[Type::Text, Type::Text]), &values), "ab;c");
}

#[test]
fn sorted_aggregates_honor_counts() {
    let context = Context::default();
    let values = values("0.5,1,0.5,4", &Type::Float8);
    let entries = [(&values[..2], 2), (&values[2..], 2)];
    for (name, expected) in [("percentile_cont", "2.5"), ("percentile_disc", "1")] {
        let call = call(name, &[Type::Float8, Type::Float8]);
        assert_eq!(outcome(call.finish_sorted(&entries, &context)), expected);
    }
    let array_agg = call("array_agg", &[Type::Float8]);
    assert_eq!(outcome(array_agg.finish_sorted(&[(&values[..1], u64::MAX)], &context)), "54000");
}

#[test]
fn state_depends_only_on_the_net_values() {
    let mut rng = fastrand::Rng::with_seed(1);
    for call in [
        call("sum", &[Type::Int8]),
        call("sum", &[Type::Float8]),
        call("sum", &[Type::Numeric]),
        call("avg", &[Type::Interval]),
        call("bit_xor", &[Type::Int8]),
        call("stddev", &[Type::Numeric]),
        call("corr", &[Type::Float8, Type::Float8]),
    ] {
        let empty = Accumulator::new(&call).unwrap();
        for _ in 0..20 {
            let mut expected = empty.clone();
            let mut changes = Vec::new();
            for _ in 0..6 {
                let row: Vec<_> =
                    call.args.iter().map(|arg| random_value(&arg.ty, &mut rng)).collect();
                let weight = rng.i64(1..1000);
                if rng.bool() {
                    expected.add(&row, weight).unwrap();
                } else {
                    changes.push((row.clone(), -weight));
                }
                changes.push((row, weight));
            }
            rng.shuffle(&mut changes);
            let mut halves = [empty.clone(), empty.clone()];
            for (row, weight) in &changes {
                halves[rng.usize(..2)].add(row, *weight).unwrap();
            }

            let [mut state, other] = halves;
            let mut bytes = Vec::new();
            other.encode(&mut bytes);
            state.merge(&Accumulator::decode(&mut bytes.as_slice()).unwrap()).unwrap();
            assert_eq!(state, expected, "{call}");
            assert_eq!(state.finish(&call), expected.finish(&call), "{call}");
            state.subtract(&expected).unwrap();
            assert!(state.is_zero(), "{call}");
        }
    }
}

#[test]
fn stored_format_is_stable() {
    let mut state = Accumulator::new(&call("sum", &[Type::Numeric])).unwrap();
    state.add(&values("1.5", &Type::Numeric), 2).unwrap();
    let mut bytes = Vec::new();
    state.encode(&mut bytes);
    assert_eq!(bytes, [1, 5, 2, 5, 16, 5, 4, 5, 60]);
    for length in 0..bytes.len() {
        assert!(Accumulator::decode(&mut &bytes[..length]).is_err());
    }
}

#[test]
fn accumulator_is_small() {
    assert!(size_of::<Accumulator>() <= 48);
}
