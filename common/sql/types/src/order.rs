//! Sort orders.

use std::cmp::Ordering;

use crate::Datum;

/// The order of one column of an `ORDER BY`. The default is `ASC NULLS LAST`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Order {
    pub is_descending: bool,
    pub nulls_first: bool,
}

impl Order {
    pub const ASCENDING: Self = Self { is_descending: false, nulls_first: false };
    pub const DESCENDING: Self = Self { is_descending: true, nulls_first: true };

    pub fn compare(self, left: &Datum, right: &Datum) -> Ordering {
        let is_reversed =
            if left.is_null() || right.is_null() { self.nulls_first } else { self.is_descending };
        let ordering = left.sql_cmp(right);
        if is_reversed { ordering.reverse() } else { ordering }
    }
}
