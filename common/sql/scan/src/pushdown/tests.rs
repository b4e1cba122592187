use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fastrand::Rng;
use sql::execute::{self, Limits, Scan, Sources};
use sql::{Catalog, Program, Query, Relation};
use sql_codec::{Record, RegistryCatalog, RowBuffer, Schemas, Slice, SourceDecoder, raw_relation};
use sql_expr::Context;
use sql_expr::user::UserFunction;
use sql_types::{Datum, Result, Timestamp, Zone};

use super::{Bounds, KeyFilter};
use crate::table::encode_key;

const SEEDS: u64 = 500;
const PARTITIONS: i32 = 3;
const NOW_MS: i64 = 40;
const KEYS: [&[u8]; 4] = [b"a", b"b", b"\xff", br"\xff"];

struct Only(Relation);

impl Catalog for Only {
    fn topic(&self, _: &str) -> Result<Option<Relation>> {
        Ok(Some(self.0.clone()))
    }

    fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

/// Supplies the rows that a function returns for a scan.
struct Supplier<F>(F);

impl<F: Fn(&Scan<'_>) -> Vec<Vec<Datum>>> Sources for Supplier<F> {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        self.0(scan).iter().try_for_each(|row| sink(row))
    }
}

fn run(
    relation: &Relation,
    sql: &str,
    rows: impl Fn(&Scan<'_>) -> Vec<Vec<Datum>>,
) -> Vec<Vec<Datum>> {
    let mut context = Context::default();
    context.set_now(Timestamp(NOW_MS * 1000));
    let query = Query::plan(sql, &Only(relation.clone()), &context, &[]).expect(sql);
    execute::run(&query.plan, &Supplier(rows), &context, Limits::default()).expect(sql)
}

/// Returns what `inspect` derives from the scan of a query.
fn inspect<T>(relation: &Relation, condition: &str, inspect: impl Fn(&Scan<'_>) -> T) -> T {
    let found = std::cell::Cell::new(None);
    run(relation, &format!("SELECT * FROM t WHERE {condition}"), |scan| {
        found.set(Some(inspect(scan)));
        Vec::new()
    });
    found.into_inner().expect(condition)
}

fn bounds(scan: &Scan<'_>, max_disorder: Option<Duration>) -> Bounds {
    Bounds::new(scan, scan.relation.topic_source().unwrap(), max_disorder)
}

struct Decoded(Vec<Vec<Datum>>);

impl RowBuffer for Decoded {
    fn push(&mut self, values: impl Iterator<Item = Datum>, _: i64) {
        self.0.push(values.collect());
    }
}

/// Reads the records as a scan with these bounds reads them from brokers.
fn read(scan: &Scan<'_>, records: &[Record<'_>], bounds: &Bounds) -> Vec<Vec<Datum>> {
    let all = Vec::from_iter(0..scan.relation.columns.len());
    let mut decoder = SourceDecoder::new(scan.relation, &all, Zone::utc(), &Schemas::None).unwrap();
    let mut decoded = Decoded(Vec::new());
    for partition in bounds.partitions(0..PARTITIONS) {
        let log = || records.iter().filter(|record| record.partition == partition);
        let by_time = bounds.first_timestamp_ms().map(|time| {
            log().find(|record| record.timestamp_ms >= time).map_or(-1, |record| record.offset)
        });
        let offsets = bounds.offsets(0..NOW_MS, by_time);
        let fetched = log().filter(|record| offsets.contains(&record.offset));
        for record in
            fetched.take_while(|it| !bounds.ends_before(it)).filter(|it| bounds.contains(it))
        {
            decoder.decode(record, &mut decoded).unwrap();
        }
    }
    decoded.0.iter().map(|row| project(scan, row)).collect()
}

fn project(scan: &Scan<'_>, row: &[Datum]) -> Vec<Datum> {
    scan.columns.iter().map(|column| row[*column].clone()).collect()
}

/// Returns a random condition. `operand` returns a column and a generator of values for it.
fn condition(rng: &mut Rng, depth: u32, operand: fn(&mut Rng) -> Operand) -> String {
    if depth > 0 && rng.u8(..4) > 0 {
        let [left, right] = [(); 2].map(|()| condition(rng, depth - 1, operand));
        let connective = rng.choice(["AND", "AND", "OR", "AND NOT"]).unwrap();
        return format!("({left} {connective} {right})");
    }
    let (column, value) = operand(rng);
    let [a, b] = [(); 2].map(|()| if rng.u8(..20) == 0 { "NULL".to_owned() } else { value(rng) });
    let operator = rng.choice(["=", "=", "<>", "<", "<=", ">", ">="]).unwrap();
    match rng.u8(..9) {
        0 => format!("({column} BETWEEN {a} AND {b})"),
        1 | 2 => format!("({column} IN ({a}, {b}))"),
        3 => format!("({a} {operator} {column})"),
        4 => format!("({column} IS NOT DISTINCT FROM {a})"),
        5 => format!("({column} {operator} ANY (ARRAY[{}, {a}]))", value(rng)),
        _ => format!("({column} {operator} {a})"),
    }
}

type Operand = (&'static str, fn(&mut Rng) -> String);

fn record_operand(rng: &mut Rng) -> Operand {
    match rng.u8(..7) {
        0 => ("_partition", |rng| format!("{}::bigint", rng.i32(-1..=PARTITIONS))),
        1 => ("_offset", |rng| rng.i64(-1..=NOW_MS).to_string()),
        2 => ("_offset", |rng| format!("{}.5", rng.i64(0..NOW_MS))),
        3 => ("_key", |rng| rng.choice(["'a'", "'b'", "'c'", r"'\xff'"]).unwrap().to_owned()),
        _ => ("_timestamp", |rng| {
            format!("now() - interval '{} microseconds'", rng.i64(-9..2 * NOW_MS + 9) * 500)
        }),
    }
}

#[test]
fn bounds_never_change_the_result() {
    let relation = raw_relation("t");
    let keys = KEYS.map(Bytes::from_static);
    let mut narrowed = 0;
    for seed in 0..SEEDS {
        let mut rng = Rng::with_seed(seed);
        let disorder_ms = rng.i64(0..NOW_MS);
        let max_disorder = rng.bool().then(|| Duration::from_millis(disorder_ms.unsigned_abs()));
        let mut records = Vec::new();
        for partition in 0..PARTITIONS {
            for offset in 0..NOW_MS {
                let timestamp_ms = (offset - rng.i64(0..=disorder_ms)).max(-1);
                let key = keys.get(rng.usize(..=KEYS.len())).map(Slice::from);
                records.push(Record { partition, offset, timestamp_ms, key, ..Record::default() });
            }
        }
        records.retain(|_| rng.u8(..5) > 0);
        let sql = format!("SELECT * FROM t WHERE {}", condition(&mut rng, 2, record_operand));
        let expected = run(&relation, &sql, |scan| read(scan, &records, &Bounds::default()));
        let count = std::cell::Cell::new(records.len());
        let found = run(&relation, &sql, |scan| {
            let rows = read(scan, &records, &bounds(scan, max_disorder));
            count.set(rows.len());
            rows
        });
        assert_eq!(found, expected, "seed {seed}: {sql}");
        narrowed += u64::from(count.get() < records.len());
    }
    assert!(narrowed > SEEDS / 2, "only {narrowed} filters were pushed down");
}

#[test]
fn bounds_follow_the_usual_predicates() {
    let of = |condition| inspect(&raw_relation("t"), condition, |scan| bounds(scan, None));
    assert_eq!(of("_partition IN (0, 2, 7)").partitions(0..4), [0, 2]);
    assert_eq!(of("_partition = 1 OR _offset = 1").partitions(0..2), [0, 1]);
    assert_eq!(of("_offset BETWEEN 5 AND 7").offsets(0..100, None), 5..8);
    assert_eq!(of("_offset > 200").offsets(0..100, None), 100..100);
    assert_eq!(of("_timestamp > now() - interval '10 ms'").first_timestamp_ms(), Some(31));
    assert_eq!(of("_timestamp < now()").offsets(0..100, None), 0..100);
    assert_eq!(of("_timestamp > '1970-01-02'").first_timestamp_ms(), Some(86_400_001));
}

fn table() -> Relation {
    let sql = "CREATE TABLE t (a int, b varchar(3), n int, PRIMARY KEY (b, a))";
    Relation::clone(&Program::compile(sql, &RegistryCatalog::default()).unwrap().relations[0])
}

fn table_operand(rng: &mut Rng) -> Operand {
    match rng.u8(..6) {
        0 => ("n", |rng| rng.i32(0..3).to_string()),
        1 => ("a", |rng| format!("{}::bigint", rng.i32(0..4))),
        2 => ("a", |rng| rng.i32(0..4).to_string()),
        _ => ("b", |rng| format!("'{}'", rng.char('x'..='z'))),
    }
}

#[test]
fn key_filters_never_change_the_result() {
    let relation = table();
    let row = |n: i32| {
        vec![Datum::Int4(n % 3), Datum::from(["x", "y"][n as usize / 3]), Datum::Int4(n / 2)]
    };
    let rows: Vec<_> = (0..6).map(row).collect();
    for seed in 0..SEEDS {
        let condition = condition(&mut Rng::with_seed(seed), 2, table_operand);
        let sql = format!("SELECT * FROM t WHERE {condition}");
        let expected =
            run(&relation, &sql, |scan| rows.iter().map(|it| project(scan, it)).collect());
        let found = run(&relation, &sql, |scan| {
            let filter = KeyFilter::new(scan, &[1, 0]);
            let is_selected = |row: &&Vec<Datum>| {
                let key = [row[1].clone(), row[0].clone()];
                let mut encoded = Vec::new();
                encode_key(&key, &mut encoded);
                filter.matches(&key, &mut Vec::new())
                    && filter.keys().is_none_or(|keys| keys.contains(&encoded))
            };
            rows.iter().filter(is_selected).map(|row| project(scan, row)).collect()
        });
        assert_eq!(found, expected, "seed {seed}: {sql}");
    }
}

#[test]
fn lookup_needs_values_for_the_whole_key() {
    for (condition, expected) in [
        ("a = 1 AND b = 'x' AND n > 0", Some(1)),
        ("a = 1::bigint AND b IN ('x', 'y')", Some(2)),
        ("a = ANY ('{1,2,3}') AND 'x' = b", Some(3)),
        ("(a, b) = (1, 'x')", Some(1)),
        ("a = 1", None),
        ("a > 1 AND b = 'x'", None),
    ] {
        let keys = inspect(&table(), condition, |scan| KeyFilter::new(scan, &[1, 0]).keys());
        assert_eq!(keys.map(|keys| keys.len()), expected, "{condition}");
    }
}
