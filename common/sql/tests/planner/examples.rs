//! Evaluates the examples that the function reference shows.

use sql_expr::{Example, Table};

use crate::harness;

#[test]
fn examples_of_functions_have_their_documented_results() {
    let mut failures = Vec::new();
    // The tests of `sql-system` evaluate the examples that need a session.
    let entries = Table::get().entries().iter();
    let entries = entries.filter(|entry| !entry.overloads.iter().any(|it| it.needs_session));
    for Example { sql, result } in entries.filter_map(|entry| entry.example) {
        // The example of an aggregate or a window function is a whole query.
        let query = format!("SELECT {}", sql.strip_prefix("SELECT ").unwrap_or(sql));
        let actual = harness::run(&query).map(|values| values.join(", "));
        if !actual.as_ref().is_ok_and(|actual| actual == result) {
            failures.push(format!("{query}\n  expected {result:?}\n  got {actual:?}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
