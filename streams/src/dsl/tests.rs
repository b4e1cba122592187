use super::*;
use crate::driver::TestDriver;
use crate::record::Record;
use crate::{Context, KStream, Processor, Value};
use bytes::Bytes;
use protocol::Str;

fn drive(builder: StreamsBuilder) -> TestDriver {
    TestDriver::new(builder.build().unwrap()).unwrap()
}

fn pipe(driver: &mut TestDriver, topic: &str, key: impl Into<Value>, value: impl Into<Value>) {
    driver.pipe(topic, (Serde::String, key.into()), (Serde::String, value.into()), 0).unwrap();
}

fn counts(driver: &mut TestDriver, topic: &str) -> Vec<(String, i64)> {
    driver
        .read(topic, Serde::String, Serde::Long)
        .unwrap()
        .into_iter()
        .map(|(k, v)| (String::from_value(&k).unwrap(), i64::from_value(&v).unwrap()))
        .collect()
}

fn word_count() -> StreamsBuilder {
    let builder = StreamsBuilder::new();
    let split = regex::Regex::new(r"\W+").unwrap();
    builder
        .stream::<Option<String>, String>("lines")
        .flat_map_values(move |line: String| {
            split.split(&line.to_lowercase()).map(str::to_owned).collect::<Vec<_>>()
        })
        .filter(|_, word: &String| !word.is_empty())
        .group_by("by-word", |_, word: String| (word.clone(), word))
        .count("counts")
        .to_stream()
        .to("word-counts");
    builder
}

/// Each step stays within its limits, and all results share one string.
#[test]
fn oversized_results_fail_only_their_record() {
    let builder = StreamsBuilder::new();
    builder
        .stream::<Option<String>, Str>("lines")
        .flat_map_values(|line: Str| vec![line; 30])
        .flat_map_values(|line: Str| vec![line; 30])
        .to("out");
    let mut driver = drive(builder);
    pipe(&mut driver, "lines", Value::Null, "x".repeat(1_000_000));
    let failures = driver.take_failures();
    assert_eq!(failures.len(), 1, "one dead letter for one record");
    assert!(failures[0].message.contains("bytes"), "{}", failures[0].message);
    let before = driver.written("out").len();
    pipe(&mut driver, "lines", Value::Null, "");
    assert_eq!(driver.written("out").len(), before + 900);
    assert!(driver.take_failures().is_empty());
}

#[test]
fn word_count_matches_tutorial() {
    let mut driver = drive(word_count());
    for line in [
        "Hello Kafka Streams",
        "All streams lead to Kafka",
        "Join Kafka Summit",
        "И теперь пошли русские слова",
    ] {
        pipe(&mut driver, "lines", Value::Null, line);
    }
    let mut latest = std::collections::BTreeMap::new();
    let updates = counts(&mut driver, "word-counts");
    assert_eq!(updates.len(), 3 + 5 + 3 + 5, "every update is sent on");
    latest.extend(updates);
    let expected = [
        ("hello", 1),
        ("all", 1),
        ("streams", 2),
        ("lead", 1),
        ("to", 1),
        ("join", 1),
        ("kafka", 3),
        ("summit", 1),
        ("и", 1),
        ("теперь", 1),
        ("пошли", 1),
        ("русские", 1),
        ("слова", 1),
    ];
    let expected = expected.map(|(word, count)| (word.to_owned(), count));
    assert_eq!(latest, std::collections::BTreeMap::from(expected));
    assert_eq!(driver.rows("counts", 100).unwrap().len(), 13);
    assert!(driver.take_failures().is_empty());
}

#[test]
fn step_names_determine_topic_and_store_names() {
    let driver = drive(word_count());
    assert!(driver.written("test-by-word-repartition").is_empty());
    let topology = driver.topology();
    let topics: Vec<String> =
        topology.internal_topics("app").iter().map(|t| t.name.to_string()).collect();
    assert_eq!(topics, ["app-by-word-repartition", "app-counts-changelog"]);
    assert_eq!(topology.subtopologies().len(), 2);
    let text = topology.to_string();
    assert!(text.contains("Sub-topology: 1"), "{text}");
    assert!(text.contains("Processor: counts (stores: [counts])"), "{text}");
}

fn users_per_region() -> StreamsBuilder {
    let builder = StreamsBuilder::new();
    builder
        .table::<String, String>("user-regions", "users")
        .group_by("by-region", |_, region: String| (region.clone(), region))
        .count("users-per-region")
        .to_stream()
        .to("region-counts");
    builder
}

