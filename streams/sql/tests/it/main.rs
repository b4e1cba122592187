//! SQL apps, from their specs to their topics.

mod apps;
mod relations;
mod workers;

use serde_json::{Value, json};
use streams::Topology;
use streams::app::spec::AppSpec;
use streams::app::{Environment, compile_app_in};
use streams_sql::Sql;

const ORDERS: &str = "CREATE SOURCE orders (customer text, amount int);";
const TOTALS: &str = "CREATE MATERIALIZED VIEW totals AS
    SELECT customer, sum(amount) AS total FROM orders GROUP BY customer;";

fn environment() -> Environment<'static> {
    Environment::default().with_sql(&Sql)
}

/// Returns the spec with these statements and the other `fields`.
fn spec(statements: &[&str], mut fields: Value) -> AppSpec {
    fields["sql"] = json!(statements.join("\n"));
    serde_json::from_value(fields).unwrap()
}

fn compile(spec: &AppSpec) -> Topology {
    compile_app_in(spec, environment()).unwrap()
}
