//! The order of rows.

use std::cmp::Ordering;

use sql_expr::SortKey;
use sql_types::{Datum, row};

/// Compares two rows by `order` alone. Rows that are equal in it are peers, and share a rank.
pub fn compare_peers(order: &[SortKey], left: &[Datum], right: &[Datum]) -> Ordering {
    let mut orderings = order.iter().map(|k| k.order.compare(&left[k.column], &right[k.column]));
    orderings.find(|ordering| ordering.is_ne()).unwrap_or(Ordering::Equal)
}

/// Compares two rows in a total order, in which only identical rows are equal.
///
/// It compares by `order`, then by all columns as `ASC NULLS LAST`, and then by the bytes of
/// [`row::encode`], which tell `1.0` from `1.00`. The same order results from comparing
/// `key::encode` of the sort keys and of all columns, followed by the encoded row.
pub fn compare_rows(order: &[SortKey], left: &[Datum], right: &[Datum]) -> Ordering {
    compare_peers(order, left, right).then_with(|| {
        let mut orderings = left.iter().zip(right).map(|(left, right)| left.sql_cmp(right));
        match orderings.find(|ordering| ordering.is_ne()) {
            Some(ordering) => ordering,
            None if left == right => Ordering::Equal,
            None => encode(left).cmp(&encode(right)),
        }
    })
}

fn encode(values: &[Datum]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for value in values {
        row::encode(value, &mut bytes);
    }
    bytes
}

#[cfg(test)]
mod tests {
    use sql_types::Order;

    use super::*;

    #[test]
    fn breaks_ties_by_other_columns_and_then_by_representation() {
        let order = [SortKey { column: 1, order: Order::DESCENDING }];
        let row = |first: f64, second: i32| [Datum::from(first), Datum::from(second)];
        assert!(compare_rows(&order, &row(9.0, 2), &row(1.0, 1)).is_lt());
        assert!(compare_peers(&order, &row(9.0, 1), &row(1.0, 1)).is_eq());
        assert!(compare_rows(&order, &row(9.0, 1), &row(1.0, 1)).is_gt());
        assert!(compare_rows(&order, &row(0.0, 1), &row(-0.0, 1)).is_ne());
        assert!(compare_rows(&order, &row(0.0, 1), &row(0.0, 1)).is_eq());
    }
}
