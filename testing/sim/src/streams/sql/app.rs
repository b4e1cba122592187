//! The simulated apps. Every column that the oracle compares is an integer.

use std::sync::Arc;

use serde_json::json;
use streams::Topology;
use streams::app::{Environment, compile_app_in};
use streams_sql::Sql;

use crate::streams::{one_in, pick};

pub(super) const CUSTOMERS: &str = "customers";
pub(super) const ORDERS: &str = "orders";
pub(super) const CLICKS: &str = "clicks";
pub(super) const TRANSFERS: &str = "transfers";
pub(super) const RESULTS: &str = "results";
pub(super) const TOPICS: [&str; 5] = [CUSTOMERS, ORDERS, CLICKS, TRANSFERS, RESULTS];

/// The number of orders that [`View::TopOrders`] keeps for each customer.
pub(super) const TOP: usize = 2;
pub(super) const WINDOW_MS: i64 = 2_000;
/// The delay of the watermark.
pub(super) const DELAY_MS: i64 = 3_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum View {
    /// Joins and aggregates two tables whose rows are updated and deleted.
    Revenue,
    /// Ranks the rows of such a table.
    TopOrders,
    /// Counts events in tumbling windows, and writes each window once.
    Visits,
    /// Sums the transfers between accounts in one task, so that every commit is consistent.
    Balances,
}

impl View {
    pub const ALL: [View; 4] = [View::Revenue, View::TopOrders, View::Visits, View::Balances];

    /// Returns the view that `seed` runs.
    pub fn of(seed: u64) -> View {
        View::ALL[seed as usize % View::ALL.len()]
    }

    /// Returns the columns that the oracle computes.
    pub(super) fn columns(self) -> &'static [&'static str] {
        match self {
            View::Revenue => &["region", "n", "total", "largest"],
            View::TopOrders => &["customer", "place", "id", "amount"],
            View::Visits => &["page", "n", "first_ms"],
            View::Balances => &["account", "balance"],
        }
    }

    fn sql(self) -> String {
        let orders =
            format!("CREATE TABLE {ORDERS} (id int PRIMARY KEY, customer int, amount int)");
        match self {
            View::Revenue => format!(
                "{orders};
                CREATE TABLE {CUSTOMERS} (id int PRIMARY KEY, region int);
                CREATE MATERIALIZED VIEW {RESULTS} AS
                SELECT c.region, count(*) AS n, sum(o.amount) AS total, max(o.amount) AS largest
                FROM {ORDERS} o JOIN {CUSTOMERS} c ON c.id = o.customer
                GROUP BY c.region;"
            ),
            View::TopOrders => format!(
                "{orders};
                CREATE MATERIALIZED VIEW {RESULTS} AS
                SELECT customer, place, id, amount FROM (
                    SELECT *,
                        row_number() OVER (PARTITION BY customer ORDER BY amount DESC, id) AS place
                    FROM {ORDERS}
                ) AS ranked
                WHERE place <= {TOP};"
            ),
            View::Visits => format!(
                "CREATE SOURCE {CLICKS} (
                    page int, ms int, ts timestamptz,
                    WATERMARK FOR ts AS ts - INTERVAL '{DELAY_MS} milliseconds'
                ) WITH ('timestamp.unit' = 'milliseconds');
                CREATE MATERIALIZED VIEW {RESULTS} AS
                SELECT page, window_start, count(*) AS n, min(ms) AS first_ms
                FROM TUMBLE({CLICKS}, ts, INTERVAL '{WINDOW_MS} milliseconds')
                GROUP BY page, window_start
                EMIT ON WINDOW CLOSE;"
            ),
            View::Balances => format!(
                "CREATE SOURCE {TRANSFERS} (payer int, payee int, amount int);
                CREATE MATERIALIZED VIEW {RESULTS} AS
                SELECT account, sum(amount) AS balance FROM (
                    SELECT payee AS account, amount FROM {TRANSFERS}
                    UNION ALL
                    SELECT payer, -amount FROM {TRANSFERS}
                ) AS entries
                GROUP BY account;"
            ),
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct App {
    pub view: View,
    pub is_single_task: bool,
    has_standbys: bool,
    /// Always set, because the default depends on the machine's memory. Small values evict state.
    cache_bytes: usize,
}

impl App {
    pub(super) fn random(view: View) -> App {
        App {
            view,
            is_single_task: view == View::Balances || one_in(3),
            has_standbys: one_in(2),
            cache_bytes: pick(&[0, 8 << 10, 1 << 20, 1 << 20]),
        }
    }

    /// Compiles the app. The parser's thread is real, but the whole simulation waits for it.
    pub(super) fn topology(self) -> Result<Arc<Topology>, String> {
        sim_platform::trace(format_args!("{self:?}"));
        let mut processing = json!({
            "cacheMaxBytes": self.cache_bytes,
            "errors": {"deserialization": "stop", "processing": "stop", "production": "stop"},
        });
        if self.is_single_task {
            processing["parallelism"] = 1.into();
        }
        let spec = json!({"sql": self.view.sql(), "processing": processing});
        let spec = serde_json::from_value(spec).map_err(|error| error.to_string())?;
        let topology = compile_app_in(&spec, Environment::default().with_sql(&Sql))
            .map_err(|errors| format!("{errors:?}"))?;
        Ok(Arc::new(if self.has_standbys { topology.with_standby_replicas(1) } else { topology }))
    }
}
