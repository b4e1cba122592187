//! Edits of a declared app between runs. Every run starts without local state.

use crate::reset::{in_time, remove_members};
use crate::support::{Cluster, last_problem, now_ms, wait_for, words};
use bytes::Bytes;
use client::{ProducerRecord, TopicPartition};
use std::collections::BTreeMap;
use std::sync::Arc;
use streams::app::{SchemaFormats, SchemaUse};
use streams::{Codec, Format, FormatError, Reset, Topology, Type, Value, WorkerState};

const MANIFEST: &str = "app-vltava-manifest-changelog";

pub(crate) fn compile(yaml: &str) -> Arc<Topology> {
    let spec = serde_json::from_value(serde_saphyr::from_str(yaml).unwrap()).unwrap();
    Arc::new(streams::app::compile_app(&spec).unwrap_or_else(|errors| panic!("{errors:?}\n{yaml}")))
}

/// Returns the table in a topic whose values are JSON numbers.
pub(crate) async fn rows(cluster: &Cluster, topic: &str) -> BTreeMap<String, i64> {
    let mut rows = BTreeMap::new();
    for record in cluster.read(topic).await {
        let key = String::from_utf8(record.key.unwrap().to_vec()).unwrap();
        rows.remove(&key);
        rows.extend(
            record.value.map(|value| (key, serde_json::from_slice::<i64>(&value).unwrap())),
        );
    }
    rows
}

