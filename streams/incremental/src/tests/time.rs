//! Views that depend on time, composed in pairs and compared with the batch executor.

use sql::relation::Definition;
use sql::{Program, execute};
use sql_types::{Datum, Timestamp};

use super::{Contents, Harness, NoCatalog, plan};
use crate::{Retention, StoreId};

/// `history` has each version of `rates`, for the batch executor.
const RELATIONS: &str = "
    CREATE SOURCE l (k int, n int, ts timestamp, WATERMARK FOR ts AS ts - interval '6 s');
    CREATE SOURCE r (k int, n int, ts timestamp, WATERMARK FOR ts AS ts - interval '6 s');
    CREATE TABLE rates (
        k int PRIMARY KEY, n int, ts timestamp, WATERMARK FOR ts AS ts - interval '6 s');
    CREATE SOURCE history (k int, n int, ts timestamp);";
const DELAY_SECONDS: i32 = 6;
const KEYS: i32 = 3;
/// An interval join keeps one counter per input in each of the three tasks.
const MAX_PERMANENT_KEYS: usize = 6;

/// Queries from `$`, which has the columns `k`, `n` and `ts`, to rows of the same columns. Each
/// keeps the watermark of `ts`.
const STAGES: &[&str] = &[
    "SELECT k, sum(n)::int AS n, window_start AS ts FROM TUMBLE($, ts, interval '4 s')
     GROUP BY k, window_start, window_end",
    "SELECT k, count(*)::int AS n, window_end AS ts
     FROM HOP($, ts, interval '4 s', interval '6 s', interval '1 s') GROUP BY k, window_end",
    "SELECT min(k) AS k, count(DISTINCT n)::int AS n, window_start AS ts
     FROM HOP($, ts, interval '2 s', interval '4 s') GROUP BY window_start",
    "SELECT k, max(n) AS n, window_end AS ts
     FROM SESSION(TABLE $ PARTITION BY k, ts, interval '3 s') GROUP BY k, window_start, window_end",
    "SELECT DISTINCT k, n % 2 AS n,
         date_bin('3 s', ts - interval '1 s', timestamp '2020-01-01') AS ts FROM $",
    "SELECT a.k, a.n + r.n AS n, r.ts FROM $ a
     JOIN r ON a.k = r.k AND r.ts BETWEEN a.ts - interval '2 s' AND a.ts + interval '3 s'",
    "SELECT a.k, r.n, a.ts FROM $ a
     LEFT JOIN r ON a.k = r.k AND r.ts > a.ts AND r.ts < a.ts + interval '4 s'",
    "SELECT * FROM r WHERE NOT EXISTS (SELECT FROM $ a
         WHERE a.k = r.k AND a.ts BETWEEN r.ts - interval '3 s' AND r.ts - interval '1 s')",
    "SELECT b.k, a.n, b.window_end AS ts FROM TUMBLE($, ts, interval '3 s') a
     RIGHT JOIN TUMBLE(r, ts, interval '3 s') b
         ON a.k = b.k AND a.window_start = b.window_start AND a.window_end = b.window_end",
    "SELECT k, n, window_end AS ts FROM (
         SELECT *, rank() OVER (PARTITION BY window_end ORDER BY n DESC, k) AS place
         FROM TUMBLE($, ts, interval '5 s')) ranked WHERE place <= 2",
    "SELECT DISTINCT ON (k, n) k, n, ts FROM $ ORDER BY k, n, ts",
    "SELECT k, (sum(n) OVER (PARTITION BY k ORDER BY ts RANGE interval '3 s' PRECEDING))::int AS n,
         ts FROM $",
    "SELECT k, n, ts FROM $ UNION ALL SELECT k, n, ts + interval '2 s' FROM r",
    TEMPORAL_JOIN,
];

const TEMPORAL_JOIN: &str = "SELECT a.k, rates.n, a.ts FROM $ a
    LEFT JOIN rates FOR SYSTEM_TIME AS OF a.ts ON a.k = rates.k";
const TEMPORAL_JOIN_IN_BATCH: &str = "SELECT a.k, (
        SELECT h.n FROM history h WHERE h.k = a.k AND h.ts <= a.ts ORDER BY h.ts DESC LIMIT 1
    ) AS n, a.ts FROM $ a";

/// Stages whose results have no watermark.
const LAST_STAGES: &[&str] = &[
    "SELECT * FROM $ WHERE ts > now() - interval '9 s' AND ts <= now() - interval '2 s'",
    "SELECT coalesce(a.k, r.k) AS k, r.n, a.ts FROM $ a
     FULL JOIN r ON a.k = r.k AND r.ts BETWEEN a.ts AND a.ts + interval '2 s'",
];

fn program(first: &str, second: &str, suffix: &str) -> String {
    let first = first.replace('$', "l");
    let second = second.replace('$', "earlier");
    format!("{RELATIONS} CREATE MATERIALIZED VIEW v AS WITH earlier AS ({first}) {second} {suffix}")
}

fn time(seconds: i32) -> Timestamp {
    Timestamp((1_600_000_000 + i64::from(seconds)) * 1_000_000)
}

/// A view, and the input that it has received.
struct Comparison {
    harness: Harness,
    reference: Program,
    contents: Contents,
    random: fastrand::Rng,
    seconds: i32,
}

