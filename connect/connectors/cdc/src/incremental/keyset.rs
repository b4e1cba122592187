//! SQL for reading a table in ranges of its key.

#[derive(Debug)]
pub(crate) struct Keyset {
    /// The expressions by which rows are sorted.
    pub(crate) columns: Vec<String>,
    /// For each, an expression that returns its value as an SQL literal.
    pub(crate) literals: Vec<String>,
    /// Whether the server uses an index for `(a, b) > (1, 2)`. If not, literals have no commas.
    pub(crate) compares_rows: bool,
    /// Whether `ORDER BY` may ignore the end of a long value, although comparisons do not.
    pub(crate) sorts_by_prefix: bool,
    /// Why no index can serve the queries, if that is known.
    pub(crate) full_scan_reason: Option<String>,
}

impl Keyset {
    /// Returns a query for the literals of the key that follows `skipped` rows.
    pub(super) fn bound(&self, clauses: &str, direction: &str, skipped: usize) -> String {
        let (literals, order) = (self.literals.join(", "), self.order(direction));
        format!("SELECT concat_ws(',', {literals}) FROM {clauses} {order} LIMIT 1 OFFSET {skipped}")
    }

    pub(super) fn order(&self, direction: &str) -> String {
        format!("ORDER BY {} {direction}", self.columns.join(&format!(" {direction}, ")))
    }

    /// Returns a condition that compares the key with `bound`.
    pub(super) fn compare(&self, operator: &str, bound: &str) -> String {
        if self.compares_rows {
            return format!("({}) {operator} ({bound})", self.columns.join(", "));
        }
        let strict = operator.trim_end_matches('=');
        let pairs = self.columns.iter().rev().zip(bound.rsplit(','));
        pairs.fold(String::new(), |rest, (column, value)| match &*rest {
            "" => format!("{column} {operator} {value}"),
            _ => format!("({column} {strict} {value} OR {column} = {value} AND {rest})"),
        })
    }
}
