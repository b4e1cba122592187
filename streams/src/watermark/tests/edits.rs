//! Random apps that are edited between runs must equal a batch evaluation of their last version.
//!
//! An accepted edit keeps the state. A rejected one is undone, or applied with a reset.

use crate::app::compile_app;
use crate::manifest::Manifest;
use crate::operators::testing::spec;
use crate::{Serde, TestDriver, Topology, Value};
use bytes::Buf;
use fastrand::Rng;
use std::collections::BTreeMap;

const KEYS: i64 = 6;
const RUNS: usize = 5;

type Table = BTreeMap<i64, i64>;

/// A topic, a key and a value or tombstone.
type Change = (&'static str, i64, Option<i64>);

#[derive(Clone, Copy, Debug)]
enum Operation {
    Filter,
    Map,
    Join,
    ForeignKeyJoin,
    Sum,
}

#[derive(Clone, Debug)]
struct Step {
    id: u32,
    operation: Operation,
    operand: i64,
    is_materialized: bool,
}

impl Step {
    fn random(rng: &mut Rng) -> Step {
        use Operation::{Filter, ForeignKeyJoin, Join, Map, Sum};
        Step {
            id: rng.u32(..),
            operation: rng.choice([Filter, Filter, Map, Join, ForeignKeyJoin, Sum]).unwrap(),
            operand: rng.i64(2..5),
            is_materialized: rng.u8(..4) == 0,
        }
    }

    fn yaml(&self) -> String {
        let Step { id, operand: n, is_materialized, .. } = self;
        let stored = format!("materialized: {is_materialized}");
        let operation = match self.operation {
            Operation::Filter => format!("filter: {{where: value % {n} != 0, {stored}}}"),
            Operation::Map => format!("mapValues: {{value: value + {n}, {stored}}}"),
            Operation::Join => {
                format!("join: {{with: other, value: left + {n} * right, {stored}}}")
            }
            Operation::ForeignKeyJoin => {
                format!("join: {{with: other, foreignKey: value % {n}, value: left + right}}")
            }
            Operation::Sum => {
                return format!(
                    "{{name: g{id}, groupBy: {{key: value % {n}}}}},
  {{name: s{id}, aggregate: {{init: '0', add: agg + value, subtract: agg - value}}}},
  {{name: f{id}, filter: {{where: value != 0}}}}"
                );
            }
        };
        format!("{{name: s{id}, {operation}}}")
    }

    fn evaluate(&self, rows: Table, other: &Table) -> Table {
        let n = self.operand;
        let result = |(key, value): (i64, i64)| match self.operation {
            Operation::Filter => (value % n != 0).then_some((key, value)),
            Operation::Map => Some((key, value + n)),
            Operation::Join => Some((key, value + n * other.get(&key)?)),
            Operation::ForeignKeyJoin => Some((key, value + other.get(&(value % n))?)),
            Operation::Sum => Some((value % n, value)),
        };
        let mut results = Table::new();
        for (key, value) in rows.into_iter().filter_map(result) {
            *results.entry(key).or_default() += value;
        }
        results
    }
}

/// The last step remains a sum.
fn edit(mut steps: Vec<Step>, rng: &mut Rng) -> Vec<Step> {
    let at = rng.usize(..steps.len());
    match rng.u8(..7) {
        0 => steps[at].operand += 1,
        1 => steps[at].is_materialized ^= true,
        2 => steps.insert(at, Step::random(rng)),
        3 if at + 1 < steps.len() => drop(steps.remove(at)),
        4 if at + 2 < steps.len() => steps.swap(at, at + 1),
        _ => steps[at].id = rng.u32(..),
    }
    steps
}

fn compile(steps: &[Step]) -> Topology {
    let steps = steps.iter().map(Step::yaml).collect::<Vec<_>>().join(",\n  ");
    let yaml = format!(
        "tables:
- {{name: rows, topic: rows, key: long, value: long}}
- {{name: other, topic: other, key: long, value: long}}
pipelines: [{{name: p, from: rows, to: {{topic: out}}, steps: [{steps}]}}]"
    );
    compile_app(&spec(&yaml)).expect(&yaml)
}

fn latest(changes: impl Iterator<Item = (i64, Option<i64>)>) -> Table {
    let latest: BTreeMap<_, _> = changes.collect();
    latest.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
}

fn batch_result(steps: &[Step], input: &[Change]) -> Table {
    let [rows, other] = ["rows", "other"].map(|topic| {
        latest(input.iter().filter(|change| change.0 == topic).map(|&(_, key, value)| (key, value)))
    });
    steps.iter().fold(rows, |rows, step| step.evaluate(rows, &other))
}

/// Returns the output table after processing `input`.
fn process(driver: &mut TestDriver, input: &[Change]) -> Table {
    for &(topic, key, value) in input {
        let value = value.map_or(Value::Null, Value::Int);
        driver.pipe(topic, (Serde::Long, key.into()), (Serde::Long, value), 0).unwrap();
    }
    let results = driver.written("out").iter().cloned();
    latest(results.map(|r| (r.key.unwrap().get_i64(), r.value.map(|mut value| value.get_i64()))))
}

fn random_change(rng: &mut Rng) -> Change {
    let value = (rng.u8(..5) > 0).then(|| rng.i64(1..100));
    (rng.choice(["rows", "other"]).unwrap(), rng.i64(0..KEYS), value)
}

/// Set `VLTAVA_WATERMARK_SEEDS` for a longer run.
#[test]
fn edited_app_equals_batch_evaluation() {
    let seeds = std::env::var("VLTAVA_WATERMARK_SEEDS").map_or(40, |n| n.parse().unwrap());
    let mut accepted = 0;
    for seed in 0..seeds {
        let rng = &mut Rng::with_seed(seed);
        let mut steps: Vec<_> = (0..rng.usize(1..4)).map(|_| Step::random(rng)).collect();
        steps.push(Step { operation: Operation::Sum, ..Step::random(rng) });
        let topology = compile(&steps);
        let mut manifest = Manifest::of(&topology);
        let mut driver = TestDriver::new(topology).unwrap();
        let mut input = Vec::new();
        for _ in 0..RUNS {
            let changes: Vec<_> = (0..15).map(|_| random_change(rng)).collect();
            input.extend_from_slice(&changes);
            let results = process(&mut driver, &changes);
            assert_eq!(results, batch_result(&steps, &input), "seed {seed}: {steps:?}");

            let edited = edit(steps.clone(), rng);
            let topology = compile(&edited);
            match manifest.apply(Manifest::of(&topology)) {
                Ok(next) => {
                    accepted += 1;
                    manifest = next;
                    driver.restart_with(topology).unwrap();
                }
                Err(_) if rng.bool() => continue,
                Err(_) => {
                    manifest = Manifest::of(&topology);
                    driver = TestDriver::new(topology).unwrap();
                    process(&mut driver, &input);
                }
            }
            steps = edited;
        }
    }
    assert!(accepted > seeds / 2, "only {accepted} edits were accepted");
}
