//! Queries over more rows than fit in their memory.

use std::cell::{Cell, RefCell};
use std::sync::Arc;

use sql_expr::Context;
use sql_expr::user::UserFunction;
use sql_types::{Datum, Error, Result, SqlState, text};

use crate::execute::{self, Limits, Row, Scan, Sources};
use crate::{Catalog, Plan, Query, Relation};

const RELATIONS: &str = "
    CREATE SOURCE large (n bigint, digit bigint);
    CREATE SOURCE small (n bigint, digit bigint);";
const LARGE_ROWS: i64 = 30_000;
const SMALL_ROWS: i64 = 5;
/// Enough for about a tenth of `large`.
const TIGHT: Limits = Limits { memory_bytes: 128 << 10, steps: u64::MAX };

/// Generates rows whose `n` counts from 0, and records how they are read.
#[derive(Default)]
struct Numbers {
    large_rows_read: Cell<i64>,
    filters: RefCell<Vec<String>>,
    /// Whether the query is cancelled as soon as it has read all of `large`.
    cancels_after_scan: bool,
}

impl Catalog for Numbers {
    fn topic(&self, _: &str) -> Result<Option<Relation>> {
        Ok(None)
    }

    fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

impl Sources for Numbers {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        self.filters.borrow_mut().extend(scan.filter.map(ToString::to_string));
        let is_large = scan.relation.name == "large";
        for n in 0..if is_large { LARGE_ROWS } else { SMALL_ROWS } {
            let values = [n, n % 10];
            sink(&scan.columns.iter().map(|&column| values[column].into()).collect::<Row>())?;
            self.large_rows_read.update(|count| count + i64::from(is_large));
        }
        Ok(())
    }

    fn check_interrupt(&self) -> Result<()> {
        if self.cancels_after_scan && self.large_rows_read.get() >= LARGE_ROWS {
            return Err(Error::new(SqlState::QueryCanceled, "cancelled"));
        }
        Ok(())
    }
}

impl Numbers {
    fn query(&self, sql: &str, limits: Limits) -> Result<String> {
        let context = Context::default();
        let mut rows = Vec::new();
        execute::stream(&plan(sql), self, &context, limits, &mut |row| {
            let values = row.iter().map(|value| text::to_string(value, context.zone()));
            rows.push(values.collect::<Result<Vec<_>>>()?.join(" "));
            Ok(())
        })?;
        Ok(rows.join(", "))
    }
}

pub(super) fn plan(sql: &str) -> Plan {
    Query::compile(&format!("{RELATIONS}{sql}"), &Numbers::default()).unwrap().plan
}

#[test]
fn holds_only_groups_top_rows_and_the_small_input_of_a_join() {
    for (sql, expected) in [
        ("SELECT count(*), sum(n), min(n), max(n) FROM large", "30000 449985000 0 29999"),
        ("SELECT max(n) FROM large GROUP BY digit % 2 ORDER BY 1", "29998, 29999"),
        ("SELECT count(DISTINCT digit) FROM large", "10"),
        ("SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY digit) FROM large", "4.5"),
        ("SELECT n FROM large ORDER BY n DESC LIMIT 2 OFFSET 1", "29998, 29997"),
        (
            "SELECT sum(n) FROM (SELECT n, rank() OVER (PARTITION BY digit ORDER BY n DESC) \
             FROM large) r WHERE rank = 1",
            "299945",
        ),
        ("SELECT count(a) FROM (SELECT array_agg(n) OVER () a FROM large WHERE n < 300) w", "300"),
        ("SELECT count(*) FROM large JOIN small USING (digit)", "15000"),
        ("SELECT count(*) FROM small JOIN large USING (digit)", "15000"),
        ("SELECT count(*) FROM small FULL JOIN large USING (n)", "30000"),
        ("SELECT count(*) FROM small WHERE n - 2 IN (SELECT n FROM large)", "3"),
        ("SELECT count(*) FROM small WHERE n - 2 NOT IN (SELECT n FROM large)", "2"),
    ] {
        assert_eq!(Numbers::default().query(sql, TIGHT).as_deref(), Ok(expected), "{sql}");
    }
}

#[test]
fn names_the_memory_limit_that_an_operator_exceeds() {
    for sql in [
        "SELECT n FROM large ORDER BY n",
        "SELECT n FROM large ORDER BY n LIMIT 29000",
        "SELECT DISTINCT n FROM large",
        "SELECT count(DISTINCT n) FROM large",
        "SELECT array_agg(n) FROM large",
        "SELECT max(repeat('x', 300000) || n) FROM small GROUP BY digit",
        "SELECT sum(n) OVER (ORDER BY n) FROM large",
        "SELECT array_agg(n) OVER (ORDER BY n) FROM large WHERE n < 1000",
        "SELECT count(*) FROM large a JOIN large b USING (n)",
        "WITH RECURSIVE r AS (SELECT 1 AS n UNION SELECT n + 1 FROM r) SELECT count(*) FROM r",
    ] {
        let limits = Limits { memory_bytes: 1 << 20, ..Limits::default() };
        let error = Numbers::default().query(sql, limits).unwrap_err();
        assert_eq!(error.message(), "the query exceeds the memory limit of 1 MiB", "{sql}");
    }
}

