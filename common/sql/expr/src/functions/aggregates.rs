//! The aggregate functions, which [`crate::aggregate`] implements.

use std::slice;

use sql_types::Type;

use super::{
    BOOL, BYTEA, CHAR, DATE, FLOAT4, FLOAT8, INT2, INT4, INT8, INTERVAL, JSONB, NUMERIC, TEXT,
    TIME, TIMESTAMP, TIMESTAMPTZ, array_of,
};
use crate::aggregate::{AggregateKind, BitOperator, Divisor, Regression};
use crate::table::Category;
use crate::{Body, Entry, Param};

/// Returns a query that applies an aggregate to `x`, whose values are 1, 2 and 6.
macro_rules! of_values {
    ($call:literal) => {
        concat!("SELECT ", $call, " FROM (VALUES (1), (2), (6)) t(x)")
    };
}

/// Returns a query that applies an aggregate to two points.
macro_rules! of_points {
    ($name:literal) => {
        concat!("SELECT ", $name, "(y, x) FROM (VALUES (1, 3), (3, 7)) t(x, y)")
    };
}

pub(super) fn register(category: &mut Category) {
    register_totals(category);
    register_extremes(category);
    register_bits(category);
    register_collections(category);
    register_variances(category);
    register_regressions(category);
    register_ordered_sets(category);
}

fn register_totals(category: &mut Category) {
    let count = Body::Aggregate(AggregateKind::Count);
    category
        .add("count", "Counts the rows for `*`, and otherwise the values that are not null.")
        .example(of_values!("count(*)"), "3")
        .overload(&[], INT8, count)
        .overload(&[Param::Any], INT8, count);

    let sum = Body::Aggregate(AggregateKind::Sum);
    let entry = category
        .add("sum", "Adds the values exactly, and rounds only the result for floats.")
        .example(of_values!("sum(x)"), "9")
        .overload(&[INT2], INT8, sum)
        .overload(&[INT4], INT8, sum)
        .overload(&[INT8], NUMERIC, sum);
    same_type(entry, &[FLOAT4, FLOAT8, NUMERIC, INTERVAL], AggregateKind::Sum);

    let entry = category
        .add("avg", "Returns the arithmetic mean.")
        .example(of_values!("avg(x)"), "3.0000000000000000");
    statistic(entry, AggregateKind::Avg);
    same_type(entry, &[INTERVAL], AggregateKind::Avg);
}

fn register_extremes(category: &mut Category) {
    let numbers = [INT2, INT4, INT8, FLOAT4, FLOAT8, NUMERIC];
    let others = [TEXT, CHAR, DATE, TIME, TIMESTAMP, TIMESTAMPTZ, INTERVAL, Param::AnyArray];
    let types = [numbers.as_slice(), others.as_slice()].concat();
    let entry = category.add("min", "Returns the least value.").example(of_values!("min(x)"), "1");
    same_type(entry, &types, AggregateKind::Min);

    let entry =
        category.add("max", "Returns the greatest value.").example(of_values!("max(x)"), "6");
    same_type(entry, &types, AggregateKind::Max);

    let entry = category
        .add("any_value", "Returns one of the values that are not null.")
        .example("SELECT any_value(x) FROM (VALUES (NULL), (2)) t(x)", "2");
    same_type(entry, &[Param::AnyElement], AggregateKind::AnyValue);
}

fn register_bits(category: &mut Category) {
    use BitOperator::{And, Or, Xor};
    let mut add = |name, description, sql, result, types: &[Param], operator| {
        let entry = category.add(name, description).example(sql, result);
        same_type(entry, types, AggregateKind::Bits(operator));
    };
    let all = "Returns whether all values are true.";
    add("bool_and", all, of_values!("bool_and(x > 1)"), "f", &[BOOL], And);
    add("every", all, of_values!("every(x > 0)"), "t", &[BOOL], And);
    add(
        "bool_or",
        "Returns whether any value is true.",
        of_values!("bool_or(x > 1)"),
        "t",
        &[BOOL],
        Or,
    );
    let integers = [INT2, INT4, INT8];
    add("bit_and", "Returns the bitwise AND.", of_values!("bit_and(x)"), "0", &integers, And);
    add("bit_or", "Returns the bitwise OR.", of_values!("bit_or(x)"), "7", &integers, Or);
    add(
        "bit_xor",
        "Returns the bitwise exclusive OR.",
        of_values!("bit_xor(x)"),
        "5",
        &integers,
        Xor,
    );
}