#[test]
fn users_per_region_follows_moves() {
    let mut driver = drive(users_per_region());
    for (user, region) in
        [("alice", "asia"), ("bob", "europe"), ("alice", "europe"), ("bob", "asia")]
    {
        pipe(&mut driver, "user-regions", user, region);
    }
    let updates = counts(&mut driver, "region-counts");
    let expected =
        [("asia", 1), ("europe", 1), ("asia", 0), ("europe", 2), ("europe", 1), ("asia", 1)];
    assert_eq!(updates, expected.map(|(region, count)| (region.to_owned(), count)));
    pipe(&mut driver, "user-regions", "bob", "asia");
    assert_eq!(counts(&mut driver, "region-counts"), [("asia".to_owned(), 1)]);
    pipe(&mut driver, "user-regions", "bob", Value::Null);
    assert_eq!(counts(&mut driver, "region-counts"), [("asia".to_owned(), 0)]);
}

#[test]
fn aggregate_of_table_adds_and_subtracts() {
    let builder = StreamsBuilder::new();
    builder
        .table::<String, i64>("scores", "score-table")
        .filter(|_, score| *score > 0)
        .map_values(|score: i64| score * 10)
        .group_by("by-initial", |name: String, score: i64| {
            (name.chars().take(1).collect::<String>(), score)
        })
        .aggregate("sums", 0_i64, |_: String, v: i64, a: i64| a + v, |_: String, v, a| a - v)
        .to_stream()
        .to("sums-out");
    let mut driver = drive(builder);
    let mut score = |name: &str, score: Option<i64>| {
        let value = score.map_or(Value::Null, Value::Int);
        driver.pipe("scores", (Serde::String, name.into()), (Serde::Long, value), 0).unwrap();
        counts(&mut driver, "sums-out").last().map(|(_, sum)| *sum)
    };
    assert_eq!(score("anna", Some(1)), Some(10));
    assert_eq!(score("adam", Some(2)), Some(30));
    assert_eq!(score("anna", Some(5)), Some(70));
    assert_eq!(score("adam", Some(-1)), Some(50), "a row that no longer passes is taken out");
    assert_eq!(score("adam", Some(-2)), None, "one that never passed leaves no trace");
    assert_eq!(score("anna", None), Some(0));
    assert_eq!(score("nobody", None), None);
}

/// Matches Kafka's `KTableAggregate`.
#[test]
fn emptied_group_restarts_from_init_within_one_change() {
    let builder = StreamsBuilder::new();
    builder
        .table::<String, i64>("scores", "score-table")
        .group_by("all", |_: String, score: i64| ("all".to_owned(), score))
        .aggregate(
            "sums",
            Some(100_i64),
            |_: String, v: i64, sum: Option<i64>| sum.map(|sum| sum + v),
            |_: String, v: i64, sum: Option<i64>| {
                sum.map(|sum| sum - v).filter(|rest| *rest != 100)
            },
        )
        .to_stream()
        .to("sums-out");
    let mut driver = drive(builder);
    for score in [1, 2] {
        let value = (Serde::Long, Value::Int(score));
        driver.pipe("scores", (Serde::String, "anna".into()), value, 0).unwrap();
    }
    assert_eq!(counts(&mut driver, "sums-out"), [("all".to_owned(), 101), ("all".to_owned(), 102)]);
}

#[test]
fn unmodified_json_is_written_verbatim() {
    let builder = StreamsBuilder::new();
    let stream = builder.stream::<Option<String>, Value>("in").filter(|_, _: &Value| true);
    stream.to("out");
    stream.map_values(|value: Value| Value::list(vec![value])).to("changed");
    let mut driver = drive(builder);
    let json = r#"{"price": 1.10, "id": 23958446825181076828, "exact": 0.12345678901234567890, "a": null}"#;
    driver.pipe_bytes("in", None, Some(json.into()), 0).unwrap();
    assert_eq!(driver.written("out")[0].value.as_deref(), Some(json.as_bytes()));
    let changed =
        r#"[{"a":null,"exact":0.12345678901234568,"id":23958446825181076828,"price":1.1}]"#;
    assert_eq!(driver.written("changed")[0].value.as_deref(), Some(changed.as_bytes()));
}

#[test]
fn long_integers_are_distinct_keys() {
    let builder = StreamsBuilder::new();
    let stream = builder.stream::<Value, String>("in");
    stream.group_by_key("direct").count("counts").to_stream().to("out");
    let mut driver = drive(builder);
    let keys = ["12345678901234567890", "12345678901234567891", "\"12345678901234567890\""];
    for key in keys {
        driver.pipe_bytes("in", Some(key.into()), Some("x".into()), 0).unwrap();
    }
    let written = driver.written("out").iter();
    let written: Vec<_> = written.map(|output| output.key.clone().unwrap()).collect();
    assert_eq!(written, keys);
    assert_eq!(driver.rows("counts", 10).unwrap().len(), 3);
}

