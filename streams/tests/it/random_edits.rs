//! Random edits between runs. The outputs must equal a batch evaluation of the last spec.

use crate::edits::{compile, rows};
use crate::reset::remove_members;
use crate::support::Cluster;
use client::ProducerRecord;
use fastrand::Rng;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const SEEDS: u64 = 6;
const EDITS: usize = 6;
const STREAMS: [&str; 2] = ["clicks", "views"];
const TABLES: [&str; 2] = ["orders", "stock"];
const JOINED: [&str; 2] = ["prices", "taxes"];
const OUTPUTS: [&str; 2] = ["first", "second"];
/// Keys are the numbers below this.
const KEYS: i64 = 6;

type Table = BTreeMap<String, i64>;
/// The records of each topic. `None` deletes a row.
type Input = BTreeMap<&'static str, Vec<(String, Option<i64>)>>;

#[derive(Clone, Copy, Debug)]
enum Step {
    Filter(i64),
    Add(i64),
    Merge(&'static str),
    /// Turns a stream into a table.
    SumByKey,
    Join(&'static str),
    LeftJoin(&'static str),
    ForeignKeyJoin(&'static str),
    SumByRemainder(i64),
    /// Sums three results of each row by their remainder. Two of them are equal.
    FlatMapAndSum(i64),
    /// Moves each row whose value has a remainder to the next key.
    FlatMapToNextKey(i64),
}

impl Step {
    fn random(rng: &mut Rng, is_stream: bool) -> Step {
        let joined = rng.choice(JOINED).unwrap();
        match rng.u8(..if is_stream { 3 } else { 8 }) {
            0 => Step::Filter(rng.i64(2..5)),
            1 => Step::Add(rng.i64(1..5)),
            2 if is_stream => Step::Merge(rng.choice(STREAMS).unwrap()),
            2 => Step::Join(joined),
            3 => Step::LeftJoin(joined),
            4 => Step::ForeignKeyJoin(joined),
            5 => Step::FlatMapAndSum(rng.i64(2..5)),
            6 => Step::FlatMapToNextKey(rng.i64(3..6)),
            _ => Step::SumByRemainder(rng.i64(2..5)),
        }
    }

    fn input(self) -> Option<&'static str> {
        match self {
            Step::Merge(topic) | Step::Join(topic) => Some(topic),
            Step::LeftJoin(topic) | Step::ForeignKeyJoin(topic) => Some(topic),
            _ => None,
        }
    }

    fn operations(self, with: &str) -> Vec<String> {
        let sum = |grouping: String| {
            let summary = "summarize: {fields: [{name: total, sum: value}]}";
            vec![grouping, summary.into(), "mapValues: {value: int(value.total)}".into()]
        };
        vec![match self {
            Step::Filter(divisor) => format!("filter: {{where: value % {divisor} != 0}}"),
            Step::Add(amount) => format!("mapValues: {{value: value + {amount}}}"),
            Step::Merge(_) => format!("merge: {{with: [{with}]}}"),
            Step::Join(_) => format!("join: {{with: {with}, value: left + right}}"),
            Step::LeftJoin(_) => {
                format!("leftJoin: {{with: {with}, value: 'right == null ? left : left + right'}}")
            }
            Step::ForeignKeyJoin(_) => format!(
                "join: {{with: {with}, foreignKey: string(value % {KEYS}), value: left + right}}"
            ),
            Step::FlatMapAndSum(divisor) => {
                let each = "each: '[value, value + 1, value]'";
                let results = format!("flatMap: {{{each}, key: string(item % {divisor})}}");
                return [vec![results], sum("groupByKey: {}".into())].concat();
            }
            Step::FlatMapToNextKey(divisor) => {
                let each = format!("each: '[value].filter(n, n % {divisor} != 0)'");
                let results = format!("flatMap: {{{each}, key: string((int(key) + 1) % {KEYS})}}");
                return vec![results, "toTable: {}".into()];
            }
            Step::SumByKey => return sum("groupByKey: {}".into()),
            Step::SumByRemainder(divisor) => {
                return sum(format!("groupBy: {{key: string(value % {divisor})}}"));
            }
        }]
    }

    fn evaluate(self, mut records: Vec<(String, i64)>, input: &Input) -> Vec<(String, i64)> {
        let other = self.input().map_or_default(|topic| read(input, topic));
        let right = Table::from_iter(other.clone());
        if let Step::Merge(_) = self {
            records.extend(other);
        }
        if let Step::FlatMapAndSum(divisor) = self {
            let results = |(key, value): (String, i64)| {
                [value, value + 1, value].map(|item| (key.clone(), item))
            };
            let results = records.into_iter().flat_map(results).collect();
            return Step::SumByRemainder(divisor).evaluate(results, input);
        }
        let results = records.into_iter().filter_map(|(key, value)| match self {
            Step::Filter(divisor) => (value % divisor != 0).then_some((key, value)),
            Step::Add(amount) => Some((key, value + amount)),
            Step::Merge(_) | Step::SumByKey | Step::FlatMapAndSum(_) => Some((key, value)),
            Step::FlatMapToNextKey(divisor) => {
                let next = (key.parse::<i64>().unwrap() + 1) % KEYS;
                (value % divisor != 0).then(|| (next.to_string(), value))
            }
            Step::Join(_) => right.get(&key).map(|right| (key, value + right)),
            Step::LeftJoin(_) => Some((key.clone(), value + right.get(&key).unwrap_or(&0))),
            Step::ForeignKeyJoin(_) => Some((key, value + right.get(&(value % KEYS).to_string())?)),
            Step::SumByRemainder(divisor) => Some(((value % divisor).to_string(), value)),
        });
        if !matches!(self, Step::SumByKey | Step::SumByRemainder(_)) {
            return results.collect();
        }
        let mut sums = Table::new();
        results.for_each(|(key, value)| *sums.entry(key).or_default() += value);
        sums.into_iter().collect()
    }
}

/// Returns the events of a stream, or the rows of a table.
fn read(input: &Input, topic: &str) -> Vec<(String, i64)> {
    let mut records = input.get(topic).cloned().unwrap_or_default();
    if !STREAMS.contains(&topic) {
        records = BTreeMap::from_iter(records).into_iter().collect();
    }
    records.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
}

#[derive(Clone, Debug)]
struct Pipeline {
    from: &'static str,
    /// Each with a number that names it. Numbers recur, so that removed state is used again.
    steps: Vec<(u8, Step)>,
}

impl Pipeline {
    fn random(rng: &mut Rng) -> Pipeline {
        let mut pipeline = match rng.bool() {
            true => Pipeline { from: rng.choice(TABLES).unwrap(), steps: Vec::new() },
            false => {
                Pipeline { from: rng.choice(STREAMS).unwrap(), steps: vec![(0, Step::SumByKey)] }
            }
        };
        pipeline.add_step(rng);
        pipeline
    }

    fn unused_name(&self, rng: &mut Rng) -> u8 {
        let names: Vec<u8> =
            (0..10).filter(|n| self.steps.iter().all(|(name, _)| name != n)).collect();
        rng.choice(names).unwrap()
    }

    fn add_step(&mut self, rng: &mut Rng) {
        let index = rng.usize(..=self.steps.len());
        let is_stream = self.steps[index..].iter().any(|(_, step)| matches!(step, Step::SumByKey));
        self.steps.insert(index, (self.unused_name(rng), Step::random(rng, is_stream)));
    }

    fn edit(&mut self, rng: &mut Rng) {
        let index = rng.usize(..self.steps.len().max(1));
        match (rng.u8(..6), self.steps.get(index)) {
            (0, _) if STREAMS.contains(&self.from) => self.from = rng.choice(STREAMS).unwrap(),
            (0, _) => self.from = rng.choice(TABLES).unwrap(),
            (1, Some(_)) => self.steps[index].0 = self.unused_name(rng),
            (2 | 3, Some((_, step))) if !matches!(step, Step::SumByKey) => {
                _ = self.steps.remove(index);
            }
            _ => self.add_step(rng),
        }
    }

    fn evaluate(&self, input: &Input) -> Table {
        let apply = |records, (_, step): &(u8, Step)| step.evaluate(records, input);
        self.steps.iter().fold(read(input, self.from), apply).into_iter().collect()
    }
}

#[derive(Debug, Default)]
struct App {
    /// By output.
    pipelines: BTreeMap<&'static str, Pipeline>,
    /// The inputs that have their second name.
    renamed: BTreeSet<&'static str>,
}

impl App {
    fn edit(&mut self, rng: &mut Rng) {
        let output = rng.choice(OUTPUTS).unwrap();
        let is_last = self.pipelines.len() == 1;
        match (rng.u8(..8), self.pipelines.get_mut(output)) {
            (_, None) => _ = self.pipelines.insert(output, Pipeline::random(rng)),
            (0, _) if !is_last => _ = self.pipelines.remove(output),
            (1, Some(pipeline)) => self.renamed = &self.renamed ^ &BTreeSet::from([pipeline.from]),
            (_, Some(pipeline)) => pipeline.edit(rng),
        }
    }

    fn yaml(&self) -> String {
        let name = |topic: &str| format!("{topic}-{}", u8::from(self.renamed.contains(topic)));
        let mut topics = BTreeSet::new();
        let mut pipelines = Vec::new();
        for (output, pipeline) in &self.pipelines {
            topics.insert(pipeline.from);
            let mut steps = Vec::new();
            for (number, step) in &pipeline.steps {
                topics.extend(step.input());
                let operations = step.operations(&step.input().map_or_default(name));
                for (index, operation) in operations.iter().enumerate() {
                    steps.push(format!("{{name: {output}-{number}-{index}, {operation}}}"));
                }
            }
            pipelines.push(format!(
                "\n- {{name: {output}, from: {}, steps: [{}], to: {{topic: {output}, value: json}}}}",
                name(pipeline.from),
                steps.join(", ")
            ));
        }
        let inputs = |is_stream| {
            let topics = topics.iter().filter(|topic| STREAMS.contains(topic) == is_stream);
            let declare =
                |topic: &&str| format!("{{name: {}, topic: {topic}, value: long}}", name(topic));
            topics.map(declare).collect::<Vec<_>>().join(", ")
        };
        format!(
            "sources: [{}]\ntables: [{}]\npipelines:{}",
            inputs(true),
            inputs(false),
            pipelines.concat()
        )
    }
}

async fn produce(cluster: &Cluster, input: &mut Input, rng: &mut Rng) {
    let mut records = Vec::new();
    for topic in [STREAMS, TABLES, JOINED].concat() {
        for _ in 0..rng.u8(..6) {
            let key = rng.i64(0..KEYS).to_string();
            let value = (STREAMS.contains(&topic) || rng.u8(..4) > 0).then(|| rng.i64(1..100));
            let mut record = ProducerRecord::new(topic, "").with_key(key.clone());
            record.value = value.map(|value| value.to_be_bytes().to_vec().into());
            records.push(record);
            input.entry(topic).or_default().push((key, value));
        }
    }
    cluster.produce(records).await;
}

/// Returns the number of rows that were compared.
async fn run(seed: u64) -> usize {
    let rng = &mut Rng::with_seed(seed);
    let cluster = Cluster::start().await;
    let topics = [STREAMS, TABLES, JOINED, OUTPUTS].concat();
    cluster.create(&Vec::from_iter(topics.into_iter().map(|topic| (topic, 2)))).await;
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut app = App::default();
    let mut input = Input::new();
    let mut versions = Vec::new();
    let mut compared = 0;
    for round in 0..=EDITS {
        app.edit(rng);
        versions.push(app.yaml());
        produce(&cluster, &mut input, rng).await;
        let mut workers = Vec::new();
        for dir in &dirs[..rng.usize(1..=dirs.len())] {
            workers.push(cluster.worker("app", &compile(&app.yaml()), dir.path()).await);
        }
        let history = format!("seed {seed}:\n{}", versions.join("\n\n"));
        if (1..EDITS).contains(&round) && rng.u8(..4) == 0 {
            // The next edit interrupts this one.
            tokio::time::sleep(Duration::from_millis(rng.u64(..500))).await;
        } else {
            let caught_up = tokio::time::timeout(Duration::from_secs(120), workers[0].caught_up());
            assert!(caught_up.await.is_ok(), "{:?} in {history}", workers[0].status());
            for (output, pipeline) in &app.pipelines {
                let expected = pipeline.evaluate(&input);
                assert_eq!(rows(&cluster, output).await, expected, "`{output}` in {history}");
                compared += expected.len();
            }
        }
        futures_util::future::join_all(workers.into_iter().map(|worker| worker.shutdown())).await;
        remove_members(&cluster).await;
    }
    cluster.shutdown().await;
    compared
}

#[tokio::test(flavor = "multi_thread")]
async fn outputs_equal_batch_evaluation_of_the_last_spec() {
    let rounds = std::env::var("VLTAVA_ROUNDS").map_or(1, |rounds| rounds.parse().unwrap());
    let mut compared = 0;
    for seed in 0..SEEDS * rounds {
        compared += run(seed).await;
    }
    assert!(compared > 50, "{compared}");
}
