//! Queries the system catalog. The expected rows are those of PostgreSQL 15 for the same tables,
//! except for what the crate's documentation describes: comments, roles and privileges.

mod fixture;
mod functions;
mod tables;

use fixture::Session;

/// Compares the rows of each query, separated by `; `, or its SQLSTATE.
#[track_caller]
fn check(cases: &[(&str, &str)]) {
    let session = Session::new();
    for (sql, expected) in cases {
        match session.query(sql, &[]) {
            Ok(rows) => assert_eq!(rows.join("; "), *expected, "{sql}"),
            Err(error) => assert_eq!(error.state().code(), *expected, "{sql}: {error}"),
        }
    }
}
