use super::*;
use crate::operators::testing::{assert_rejected, pipe, run, written};
use crate::operators::windows::tests::{ms, show};
use crate::{StreamsBuilder, TestDriver, TimeWindows};

fn for_10_ms(limits: BufferLimits, when_full: WhenFull) -> StreamsBuilder {
    let builder = StreamsBuilder::new();
    let table = builder.table::<String, String>("in", "t");
    table.suppress_until_time_limit("s", ms(10), limits, when_full).to_stream().to("out");
    builder
}

#[test]
fn time_limit_starts_at_first_update_and_tombstones_are_forwarded() {
    let input =
        ["b=1@0", "a=1@0", "b=2@9", "c=1@5", "c=-@4", "d=1@10", "e=late@0", "b=3@11", "d=2@15"];
    let written = run(for_10_ms(BufferLimits::unbounded(), WhenFull::Fail), &input);
    assert_eq!(written, ["a=1@0", "b=2@9", "e=late@0", "c=-@4"]);
}

#[test]
fn full_buffer_emits_oldest_keys() {
    // A row is 28 bytes, the topic's name, its key and its values.
    for limits in [
        BufferLimits::unbounded().with_max_records(2),
        BufferLimits::unbounded().with_max_bytes(65),
    ] {
        let written = run(
            for_10_ms(limits, WhenFull::EmitEarly),
            &["a=1@3", "b=1@2", "b=2@4", "c=1@4", "d=1@1"],
        );
        assert_eq!(written, ["b=2@4", "d=1@1"]);
    }
}

#[test]
fn full_buffer_stops_app_without_committing_record() {
    let builder = for_10_ms(BufferLimits::unbounded().with_max_records(1), WhenFull::Fail);
    let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
    pipe(&mut driver, &["a=1@0"]);
    driver.restart().unwrap();
    let error = driver.pipe_bytes("in", Some("b".into()), Some("1".into()), 1).unwrap_err();
    assert!(error.to_string().ends_with("the buffer of suppress is full: it may hold 1 records"));
    driver.restart().unwrap();
    assert_eq!(driver.rows("t", 9).unwrap().len(), 1);
    pipe(&mut driver, &["a=2@2", "a=3@-1", "c=1@10", "c=2@50"]);
    let failures = driver.take_failures();
    assert!(failures[0].message.contains("its timestamp is -1") && failures.len() == 1);
    assert_eq!(written(&driver, "out"), ["a=2@2", "c=2@50"]);
    assert_eq!(
        (driver.rows("s", 9).unwrap(), driver.rows("s-by-time", 9).unwrap()),
        (vec![], vec![])
    );
}

#[test]
fn oversized_update_stops_app() {
    let topology = for_10_ms(BufferLimits::unbounded(), WhenFull::Fail).build().unwrap();
    let mut driver = TestDriver::new(topology.with_max_record_bytes(1024)).unwrap();
    let mut update = || driver.pipe_bytes("in", Some("k".into()), Some(vec![b'x'; 600].into()), 0);
    update().unwrap();
    assert!(update().unwrap_err().to_string().contains("processing.maxRecordBytes"));
}

#[test]
fn late_updates_are_emitted_in_time_order() {
    let input = ["a=1@100", "b=1@95", "c=1@3", "d=1@93", "e=1@94", "f=1@2", "d=2@96", "g=1@110"];
    let written = run(for_10_ms(BufferLimits::unbounded(), WhenFull::Fail), &input);
    assert_eq!(written, ["c=1@3", "f=1@2", "d=2@96", "e=1@94", "b=1@95", "a=1@100"]);
}

#[test]
fn window_grace_applies_through_intermediate_steps() {
    let builder = StreamsBuilder::new();
    let windows = TimeWindows::tumbling(ms(10)).unwrap().with_grace(ms(5)).unwrap();
    let counts =
        builder.stream::<String, String>("in").group_by_key("g").windowed_by(windows).count("c");
    let few = counts.filter(|_, count| *count < 3);
    show(&few.suppress_until_window_closes("s", BufferLimits::unbounded()).unwrap());
    let input = ["a=x@1", "b=x@1", "b=x@2", "b=x@3", "c=x@14", "a=x@9", "c=x@15"];
    assert_eq!(run(builder, &input), ["a[0,10]=2@9"]);
}

#[test]
fn until_window_closes_requires_windows() {
    let table = StreamsBuilder::new().table::<Windowed<String>, String>("in", "t");
    let error = table.suppress_until_window_closes("s", BufferLimits::unbounded()).unwrap_err();
    assert_eq!(error, WindowError::NoWindows("s".to_owned()));
    for (from, fields, message) in [
        ("rows", "untilWindowCloses: true", "suppress.untilWindowCloses: the table has no windows"),
        ("rows", "untilWindowCloses: true, whenFull: emitEarly", "emitted early is not final"),
        ("rows", "untilWindowCloses: false", "give either untilTimeLimit or"),
        ("rows", "untilTimeLimit: 1s, maxBytes: -1", "suppress.maxBytes: a limit is 0 or more"),
        ("events", "untilTimeLimit: 1s", "suppress needs a table, and this is a stream"),
    ] {
        assert_rejected(from, &format!("[{{name: s, suppress: {{{fields}}}}}]"), message);
    }
}