/// Earlier releases rounded these keys, not always to the nearest double.
#[test]
fn migrates_legacy_long_integer_rows() {
    for (rounded, whole) in [
        ("[1.2345678901234567e+19]", "[12345678901234567890]"),
        ("[4.88718942588796e+19]", "[48871894258879596682]"),
    ] {
        let builder = StreamsBuilder::new();
        let stream = builder.stream::<Value, String>("in");
        stream.group_by_key("direct").count("counts").to_stream().to("out");
        let mut driver = drive(builder);
        for key in [rounded, whole, whole] {
            driver.pipe_bytes("in", Some(key.into()), Some("x".into()), 0).unwrap();
        }
        let rows = driver.rows("counts", 10).unwrap();
        assert_eq!(rows.len(), 1, "{rows:?}");
        assert_eq!((rows[0].0.to_string(), &rows[0].1), (whole.to_owned(), &Value::Int(3)));
        // Consumers of the counts see a tombstone for the old key.
        let written = driver.written("out").iter();
        let written: Vec<_> =
            written.map(|output| (output.key.clone().unwrap(), output.value.is_some())).collect();
        let expected = [(rounded, true), (rounded, false), (whole, true), (whole, true)];
        assert_eq!(written, expected.map(|(key, is_there)| (Bytes::from(key), is_there)));
    }
}

/// Simulates a worker of an earlier release that still writes rounded keys.
#[test]
fn keeps_records_when_key_has_legacy_and_exact_forms() {
    let builder = StreamsBuilder::new();
    let stream = builder.stream::<Value, String>("in");
    stream.group_by_key("direct").count("counts").to_stream().to("out");
    let mut driver = drive(builder);
    for key in ["[1e19]", "[10000000000000000000]", "[1e19]", "[10000000000000000000]"] {
        driver.pipe_bytes("in", Some(key.into()), Some("x".into()), 0).unwrap();
    }
    let rows = driver.rows("counts", 10).unwrap();
    let counts = rows.iter().map(|(_, count)| i64::from_value(count).unwrap());
    assert_eq!(counts.sum::<i64>(), 4);
}

/// Contributions made under the rounded key are subtracted from that key.
#[test]
fn table_groups_are_correct_after_rows_are_rewritten() {
    let builder = StreamsBuilder::new();
    let table = builder.table::<String, Value>("orders", "orders");
    table
        .group_by("by-customer", |_: String, v: Value| (v, String::new()))
        .count("counts")
        .to_stream()
        .to("out");
    let mut driver = drive(builder);
    for value in ["[1.2345678901234567e19]", "[12345678901234567890]"] {
        for order in ["a", "b"] {
            driver.pipe_bytes("orders", Some(order.into()), Some(value.into()), 0).unwrap();
        }
    }
    let rows = driver.rows("counts", 10).unwrap();
    let counts: Vec<_> = rows.iter().map(|(key, count)| (key.to_string(), count)).collect();
    let whole = ("[12345678901234567890]".to_owned(), &Value::Int(2));
    assert!(counts.contains(&whole), "{counts:?}");
    assert!(counts.iter().all(|of| *of == whole || *of.1 == Value::Int(0)), "{counts:?}");
}

#[test]
fn programs_see_long_integers_as_text_and_as_doubles() {
    let long: Value = serde_json::from_str("12345678901234567890").unwrap();
    assert_eq!(String::from_value(&long).unwrap(), "12345678901234567890");
    assert_eq!(f64::from_value(&long).unwrap(), 1.234_567_890_123_456_7e19);
    assert_eq!(serde_json::to_string(&long).unwrap(), "12345678901234567890");
    assert_eq!(Str::from_value(&long).unwrap().into_value(), Value::text("12345678901234567890"));
    let key = Serde::String.write(&long).unwrap().unwrap();
    assert_eq!(key.as_ref(), b"12345678901234567890");
}

#[test]
fn unchanged_keys_need_no_repartition() {
    let builder = StreamsBuilder::new();
    let stream = builder.stream::<String, String>("in");
    stream
        .map_values(|v: String| v.len() as i64)
        .group_by_key("direct")
        .aggregate("lengths", 0_i64, |_: String, v: i64, a: i64| a + v)
        .to_stream()
        .to("out");
    let topology = builder.build().unwrap();
    assert_eq!(topology.subtopologies().len(), 1);
    let mut driver = TestDriver::new(topology).unwrap();
    pipe(&mut driver, "in", "a", "xx");
    pipe(&mut driver, "in", Value::Null, "left out: no key");
    pipe(&mut driver, "in", "a", "xxx");
    assert_eq!(counts(&mut driver, "out"), [("a".to_owned(), 2), ("a".to_owned(), 5)]);

    let builder = StreamsBuilder::new();
    let stream = builder.stream::<String, String>("in");
    stream.select_key(|_, v: String| v).group_by_key("by-value").count("c").to_stream().to("out");
    assert_eq!(builder.build().unwrap().subtopologies().len(), 2);
}

