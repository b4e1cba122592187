use super::causes::Cause;
use super::*;
use crate::manifest::Manifest;
use crate::{Guarantee, Serde, TestDriver, Topology};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;

const SOURCE: StepId = StepId(0);
const SENDER: StepId = StepId(1);
const COUNT: StepId = StepId(3);
const SINK: StepId = StepId(4);
const COUNTS: StoreId = StoreId(0);

/// Sends values through an exchange, and counts them in memory until the flush.
#[derive(Debug, Default)]
struct Counter(BTreeMap<Bytes, u8>);

impl BatchSupplier for Counter {
    fn create(&self, _: &TaskSettings) -> Result<Box<dyn BatchProcessor>, ProcessError> {
        Ok(Box::new(Counter::default()))
    }
}

impl BatchProcessor for Counter {
    fn process(
        &mut self,
        source: StepId,
        records: &[Input],
        context: &mut BatchContext<'_>,
    ) -> Result<Progress, ProcessError> {
        for (index, record) in (0..).zip(records) {
            match &record.value {
                None => {
                    let kind = FailureKind::Deserialization;
                    context.writer.fail(source, kind, Subject::Record(index), "null".to_owned());
                }
                Some(value) if source == SOURCE => {
                    let value = Some(&value[..]);
                    let record = RawRecord { partition: Some(0), key: None, value, origin: None };
                    context.writer.write(SENDER, record)?;
                }
                Some(value) => *self.0.entry(value.clone()).or_default() += 1,
            }
        }
        Ok(Progress::Done)
    }

    fn needs_flush(&self, _: i64) -> bool {
        !self.0.is_empty()
    }

    fn flush(&mut self, context: &mut BatchContext<'_>) -> Result<Progress, ProcessError> {
        let Some((key, added)) = self.0.pop_first() else { return Ok(Progress::Done) };
        let count = [context.stores.get(COUNTS, &key)?.map_or(0, |stored| stored[0]) + added];
        let value = Some(&count[..]);
        context.stores.put(COUNTS, &key, value)?;
        let record = RawRecord { partition: None, key: Some(&key[..]), value, origin: None };
        context.writer.write(SINK, record)?;
        Ok(Progress::More)
    }

    fn set_idle(&mut self, _: StepId, _: u32) -> Result<(), ProcessError> {
        Ok(())
    }

    fn end_input(&mut self) -> bool {
        true
    }

    fn cached_bytes(&self) -> usize {
        0
    }

    fn set_cache_bytes(&mut self, _: usize) {}
}

fn topology(exchange_fingerprint: u64, store_fingerprint: u64) -> Topology {
    let topic = |name: &str| ExternalTopic {
        name: name.to_owned(),
        formats: (Serde::Bytes.into(), Serde::Bytes.into()),
        test_formats: (Serde::Bytes.into(), Serde::Bytes.into()),
    };
    let exchange = Exchange {
        name: "values".to_owned(),
        fingerprint: exchange_fingerprint,
        has_one_partition: false,
        has_watermarks: false,
    };
    let kinds = [
        StepKind::Source { declared_name: "in".into(), topic: topic("in"), needs_history: true },
        StepKind::Sender(exchange.name.clone()),
        StepKind::Receiver(exchange),
        StepKind::Operator,
        StepKind::Sink {
            topic: topic("out"),
            fingerprint: 0,
            is_table: true,
            has_key: true,
            key_fingerprint: 0,
        },
    ];
    let step = |(index, kind): (usize, StepKind)| Step {
        name: format!("step-{index}"),
        description: String::new(),
        kind,
        subtopology: usize::from(index > SENDER.0),
        inputs: index.checked_sub(1).map(StepId).into_iter().collect(),
        stores: if index == COUNT.0 { vec![COUNTS] } else { Vec::new() },
    };
    let graph = BatchGraph {
        steps: kinds.into_iter().enumerate().map(step).collect(),
        stores: vec![Store { name: "counts".to_owned(), fingerprint: store_fingerprint }],
        supplier: Arc::new(Counter::default()),
        plan: String::new(),
    };
    Topology::of_batch_graph(graph).unwrap()
}