/// Reads `users` as one of the app's `inputs`, and groups it by value. It does not backfill.
fn app(inputs: &str, condition: &str, aggregation: &str) -> Arc<Topology> {
    let yaml = format!(
        "processing: {{backfill: false}}
{inputs}: [{{name: users, topic: users}}]
pipelines:
- name: regions
  from: users
  steps:
  - {{name: some, filter: {{where: \"{condition}\"}}}}
  - {{name: by-region, groupBy: {{key: value}}}}
  - {{{aggregation}}}
  to: {{topic: out}}"
    );
    compile(&yaml)
}

/// Counts the users of each region that meet `condition`, and copies all changes to `log`.
fn backfilled(settings: &str, condition: &str) -> Arc<Topology> {
    compile(&format!(
        "processing: {{{settings}}}
tables: [{{name: users, topic: users}}]
pipelines:
- {{name: changes, from: users, steps: [{{name: events, toStream: {{}}}}], to: {{topic: log}}}}
- name: regions
  from: users
  steps:
  - {{name: some, filter: {{where: \"{condition}\"}}}}
  - {{name: by-region, groupBy: {{key: value}}}}
  - {{name: counts, count: {{}}}}
  to: {{topic: out, value: json}}"
    ))
}

async fn cluster() -> Cluster {
    let cluster = Cluster::start().await;
    cluster.create(&[("users", 2), ("out", 1), ("log", 1)]).await;
    put(&cluster, "anna", "asia").await;
    put(&cluster, "ben", "asia").await;
    cluster
}

async fn put(cluster: &Cluster, user: &'static str, region: &'static str) {
    cluster.produce(vec![ProducerRecord::new("users", region).with_key(user)]).await;
}

/// Returns the worker's last new problem.
async fn run(cluster: &Cluster, topology: &Arc<Topology>) -> String {
    let started_ms = now_ms();
    let dir = tempfile::tempdir().unwrap();
    let worker = cluster.worker("app", topology, dir.path()).await;
    worker.caught_up().await.unwrap();
    wait_for(&worker, |status| status.state == WorkerState::Running).await;
    let problem = last_problem(&worker, started_ms);
    worker.shutdown().await;
    remove_members(cluster).await;
    problem.unwrap_or_default()
}

async fn assert_rejected(cluster: &Cluster, topology: &Arc<Topology>, reason: &str) {
    let dir = tempfile::tempdir().unwrap();
    let worker = cluster.worker("app", topology, dir.path()).await;
    let status = wait_for(&worker, |status| status.state == WorkerState::Error).await;
    assert!(status.message.as_ref().unwrap().contains(reason), "{status:?}");
    worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_edit_can_be_undone_or_applied_with_a_reset() {
    in_time(async {
        let cluster = cluster().await;
        let [old, new] =
            ["key != 'ben'", "true"].map(|filter| app("tables", filter, "name: c, count: {}"));
        run(&cluster, &old).await;
        put(&cluster, "ben", "europe").await;
        assert_rejected(&cluster, &new, "`some` has changed upstream").await;
        run(&cluster, &old).await;
        assert_eq!(cluster.latest("out").await.0, words(&["asia"]));
        assert_eq!(cluster.read(MANIFEST).await.len(), 1);

        let reset = Reset::plan(&cluster.admin, "app", &[&new]).await.unwrap();
        assert!(!reset.to_string().contains(MANIFEST));
        reset.carry_out(&cluster.admin).await.unwrap();
        run(&cluster, &new).await;
        assert_eq!(cluster.latest("out").await.0, words(&["asia europe"]));
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_store_keeps_its_type_until_its_changelog_is_deleted() {
    in_time(async {
        let cluster = cluster().await;
        let halves = app("sources", "true", "name: c, aggregate: {init: '0.0', add: agg + 0.5}");
        run(&cluster, &app("sources", "true", "name: c, count: {}")).await;
        put(&cluster, "cyril", "asia").await;
        run(&cluster, &app("sources", "true", "name: d, count: {}")).await;
        assert_rejected(&cluster, &halves, "its value was long and is double").await;
        cluster.admin.delete_topics(&["app-c-changelog".to_owned()]).await.unwrap();
        run(&cluster, &halves).await;
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_invalid_manifest_and_adopts_state_without_one() {
    in_time(async {
        let cluster = cluster().await;
        let counts = app("tables", "true", "name: c, count: {}");
        run(&cluster, &counts).await;
        cluster.produce(vec![ProducerRecord::new(MANIFEST, "{").with_key("manifest")]).await;
        assert_rejected(&cluster, &counts, "is not a manifest").await;
        cluster.admin.delete_topics(&[MANIFEST.to_owned()]).await.unwrap();
        put(&cluster, "ben", "europe").await;
        run(&cluster, &counts).await;
        assert_eq!(cluster.latest("out").await.0, words(&["asia europe"]));
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rebuild_retracts_only_outdated_rows_and_repeats_no_event() {
    in_time(async {
        let cluster = cluster().await;
        put(&cluster, "cyril", "europe").await;
        run(&cluster, &backfilled("", "true")).await;
        put(&cluster, "dana", "asia").await;
        let message = run(&cluster, &backfilled("", "key != 'cyril'")).await;
        assert!(message.contains("already in `out`"), "{message}");
        assert_eq!(rows(&cluster, "out").await, words(&["asia asia asia"]));
        let written = cluster.read("out").await;
        assert_eq!(written.iter().filter(|record| record.value.is_none()).count(), 1);
        assert_eq!(cluster.read("log").await.len(), 4);

        assert_eq!(run(&cluster, &backfilled("", "key!='cyril'")).await, "");
        assert_eq!(cluster.read("out").await, written);
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_results_stay_reported_after_another_rebuild() {
    in_time(async {
        let cluster = cluster().await;
        run(&cluster, &backfilled("", "true")).await;
        run(&cluster, &backfilled("", "key != 'ben'")).await;
        cluster.configure("out", &[("cleanup.policy", "compact")]).await;
        assert_eq!(run(&cluster, &backfilled("", "key != 'anna'")).await, "");

        let dir = tempfile::tempdir().unwrap();
        let worker = cluster.worker("app", &backfilled("", "key != 'anna'"), dir.path()).await;
        wait_for(&worker, |status| status.state == WorkerState::Running).await;
        let problems = worker.data_problems();
        let [problem] = problems.problems() else { panic!("{problems:?}") };
        assert_eq!((&*problem.reason, &*problem.subject), ("RepeatedResults", "out"));
        worker.shutdown().await;
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rebuild_keeps_the_rows_of_another_app() {
    in_time(async {
        let cluster = cluster().await;
        put(&cluster, "cyril", "europe").await;
        let dir = tempfile::tempdir().unwrap();
        let other = cluster.worker("other", &backfilled("", "key == 'cyril'"), dir.path()).await;
        other.caught_up().await.unwrap();
        let message = run(&cluster, &backfilled("", "key == 'anna'")).await;
        assert!(message.contains("`out` already has rows"), "{message}");
        run(&cluster, &backfilled("", "key != 'cyril'")).await;
        assert_eq!(rows(&cluster, "out").await, words(&["asia asia europe"]));
        other.shutdown().await;
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejects_rebuild_from_truncated_input_until_state_version_is_raised() {
    in_time(async {
        let cluster = cluster().await;
        put(&cluster, "eva", "asia").await;
        run(&cluster, &backfilled("", "true")).await;
        let ends = [0, 1].map(|partition| (TopicPartition::new("users", partition), -1));
        cluster.admin.delete_records(&ends).await.unwrap();
        put(&cluster, "cyril", "europe").await;
        let edited = backfilled("", "key != 'ben'");
        let preview = edited.preview_edit(&cluster.client, "app").await;
        assert_rejected(&cluster, &edited, &preview.rejection.unwrap()).await;
        run(&cluster, &backfilled("", "true")).await;
        assert_eq!(rows(&cluster, "out").await, words(&["asia asia asia europe"]));

        // The partition of `eva` has an old offset, and no record to replay.
        let forced = backfilled("stateVersion: 1", "key != 'ben'");
        run(&cluster, &forced).await;
        assert_eq!(rows(&cluster, "out").await, words(&["europe"]));
        put(&cluster, "dana", "europe").await;
        run(&cluster, &forced).await;
        assert_eq!(rows(&cluster, "out").await, words(&["europe europe"]));
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_can_be_undone_if_topic_deletion_is_disabled() {
    in_time(async {
        let cluster = Cluster::start_with(&[("delete.topic.enable", "false")]).await;
        cluster.create(&[("users", 2), ("out", 1), ("log", 1)]).await;
        put(&cluster, "anna", "asia").await;
        run(&cluster, &backfilled("", "true")).await;
        assert_rejected(&cluster, &backfilled("", "key != 'anna'"), "state is unchanged").await;
        put(&cluster, "ben", "asia").await;
        assert_eq!(run(&cluster, &backfilled("", "true")).await, "");
        assert_eq!(rows(&cluster, "out").await, words(&["asia asia"]));
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_in_a_removed_repartition_topic_reach_the_output() {
    in_time(async {
        let cluster = cluster().await;
        let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let with = |lookup: &str| {
            compile(&format!(
                "sources: [{{name: users, topic: users}}]
pipelines:
- name: copy
  from: users
  steps: [{{name: once, deduplicate: {{id: key, within: 1h}}}}, {lookup}]
  to: {{topic: log}}"
            ))
        };
        let url = format!("http://{}/", silent.local_addr().unwrap());
        let blocked =
            with(&format!("{{name: ask, lookup: {{http: {{url: '{url}'}}, value: value}}}}"));
        let dir = tempfile::tempdir().unwrap();
        let worker = cluster.worker("app", &blocked, dir.path()).await;
        wait_for(&worker, |status| status.processed >= 2 && status.commits > 0).await;
        worker.shutdown().await;
        remove_members(&cluster).await;

        let message = run(&cluster, &with("")).await;
        assert!(message.contains("already in `log`"), "{message}");
        assert_eq!(cluster.read("log").await.len(), 2);
        cluster.shutdown().await;
    })
    .await;
}

/// Writes strings after the id of their schema. The text of a schema is its id.
#[derive(Debug)]
struct Registry(u8);

impl SchemaFormats for Registry {
    fn check_url(&self, _: &str) -> Result<(), String> {
        Ok(())
    }

    fn format(&self, usage: &SchemaUse<'_>) -> Result<Format, String> {
        Ok(Format::new(Registry(usage.schema.unwrap().parse().unwrap())))
    }
}

impl Codec for Registry {
    fn name(&self) -> String {
        "avro".to_owned()
    }

    fn type_of(&self) -> Type {
        Type::Dyn
    }

    fn uses_registry(&self) -> bool {
        true
    }

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        Ok(Value::text(std::str::from_utf8(&bytes[5..]).unwrap()))
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
        let Value::String(text) = value else { panic!("{value:?}") };
        Ok([&[0, 0, 0, 0, self.0][..], text.as_bytes()].concat().into())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn current_rows_follow_the_tombstones_of_an_earlier_key_schema() {
    in_time(async {
        let cluster = cluster().await;
        cluster.configure("out", &[("cleanup.policy", "compact")]).await;
        // More rows than one write restores.
        let user =
            |number: usize| ProducerRecord::new("users", "asia").with_key(number.to_string());
        cluster.produce((0..1_500).map(user).collect()).await;
        for (schema, condition) in [(1, "true"), (2, "key != 'ben'")] {
            let yaml = format!(
                "schemaRegistry: {{url: unused}}
tables: [{{name: users, topic: users}}]
pipelines:
- name: copy
  from: users
  steps: [{{name: some, filter: {{where: \"{condition}\"}}}}]
  to: {{topic: out, key: avro, keySchema: '{schema}'}}"
            );
            let spec = serde_json::from_value(serde_saphyr::from_str(&yaml).unwrap()).unwrap();
            let topology = streams::app::compile_app_with(&spec, &Registry(0)).unwrap();
            assert_eq!(run(&cluster, &Arc::new(topology)).await, "");
        }
        let records = cluster.read("out").await;
        // A sink ignores the schema id, and compaction does not.
        for ignored_bytes in [5, 0] {
            let mut table = BTreeMap::new();
            for record in &records {
                table.insert(record.key.as_ref().unwrap().slice(ignored_bytes..), &record.value);
            }
            assert_eq!(table.values().filter(|value| value.is_some()).count(), 1_501);
        }
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rewrites_and_reports_rows_that_a_rebuild_moves_to_other_partitions() {
    in_time(async {
        let cluster = cluster().await;
        cluster.configure("out", &[("cleanup.policy", "compact")]).await;
        let regions = ["a", "b", "c", "d", "e", "f"];
        for region in regions {
            put(&cluster, region, region).await;
        }
        run(&cluster, &backfilled("", "true")).await;
        cluster.grow("out", 3).await;
        let message = run(&cluster, &backfilled("", "value != 'asia'")).await;
        assert!(message.starts_with("`out`: a rebuild has moved keys"), "{message}");
        let records = cluster.read("out").await;
        for region in regions {
            let of_region = records.iter().filter(|of| of.key.as_ref().unwrap() == region);
            let last = BTreeMap::from_iter(of_region.map(|record| (record.partition, record)));
            let live = Vec::from_iter(last.values().filter(|record| record.value.is_some()));
            assert_eq!(live.len(), 1, "{region}");
            assert!(live[0].headers.iter().any(|(name, _)| *name == "vltava.retraction"));
        }

        // The remedy writes every row, and no tombstone.
        assert_eq!(run(&cluster, &backfilled("stateVersion: 1", "value != 'asia'")).await, "");
        let added = cluster.read("out").await.into_iter().filter(|of| !records.contains(of));
        let has_values = Vec::from_iter(added.map(|record| record.value.is_some()));
        assert_eq!(has_values, [true; 6]);
        cluster.shutdown().await;
    })
    .await;
}

/// Appends a record to the only partition of `topic`, and waits until `records` others remain.
async fn compact(cluster: &mut Cluster, topic: &'static str, records: usize) {
    let eager = [
        ("cleanup.policy", "compact"),
        ("segment.ms", "1"),
        ("max.compaction.lag.ms", "1"),
        ("min.cleanable.dirty.ratio", "0"),
    ];
    cluster.configure(topic, &eager).await;
    // The active segment is not compacted.
    cluster.produce(vec![ProducerRecord::new(topic, "last").with_key("last")]).await;
    // Only segments that are on the disk are compacted.
    cluster.restart().await;
    while cluster.read(topic).await.len() > records + 1 {
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rejects_rebuild_from_a_compacted_table_only_if_state_needs_its_history() {
    in_time(async {
        let mut cluster = Cluster::start_with(&[("log.cleaner.backoff.ms", "100")]).await;
        cluster.create(&[("users", 1), ("out", 1)]).await;
        put(&cluster, "anna", "asia").await;
        put(&cluster, "anna", "europe").await;
        let with = |steps: &str| {
            compile(&format!(
                "tables: [{{name: users, topic: users}}]
pipelines:
- {{name: p, from: users, steps: [{{name: changes, toStream: {{}}}}, {steps}], to: {{topic: out}}}}"
            ))
        };
        let filter = "{name: some, filter: {where: key != 'ben'}}";
        let table = "{name: rows, toTable: {}}";
        let count = "{name: keys, groupByKey: {}}, {name: counts, count: {}}";
        cluster.configure("out", &[("cleanup.policy", "compact")]).await;
        run(&cluster, &with(table)).await;
        compact(&mut cluster, "users", 1).await;
        for (steps, is_rejected) in [
            (count.to_owned(), true),
            (format!("{filter}, {table}"), true),
            (filter.to_owned(), false),
            (format!("{{name: long, mapValues: {{value: value + 's'}}}}, {table}"), false),
        ] {
            let preview = with(&steps).preview_edit(&cluster.client, "app").await;
            let rejection = preview.rejection.unwrap_or_default();
            assert_eq!(rejection.contains("`users` is compacted"), is_rejected, "{steps}");
            assert_eq!(preview.deleted_topics.is_empty(), is_rejected, "{steps}");
        }
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejects_another_input_if_the_state_could_not_be_computed_again() {
    in_time(async {
        let cluster = cluster().await;
        cluster.create(&[("people", 2)]).await;
        let reading = |topic: &str, settings: &str| {
            compile(&format!(
                "processing: {{{settings}}}
sources: [{{name: users, topic: {topic}}}]
pipelines:
- name: regions
  from: users
  steps: [{{name: by-region, groupBy: {{key: value}}}}, {{name: counts, count: {{}}}}]
  to: {{topic: out, value: json}}"
            ))
        };
        let rejection = async |settings| {
            reading("people", settings).preview_edit(&cluster.client, "app").await.rejection
        };
        run(&cluster, &reading("users", "")).await;
        assert_eq!(rejection("").await, None);

        let ends = [0, 1].map(|partition| (TopicPartition::new("users", partition), -1));
        cluster.admin.delete_records(&ends).await.unwrap();
        let reason = "`users` no longer has its oldest records";
        assert_rejected(&cluster, &reading("people", ""), reason).await;
        run(&cluster, &reading("users", "")).await;
        assert_eq!(rows(&cluster, "out").await, words(&["asia asia"]));

        cluster.admin.delete_topics(&["users".to_owned()]).await.unwrap();
        assert_rejected(&cluster, &reading("people", ""), "`users` was deleted").await;
        assert_eq!(rejection("backfill: false").await, None);
        run(&cluster, &reading("people", "stateVersion: 1")).await;
        assert_eq!(rows(&cluster, "out").await, words(&[]));
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_a_recreated_table_output() {
    in_time(async {
        let cluster = cluster().await;
        run(&cluster, &backfilled("", "true")).await;
        cluster.admin.delete_topics(&["out".to_owned()]).await.unwrap();
        cluster.create(&[("out", 1)]).await;
        let message = run(&cluster, &backfilled("", "true")).await;
        assert!(message.contains("`out` was recreated"), "{message}");
        run(&cluster, &backfilled("stateVersion: 1", "true")).await;
        assert_eq!(rows(&cluster, "out").await, words(&["asia asia"]));
        cluster.shutdown().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_input_that_was_deleted_after_the_offsets_expired() {
    let copies = |more: &str| {
        compile(&format!(
            "sources: [{{name: users, topic: users}}]
pipelines:
- {{name: copy, from: users, to: {{topic: log}}}}
{more}"
        ))
    };
    let counts = "- {name: c, from: users, steps: [{name: g, groupByKey: {}}, {name: s, count: {}}], \
                  to: {topic: out}}";
    // The new store of an edit has no position either.
    for added in ["", counts] {
        in_time(async {
            let cluster = cluster().await;
            assert_eq!(run(&cluster, &copies("")).await, "");
            cluster.admin.delete_group("app").await.unwrap();
            let ends = [0, 1].map(|partition| (TopicPartition::new("users", partition), -1));
            cluster.admin.delete_records(&ends).await.unwrap();
            put(&cluster, "cleo", "asia").await;
            let message = run(&cluster, &copies(added)).await;
            assert!(message.contains("its offsets have expired"), "{added}: {message}");
            cluster.shutdown().await;
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reset_of_a_stateless_app_reports_no_missed_input() {
    in_time(async {
        let cluster = cluster().await;
        let copy = compile(
            "sources: [{name: users, topic: users}]
pipelines: [{name: copy, from: users, to: {topic: log}}]",
        );
        run(&cluster, &copy).await;
        let ends = [0, 1].map(|partition| (TopicPartition::new("users", partition), -1));
        cluster.admin.delete_records(&ends).await.unwrap();
        put(&cluster, "cleo", "asia").await;
        let reset = Reset::plan(&cluster.admin, "app", &[&copy]).await.unwrap();
        reset.carry_out(&cluster.admin).await.unwrap();
        assert_eq!(run(&cluster, &copy).await, "");
        assert_eq!(cluster.read("log").await.len(), 3);
        cluster.shutdown().await;
    })
    .await;
}