#[test]
fn stateless_steps_produce_expected_output() {
    let seen = Arc::new(Mutex::new(Vec::new()));
    let builder = StreamsBuilder::new();
    let stream: KStream<String, String> = builder.stream("in");
    let log = seen.clone();
    stream
        .peek(move |k, v| log.lock().push(format!("{k}={v}")))
        .filter(|_, v| v != "drop")
        .map(|k, v: String| (v, k))
        .map_values(|v: String| v.to_uppercase())
        .to("out");
    stream.to("copy");
    let mut driver = drive(builder);
    pipe(&mut driver, "in", "k", "drop");
    pipe(&mut driver, "in", "k", "v");
    assert_eq!(*seen.lock(), ["k=drop", "k=v"]);
    assert_eq!(
        driver.read("out", Serde::String, Serde::String).unwrap(),
        [(Value::text("v"), Value::text("K"))]
    );
    assert_eq!(driver.read("copy", Serde::String, Serde::String).unwrap().len(), 2);
}

#[test]
fn converts_stream_to_table() {
    let builder = StreamsBuilder::new();
    builder
        .stream::<String, String>("in")
        .to_table("latest")
        .group_by("by-value", |_, v: String| (v.clone(), v))
        .count("values")
        .to_stream()
        .to("out");
    let mut driver = drive(builder);
    pipe(&mut driver, "in", "a", "x");
    pipe(&mut driver, "in", "b", "x");
    pipe(&mut driver, "in", "a", "y");
    let expected = [("x", 1), ("x", 2), ("x", 1), ("y", 1)];
    assert_eq!(counts(&mut driver, "out"), expected.map(|(v, c)| (v.to_owned(), c)));
}

/// Numbers the records of each key.
struct Numbering;

impl Processor for Numbering {
    fn process(&mut self, context: &mut Context<'_>, record: Record) -> Result<(), ProcessError> {
        let last = match context.get(0, &record.key)? {
            Some((Value::Int(last), _)) => last,
            _ => 0,
        };
        let number = Value::Int(last + 1);
        context.put(0, &record.key, &number, record.timestamp_ms)?;
        context.forward(Record { value: number, ..record });
        Ok(())
    }
}

#[test]
fn custom_processor_accesses_its_stores() {
    let builder = StreamsBuilder::new();
    builder.add_store("numbers", Serde::String, Serde::Long);
    builder
        .stream::<String, String>("in")
        .process::<String, i64>("numbering", Arc::new(|| Box::new(Numbering)), &["numbers"])
        .to("out");
    let mut driver = drive(builder);
    for key in ["a", "b", "a"] {
        pipe(&mut driver, "in", key, "x");
    }
    let expected = [("a", 1), ("b", 1), ("a", 2)];
    assert_eq!(counts(&mut driver, "out"), expected.map(|(k, n)| (k.to_owned(), n)));
}

#[test]
fn reports_invalid_record_and_continues() {
    let mut driver = drive(word_count());
    driver.pipe_bytes("lines", None, Some(vec![0xff, 0xfe].into()), 5).unwrap();
    pipe(&mut driver, "lines", Value::Null, Value::Null);
    pipe(&mut driver, "lines", Value::Null, "fine");
    assert_eq!(counts(&mut driver, "word-counts"), [("fine".to_owned(), 1)]);
    let failures = driver.take_failures();
    assert_eq!(failures.len(), 2, "{failures:?}");
    assert!(failures[0].message.contains("not UTF-8"), "{}", failures[0].message);
    assert!(failures[1].message.contains("null where a string is expected"));
    assert_eq!((failures[1].input.offset, failures[1].input.topic.as_str()), (1, "lines"));
}

#[test]
fn rejects_invalid_topologies() {
    let build = |f: fn(&StreamsBuilder)| {
        let builder = StreamsBuilder::new();
        f(&builder);
        builder.build().unwrap_err()
    };
    assert_eq!(build(|_| ()), TopologyError::NoSource);
    let twice = build(|b| {
        let grouped = b.stream::<String, String>("in").group_by_key("g");
        grouped.count("c");
        grouped.count("c");
    });
    assert_eq!(twice, TopologyError::DuplicateName("c".to_owned()));
    let bad = build(|b| {
        b.stream::<String, String>("in").group_by_key("g").count("no spaces");
    });
    assert_eq!(bad, TopologyError::BadName("no spaces".to_owned()));
    let store = build(|b| {
        b.stream::<String, String>("in").process::<String, i64>(
            "p",
            Arc::new(|| Box::new(Numbering)),
            &["missing"],
        );
    });
    assert_eq!(store, TopologyError::UnknownStore("missing".to_owned()));
    let read_twice = build(|b| {
        b.stream::<String, String>("in");
        b.table::<String, i64>("in", "t");
    });
    assert_eq!(read_twice, TopologyError::SourceTwice("in".to_owned()));
}