#[test]
fn stops_a_scan_that_has_returned_enough_rows() {
    for (sql, expected) in [
        ("SELECT n FROM large WHERE digit = 1 LIMIT 2 OFFSET 1", "11, 21"),
        ("SELECT n FROM large LIMIT 0", ""),
        ("SELECT * FROM large a JOIN large b USING (n) WHERE 1 = 0", ""),
        ("SELECT n FROM large WHERE 1 / n > 0 GROUP BY n HAVING NULL < count(*)", ""),
        ("SELECT n FROM (SELECT n FROM large LIMIT 9) l LIMIT 2", "0, 1"),
        ("(SELECT n FROM large LIMIT 1) UNION ALL (SELECT n FROM large LIMIT 1)", "0, 0"),
        ("SELECT large.n FROM large JOIN small USING (digit) LIMIT 1", "0"),
        ("SELECT EXISTS (SELECT FROM large WHERE n > 5)", "t"),
        ("SELECT count(*) FROM small WHERE NOT EXISTS (SELECT FROM large)", "0"),
        ("SELECT n FROM (VALUES (3)) v (n) WHERE n IN (SELECT digit FROM large)", "3"),
        ("SELECT * FROM generate_series(1, 1000000000000) LIMIT 2", "1, 2"),
    ] {
        let numbers = Numbers::default();
        assert_eq!(numbers.query(sql, TIGHT).as_deref(), Ok(expected), "{sql}");
        assert!(numbers.large_rows_read.get() < 30, "{sql}");
    }
}

#[test]
fn references_to_a_limited_query_have_the_same_rows() {
    let plan = plan("WITH l AS (SELECT n FROM large LIMIT 3) SELECT * FROM l a JOIN l b USING (n)");
    assert!(!plan.to_string().contains("Limit"), "{plan}");
}

#[test]
fn passes_the_filter_to_the_source_unless_it_is_volatile() {
    let numbers = Numbers::default();
    let sql = "SELECT count(*) FROM small WHERE digit < 2 UNION ALL \
               SELECT count(*) FROM small WHERE random() < 2";
    assert_eq!(numbers.query(sql, TIGHT).as_deref(), Ok("2, 5"));
    assert_eq!(numbers.filters.into_inner(), ["#0 < 2::bigint"]);
}

#[test]
fn scans_once_for_nested_loops_and_recursion() {
    for (sql, expected) in [
        (
            "SELECT (SELECT count(*) FROM large WHERE large.n < small.n + floor(random())) \
             FROM small ORDER BY 1",
            "0, 1, 2, 3, 4",
        ),
        (
            "WITH RECURSIVE r (n) AS (SELECT 1::bigint UNION \
             SELECT large.n FROM r JOIN large ON large.n = r.n * 100) SELECT n FROM r",
            "1, 100, 10000",
        ),
    ] {
        let numbers = Numbers::default();
        assert_eq!(numbers.query(sql, Limits::default()).as_deref(), Ok(expected), "{sql}");
        assert_eq!(numbers.large_rows_read.get(), LARGE_ROWS, "{sql}");
    }
}

#[test]
fn sorts_more_rows_than_one_run() {
    let sql = "SELECT n * 7919 % 30000 FROM large ORDER BY 1";
    let expected: Vec<_> = (0..LARGE_ROWS).map(|n| n.to_string()).collect();
    assert_eq!(Numbers::default().query(sql, Limits::default()), Ok(expected.join(", ")));
}

#[test]
fn interrupts_work_that_follows_the_scan() {
    for sql in [
        "SELECT array_length(array_agg(n), 1) FROM large",
        "SELECT count(*) FROM large a, large b",
        "SELECT count(*) FROM (SELECT count(*) FROM large) c, generate_series(c.count, 1e15::bigint)",
        "WITH RECURSIVE r (n) AS (SELECT count(*) FROM large UNION ALL SELECT n FROM r) \
         SELECT count(*) FROM r",
    ] {
        let numbers = Numbers { cancels_after_scan: true, ..Numbers::default() };
        let state = numbers.query(sql, Limits::default()).map_err(|error| error.state());
        assert_eq!(state, Err(SqlState::QueryCanceled), "{sql}");
    }
}