fn register_collections(category: &mut Category) {
    let string_agg = Body::Aggregate(AggregateKind::StringAgg);
    category
        .add("string_agg", "Joins the values that are not null, with a delimiter between them.")
        .example(of_values!("string_agg(x::text, '-' ORDER BY x)"), "1-2-6")
        .overload(&[TEXT, TEXT], TEXT, string_agg)
        .accepts_null()
        .overload(&[BYTEA, BYTEA], BYTEA, string_agg)
        .accepts_null();
    let array_agg = Body::Aggregate(AggregateKind::ArrayAgg);
    category
        .add("array_agg", "Collects the values, including nulls, into an array.")
        .example(of_values!("array_agg(x ORDER BY x DESC)"), "{6,2,1}")
        .overload(&[Param::AnyNonArray], Param::AnyArray, array_agg)
        .accepts_null();
    // `AggregateCall::check_supported` rejects this overload, which exists for type resolution.
    category
        .add("array_agg", "Collects arrays into an array with two dimensions.")
        .overload(&[Param::AnyArray], Param::AnyArray, array_agg)
        .accepts_null();
    category
        .add("jsonb_agg", "Collects the values, including nulls, into a JSON array.")
        .example(of_values!("jsonb_agg(x ORDER BY x)"), "[1, 2, 6]")
        .overload(&[Param::AnyElement], JSONB, Body::Aggregate(AggregateKind::JsonbAgg))
        .accepts_null();
    category
        .add("jsonb_object_agg", "Collects keys and values into a JSON object.")
        .example(of_values!("jsonb_object_agg(x, x > 1)"), r#"{"1": false, "2": true, "6": true}"#)
        .overload(&[Param::Any, Param::Any], JSONB, Body::Aggregate(AggregateKind::JsonbObjectAgg))
        .accepts_null();
}

fn register_variances(category: &mut Category) {
    use AggregateKind::{Stddev, Variance};
    use Divisor::{Population, Sample};
    let mut add = |name, description, sql, result, kind| {
        statistic(category.add(name, description).example(sql, result), kind);
    };
    let description = "Returns the sample variance.";
    add("variance", description, of_values!("variance(x)"), "7.0000000000000000", Variance(Sample));
    add("var_samp", description, of_values!("var_samp(x)"), "7.0000000000000000", Variance(Sample));
    let description = "Returns the population variance.";
    add(
        "var_pop",
        description,
        of_values!("var_pop(x)"),
        "4.6666666666666667",
        Variance(Population),
    );
    let description = "Returns the sample standard deviation.";
    add("stddev", description, of_values!("stddev(x)"), "2.6457513110645906", Stddev(Sample));
    add(
        "stddev_samp",
        description,
        of_values!("stddev_samp(x)"),
        "2.6457513110645906",
        Stddev(Sample),
    );
    let description = "Returns the population standard deviation.";
    add(
        "stddev_pop",
        description,
        of_values!("stddev_pop(x)"),
        "2.1602468994692868",
        Stddev(Population),
    );
}

fn register_regressions(category: &mut Category) {
    use Divisor::{Population, Sample};
    use Regression::{AvgX, AvgY, Correlation, Covariance, Intercept, R2, Slope, Sxx, Sxy, Syy};
    category
        .add("regr_count", "Counts the pairs in which neither value is null.")
        .example(of_points!("regr_count"), "2")
        .overload(&[FLOAT8, FLOAT8], INT8, Body::Aggregate(AggregateKind::Count));
    let mut add = |name, description, sql, result, statistic| {
        let body = Body::Aggregate(AggregateKind::Regression(statistic));
        category.add(name, description).example(sql, result).overload(
            &[FLOAT8, FLOAT8],
            FLOAT8,
            body,
        );
    };
    add("corr", "Returns the correlation coefficient.", of_points!("corr"), "1", Correlation);
    add(
        "covar_pop",
        "Returns the population covariance.",
        of_points!("covar_pop"),
        "2",
        Covariance(Population),
    );
    add(
        "covar_samp",
        "Returns the sample covariance.",
        of_points!("covar_samp"),
        "4",
        Covariance(Sample),
    );
    add("regr_avgx", "Returns the mean of x.", of_points!("regr_avgx"), "2", AvgX);
    add("regr_avgy", "Returns the mean of y.", of_points!("regr_avgy"), "5", AvgY);
    add(
        "regr_slope",
        "Returns the slope of the least-squares line.",
        of_points!("regr_slope"),
        "2",
        Slope,
    );
    add(
        "regr_intercept",
        "Returns the y-intercept of the least-squares line.",
        of_points!("regr_intercept"),
        "1",
        Intercept,
    );
    add("regr_r2", "Returns the squared correlation coefficient.", of_points!("regr_r2"), "1", R2);
    add("regr_sxx", "Sums the squared deviations of x.", of_points!("regr_sxx"), "2", Sxx);
    add("regr_syy", "Sums the squared deviations of y.", of_points!("regr_syy"), "8", Syy);
    add("regr_sxy", "Sums the products of the deviations.", of_points!("regr_sxy"), "4", Sxy);
}

fn register_ordered_sets(category: &mut Category) {
    let continuous = Body::Aggregate(AggregateKind::PercentileCont);
    category
        .add(
            "percentile_cont",
            "Returns the value at a fraction of the order, interpolated between rows.",
        )
        .example(of_values!("percentile_cont(0.75) WITHIN GROUP (ORDER BY x)"), "4")
        .overload(&[FLOAT8, FLOAT8], FLOAT8, continuous)
        .overload(&[FLOAT8, INTERVAL], INTERVAL, continuous)
        .overload(&[array_of(Type::Float8), FLOAT8], array_of(Type::Float8), continuous)
        .overload(&[array_of(Type::Float8), INTERVAL], array_of(Type::Interval), continuous);
    let discrete = Body::Aggregate(AggregateKind::PercentileDisc);
    category
        .add("percentile_disc", "Returns the first value at or after a fraction of the order.")
        .example(of_values!("percentile_disc(0.75) WITHIN GROUP (ORDER BY x)"), "6")
        .overload(&[FLOAT8, Param::AnyElement], Param::AnyElement, discrete)
        .overload(&[array_of(Type::Float8), Param::AnyElement], Param::AnyArray, discrete);
    let entry = category
        .add("mode", "Returns the most frequent value, and the first in the order among several.")
        .example(of_values!("mode() WITHIN GROUP (ORDER BY x % 2)"), "0");
    same_type(entry, &[Param::AnyElement], AggregateKind::Mode);
}

/// Adds overloads that return the type of their argument.
fn same_type(entry: &mut Entry, types: &[Param], kind: AggregateKind) {
    for ty in types {
        entry.overload(slice::from_ref(ty), ty.clone(), Body::Aggregate(kind));
    }
}

/// Adds overloads that return a `numeric` for exact numbers, and a double for floats.
fn statistic(entry: &mut Entry, kind: AggregateKind) {
    for ty in [INT2, INT4, INT8, NUMERIC] {
        entry.overload(&[ty], NUMERIC, Body::Aggregate(kind));
    }
    for ty in [FLOAT4, FLOAT8] {
        entry.overload(&[ty], FLOAT8, Body::Aggregate(kind));
    }
}