impl Comparison {
    /// Appends a row that can be exactly at the watermark of its partition, but not behind it.
    fn append(&mut self) {
        self.seconds += self.random.i32(0..2);
        let seconds = self.seconds - self.random.i32(0..=DELAY_SECONDS);
        let key = self.random.i32(0..KEYS);
        let row = vec![key.into(), self.random.i32(0..5).into(), Datum::Timestamp(time(seconds))];
        let name = ["l", "l", "r", "r", "rates"][self.random.usize(..5)];
        let Some(source) = self.harness.driver.source(name) else { return };
        if name == "rates" {
            self.harness.driver.append(source, key.cast_unsigned(), &row, 1);
            let versions = self.contents.0.entry("history".to_owned()).or_default();
            versions.insert(seconds * KEYS + key, row);
        } else {
            self.harness.driver.append(source, self.random.u32(..), &row, 1);
            let rows = self.contents.0.entry(name.to_owned()).or_default();
            rows.insert(rows.len() as i32, row);
        }
    }

    fn compare(&mut self) -> Result<(), String> {
        let Definition::View(view) = &self.reference.sinks[0].view.definition else {
            unreachable!()
        };
        let mut context = sql_expr::Context::default();
        context.set_now(time(self.seconds));
        let limits = execute::Limits::default();
        let mut expected = execute::run(&view.plan, &self.contents, &context, limits).unwrap();
        expected.sort_by(|left, right| execute::compare_rows(&[], left, right));
        let expected: Vec<_> = expected.iter().map(|row| self.harness.format(row)).collect();
        let rows = self.harness.rows("v");
        let rejections = self.harness.rejections();
        if rows == expected && rejections.is_empty() {
            return Ok(());
        }
        Err(format!("rows {rows:?}\nexpected {expected:?}\nrejections {rejections:?}"))
    }

    fn check_expired(&self) -> Result<(), String> {
        let driver = &self.harness.driver;
        for (index, store) in driver.dataflow().stores.iter().enumerate() {
            let keys = driver.stored_keys(StoreId(index));
            if store.retention == Retention::Watermark && keys > MAX_PERMANENT_KEYS {
                return Err(format!("{} keeps {keys} keys", store.name));
            }
        }
        Ok(())
    }
}

/// `seed` must be even, which selects a cache of a few entries.
fn check_pair(first: &str, second: &str, suffix: &str, seed: u64) -> Result<(), String> {
    let in_batch = |stage| if stage == TEMPORAL_JOIN { TEMPORAL_JOIN_IN_BATCH } else { stage };
    let reference = program(in_batch(first), in_batch(second), "");
    let dataflow = plan(&program(first, second, suffix)).map_err(|error| error.to_string())?;
    let mut comparison = Comparison {
        harness: Harness::start(dataflow, seed),
        reference: Program::compile(&reference, &NoCatalog).unwrap(),
        contents: Contents::default(),
        random: fastrand::Rng::with_seed(seed),
        seconds: 0,
    };
    let waits = !suffix.is_empty() || first == TEMPORAL_JOIN || second == TEMPORAL_JOIN;
    for _ in 0..5 {
        for _ in 0..20 {
            comparison.append();
            comparison.harness.driver.set_clock(time(comparison.seconds));
            for _ in 0..comparison.random.usize(..12) {
                comparison.harness.driver.step().unwrap();
            }
        }
        if !waits {
            comparison.compare()?;
        }
    }
    // The watermark is finite, so a row that only the end of the input releases is missing.
    comparison.harness.driver.advance_watermarks(time(comparison.seconds + 60)).unwrap();
    comparison.compare()?;
    comparison.check_expired()
}

#[test]
fn pairs_of_time_based_views_equal_their_queries() {
    let mut seed = 0;
    let mut failures = Vec::new();
    let stages = || STAGES.iter().chain(LAST_STAGES);
    for (first, second) in stages().flat_map(|first| stages().map(move |second| (*first, *second)))
    {
        let has_watermark = STAGES.contains(&first);
        if second == TEMPORAL_JOIN && !has_watermark {
            continue;
        }
        let mut suffixes = vec![""];
        if has_watermark && STAGES.contains(&second) {
            suffixes.push("EMIT ON WINDOW CLOSE");
        }
        for suffix in suffixes {
            seed += 2;
            if let Err(error) = check_pair(first, second, suffix, seed) {
                failures.push(format!("seed {seed}: {first}\nthen {second} {suffix}\n{error}"));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

#[test]
fn temporal_join_finds_a_key_that_was_inserted_again_after_its_deletion() {
    let sql = format!(
        "{RELATIONS} CREATE MATERIALIZED VIEW v AS
         SELECT rates.n FROM l JOIN rates FOR SYSTEM_TIME AS OF l.ts ON l.k = rates.k"
    );
    let mut app = Harness::new(&sql, 0);
    app.insert("rates", "1, 10, 2020-01-01 00:00:00").insert("rates", "2, 20, 2020-01-01 00:00:30");
    app.delete("rates", "1").insert("rates", "1, 11, 2020-01-01 00:00:29");
    app.advance("2020-01-01 00:01").insert("l", "1, 0, 2020-01-01 00:02");
    assert_eq!(app.advance("2020-01-01 00:03").rows("v"), ["11"]);
}

#[test]
fn clock_filter_keeps_the_watermarks_of_the_operators_before_it() {
    let recent = LAST_STAGES[0];
    for stage in STAGES {
        let retentions = |second| -> Vec<_> {
            let dataflow = plan(&program(stage, second, "")).unwrap();
            let stores = dataflow.stores.into_iter();
            let expiring = stores.filter(|store| store.retention == Retention::Watermark);
            expiring.map(|store| store.name).filter(|name| !name.contains("sink")).collect()
        };
        assert_eq!(retentions(recent), retentions("SELECT * FROM $"), "{stage}");
    }
}