fn pipe(driver: &mut TestDriver, value: &'static str) -> Result<(), crate::DriverError> {
    driver.pipe_bytes("in", None, Some(value.into()), 0)
}

#[test]
fn flush_precedes_each_commit_and_state_survives_a_restart() {
    let mut driver = TestDriver::new(topology(1, 1)).unwrap();
    assert_eq!(driver.topology().initial_guarantee(), Guarantee::ExactlyOnceV2);
    for value in ["a", "b", "a"] {
        pipe(&mut driver, value).unwrap();
        driver.restart().unwrap();
    }
    let counts = driver.written("out").iter().map(|output| output.value.as_ref().unwrap()[0]);
    assert_eq!(counts.collect::<Vec<_>>(), [1, 1, 2]);
    assert!(driver.written("test-values-repartition").iter().all(|it| it.headers.is_empty()));
}

#[test]
fn failure_reaches_the_handler_with_its_record() {
    let mut driver = TestDriver::new(topology(1, 1)).unwrap();
    pipe(&mut driver, "a").unwrap();
    driver.pipe_bytes("in", None, None, 0).unwrap();
    let failures = driver.take_failures();
    assert!(matches!(&failures[..], [only] if only.step == "step-0" && only.input.offset == 1));
}

#[test]
fn changed_fingerprint_conflicts_with_the_manifest() {
    let running = Manifest::of(&topology(1, 1));
    // A store's rows are partitioned by the exchange, so they also depend on its fingerprint.
    for (exchange, store, expected) in
        [(1, 1, &[][..]), (1, 2, &["counts"]), (2, 1, &["counts", "values"])]
    {
        let edited = Manifest::of(&topology(exchange, store));
        let conflicts: Vec<_> = running.conflicts(&edited).map(|conflict| conflict.name).collect();
        assert_eq!(conflicts, expected);
    }
}

#[test]
fn task_rejects_state_of_another_fingerprint_without_a_manifest() {
    let mut driver = TestDriver::new(topology(1, 1)).unwrap();
    pipe(&mut driver, "a").unwrap();
    let error = driver.restart_with(topology(1, 2)).unwrap_err();
    assert!(error.to_string().contains("the store `counts`"), "{error}");
}

#[test]
fn input_after_its_end_stops_the_app() {
    let mut driver = TestDriver::new(topology(1, 1)).unwrap();
    driver.flush().unwrap();
    driver.restart().unwrap();
    let error = pipe(&mut driver, "a").unwrap_err();
    assert!(error.to_string().contains("--once"), "{error}");
}

#[test]
fn results_keep_their_causes_when_others_are_removed() {
    let records = [7, 8].map(|offset| Input { offset, ..Input::default() });
    let causes = vec![Cause::Record(0), Cause::Key(1), Cause::Record(1), Cause::Key(2)];
    let mut causes = BatchCauses::new(records.into(), causes);
    let mut results = vec!['a', 'b', 'c', 'd'];
    causes.retain(&mut results, |_, input| input.offset != 7);
    assert_eq!(results, ['b', 'c', 'd']);
    assert_eq!([0, 1, 2].map(|result| causes.of(result).unwrap().offset), [-2, 8, -3]);
}

#[test]
fn only_exchanges_and_updating_outputs_need_every_record() {
    let topology = topology(1, 1);
    for (topic, expected) in [("app-values-repartition", true), ("out", true), ("late", false)] {
        assert_eq!(topology.needs_every_record(&topic.into(), "app"), expected, "{topic}");
    }
}

#[test]
fn transaction_timeout_grows_even_if_transactions_were_requested() {
    let topology = topology(1, 1).with_guarantee(Guarantee::ExactlyOnceV2);
    assert!(topology.may_raise_transaction_timeout());
}
