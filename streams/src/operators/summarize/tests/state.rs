//! Size, atomicity, expiry and format of the stored accumulators.

use super::*;

const GROWING: &str = "{name: a, median: value.x}, {name: b, countDistinct: value.x}, {name: c, approxCountDistinct: value.x}";

#[test]
fn changelog_is_linear_in_the_size_of_a_group() {
    for grouping in [Grouping::Stream, Grouping::Windows("session: 1s")] {
        let [small, large] = [200, 2_000].map(|records| {
            let mut rng = fastrand::Rng::with_seed(1);
            let mut driver = driver(grouping, GROWING);
            (0..records)
                .for_each(|time_ms| send(&mut driver, 0, &rng.u32(..).to_string(), time_ms));
            let changes = driver.written("test-s-accumulators-changelog").iter();
            let sizes = changes.map(|change| {
                change.key.iter().chain(&change.value).map(|part| part.len()).sum::<usize>()
            });
            sizes.inspect(|bytes| assert!(*bytes < 512, "{bytes}")).sum::<usize>()
        });
        assert!(large < 11 * small, "{grouping:?}: {small} and {large} bytes");
    }
}

#[test]
fn closed_windows_are_deleted_incrementally() {
    for windows in ["tumbling: 10ms", "sliding: 10ms", "session: 10ms, grace: 20ms"] {
        let mut driver = driver(Grouping::Windows(windows), GROWING);
        (0..300).for_each(|x| send(&mut driver, 0, &x.to_string(), x % 2 * 20));
        send(&mut driver, 0, "1", 10);
        driver.restart().unwrap();
        for _ in 0..300 {
            let before = driver.written("test-s-accumulators-changelog").len();
            send(&mut driver, 0, "1", 1_000);
            assert!(driver.written("test-s-accumulators-changelog").len() - before < 300);
        }
        assert_eq!(
            accumulator_rows(&driver).len(),
            5,
            "{windows}: the last id, and one window with three members"
        );
    }
}

#[test]
fn oversized_result_fails_its_record_without_effect() {
    let fields =
        "{name: a, countDistinct: value.x}, {name: b, last: value.x}, {name: c, last: value.x}";
    for grouping in
        [Grouping::Stream, Grouping::Windows("session: 1s"), Grouping::Windows("sliding: 1s")]
    {
        let mut driver = driver(grouping, fields);
        send(&mut driver, 0, "1", 5_000);
        let before = accumulator_rows(&driver);
        send(&mut driver, 0, &format!("{:?}", "x".repeat(600_000)), 5_001);
        assert!(driver.take_failures()[0].message.contains("processing.maxRecordBytes"));
        assert_eq!(accumulator_rows(&driver), before);
    }
}

#[test]
fn table_skips_oversized_value_and_stops_at_oversized_result() {
    let mut driver =
        driver(Grouping::Table, "{name: r, collect: value.x, orderBy: '0', limit: 100}");
    send(&mut driver, 0, &format!("{:?}", "x".repeat(70_000)), 0);
    send(&mut driver, 0, "1", 0);
    assert_eq!(driver.take_failures().len(), 1);
    assert_eq!(latest(&driver), r#"{"r":[1]}"#);

    let row = format!(r#"{{"x":{:?}}}"#, "x".repeat(59_000));
    let error = (0..30).find_map(|key| {
        driver.pipe_bytes("in", Some(key.to_string().into()), Some(row.clone().into()), 0).err()
    });
    assert!(error.unwrap().to_string().contains("processing.maxRecordBytes"));
}

#[test]
fn partial_aggregate_fails_an_oversized_key_and_stops_at_an_oversized_result() {
    let mut driver =
        driver(Grouping::Stream, "{name: a, first: value.x}, {name: b, last: value.x}");
    let mut pipe = |group: &str, x: &str| {
        let value = format!(r#"{{"g":{group:?},"x":{x:?}}}"#);
        driver.pipe_bytes("in", None, Some(value.into()), 0).map(|()| driver.take_failures())
    };
    let failures = pipe(&"g".repeat(70_000), "x").unwrap();
    assert!(failures[0].message.contains("the key of a group"), "{}", failures[0].message);
    let error = pipe("g", &"x".repeat(600_000)).unwrap_err();
    assert!(error.to_string().contains("processing.maxRecordBytes"), "{error}");
}

/// Existing state must stay readable, including the fingerprint of its fields.
#[test]
fn stored_format_is_stable() {
    let fields = format!(
        "{GROWING}, {{name: d, sum: value.x}}, {{name: e, last: value.x}}, {{name: f, count: '*'}}"
    );
    let mut driver = driver(Grouping::Windows("tumbling: 10ms"), &fields);
    send(&mut driver, 0, "1.5", 1);
    let changes = driver.written("test-s-accumulators-changelog").iter();
    let bytes: Vec<u8> = changes
        .flat_map(|change| change.key.iter().chain(&change.value))
        .flatten()
        .copied()
        .collect();
    assert_eq!(
        xxhash_rust::xxh3::xxh3_64(&bytes),
        9_108_747_335_433_641_872,
        "{}",
        hex::encode(&bytes)
    );
}

#[test]
fn retraction_of_unknown_value_is_reported_without_effect() {
    let mut driver =
        driver(Grouping::Table, "{name: a, countDistinct: '0'}, {name: b, min: value.x}");
    send(&mut driver, 0, "1", 0);
    let before = accumulator_rows(&driver);
    let group = driver.written("test-g-repartition")[0].key.clone();
    driver.pipe_bytes("test-g-repartition", group, Some("{\"x\":2}\0".into()), 0).unwrap();
    assert!(driver.take_failures()[0].message.contains("was never added"));
    assert_eq!(accumulator_rows(&driver), before);
}
