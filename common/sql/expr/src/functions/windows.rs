//! The window functions, which [`crate::window`] implements.

use super::{FLOAT8, INT4, INT8};
use crate::Param::{AnyCompatible, AnyElement};
use crate::table::Category;
use crate::window::WindowKind;
use crate::{Body, Entry, Param};

/// Returns a query that applies a function to four rows, of which two are peers.
macro_rules! over_values {
    ($call:literal) => {
        concat!(
            "SELECT ",
            $call,
            " OVER (ORDER BY x) AS y FROM (VALUES (10), (20), (20), (30)) t(x) ORDER BY x, y"
        )
    };
}

pub(super) fn register(category: &mut Category) {
    register_ranks(category);
    register_values(category);
}

fn register_ranks(category: &mut Category) {
    let entry = category
        .add("row_number", "Returns the number of the row in its partition, starting at 1.")
        .example(over_values!("row_number()"), "1, 2, 3, 4");
    overload(entry, &[], INT8, WindowKind::RowNumber);

    let entry = category
        .add("rank", "Returns the row number of the first row that sorts equal to this one.")
        .example(over_values!("rank()"), "1, 2, 2, 4");
    overload(entry, &[], INT8, WindowKind::Rank);

    let entry = category
        .add("dense_rank", "Returns the rank without gaps after rows that sort equal.")
        .example(over_values!("dense_rank()"), "1, 2, 2, 3");
    overload(entry, &[], INT8, WindowKind::DenseRank);

    let entry = category
        .add("percent_rank", "Returns the fraction of the other rows that sort before this one.")
        .example(over_values!("percent_rank()"), "0, 0.3333333333333333, 0.3333333333333333, 1");
    overload(entry, &[], FLOAT8, WindowKind::PercentRank);

    let entry = category
        .add("cume_dist", "Returns the fraction of all rows that do not sort after this one.")
        .example(over_values!("cume_dist()"), "0.25, 0.75, 0.75, 1");
    overload(entry, &[], FLOAT8, WindowKind::CumeDist);

    let entry = category
        .add("ntile", "Divides the partition into a number of buckets, and returns the row's.")
        .example(over_values!("ntile(3)"), "1, 1, 2, 3");
    overload(entry, &[INT4], INT4, WindowKind::Ntile);
}

fn register_values(category: &mut Category) {
    let entry = category
        .add("lag", "Returns the value of an earlier row, by default the previous, or a default.")
        .example(over_values!("lag(x)"), "NULL, 10, 20, 20");
    neighbor_overloads(entry, WindowKind::Lag);

    let entry = category
        .add("lead", "Returns the value of a later row, by default the next, or a default.")
        .example(over_values!("lead(x, 1, 0)"), "20, 20, 30, 0");
    neighbor_overloads(entry, WindowKind::Lead);

    let entry = category
        .add("first_value", "Returns the value of the first row of the frame.")
        .example(over_values!("first_value(x)"), "10, 10, 10, 10");
    overload(entry, &[AnyElement], AnyElement, WindowKind::FirstValue);

    let entry = category
        .add("last_value", "Returns the value of the last row of the frame.")
        .example(over_values!("last_value(x)"), "10, 20, 20, 30");
    overload(entry, &[AnyElement], AnyElement, WindowKind::LastValue);

    let entry = category
        .add("nth_value", "Returns the value of the row of the frame with a number, starting at 1.")
        .example(over_values!("nth_value(x, 2)"), "NULL, 20, 20, 20");
    overload(entry, &[AnyElement, INT4], AnyElement, WindowKind::NthValue);
}

fn neighbor_overloads(entry: &mut Entry, kind: WindowKind) {
    overload(entry, &[AnyElement], AnyElement, kind);
    overload(entry, &[AnyElement, INT4], AnyElement, kind);
    overload(entry, &[AnyCompatible, INT4, AnyCompatible], AnyCompatible, kind);
}

fn overload(entry: &mut Entry, params: &[Param], returns: Param, kind: WindowKind) {
    entry.overload(params, returns, Body::Window(kind)).accepts_null();
}
