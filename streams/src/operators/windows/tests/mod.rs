mod alignment;
mod declared;
mod keys;
mod model;

use super::*;
use crate::operators::testing::{pipe, run, written};
use crate::{Datum, KTable, StreamsBuilder, TestDriver, Value, Windowed};
use std::time::Duration;

pub(crate) fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// Writes the table to `out`, with keys such as `k[0,10]`.
pub(crate) fn show<V: Datum>(table: &KTable<Windowed<String>, V>) {
    let changes = table.to_stream();
    let typed = crate::KStream::<Windowed<String>, Value>::at(&changes.graph, changes.node, false);
    let shown = |Windowed { key, window }: Windowed<String>, value: Value| {
        let value = (!value.is_null()).then(|| value.to_string().replace('"', ""));
        (format!("{key}[{},{}]", window.start_ms, window.end_ms), value)
    };
    typed.map(shown).to("out");
}

/// Concatenates the values of `in`.
fn concatenation(windows: impl Into<Windows>, emit: EmitStrategy) -> StreamsBuilder {
    let builder = StreamsBuilder::new();
    let windowed = builder.stream::<String, String>("in").group_by_key("g").windowed_by(windows);
    show(&windowed.emit_strategy(emit).reduce("r", |a, b| a + &b));
    builder
}

#[test]
fn rejects_invalid_windows() {
    assert_eq!(TimeWindows::tumbling(Duration::from_micros(999)), Err(WindowError::Empty));
    assert_eq!(SlidingWindows::new(ms(0)), Err(WindowError::Empty));
    for advance_ms in [0, 11] {
        let result = TimeWindows::hopping(ms(10), ms(advance_ms as u64));
        assert_eq!(result, Err(WindowError::Advance { size_ms: 10, advance_ms }));
    }
    assert_eq!(TimeWindows::hopping(ms(20_001), ms(2)), Err(WindowError::TooMany(10_001)));
    assert_eq!(SessionWindows::new(Duration::MAX), Err(WindowError::TooLong(Duration::MAX)));
}

#[test]
fn late_record_is_dropped_from_each_closed_window() {
    let windows = TimeWindows::hopping(ms(10), ms(5)).unwrap().with_grace(ms(2)).unwrap();
    let builder = concatenation(windows, EmitStrategy::OnWindowUpdate);
    let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
    pipe(&mut driver, &["k=a@7", "k=b@12", "k=c@6", "-=d@30", "k=e@1"]);
    let expected =
        ["k[0,10]=a@7", "k[5,15]=a@7", "k[5,15]=ab@12", "k[10,20]=b@12", "k[5,15]=abc@12"];
    assert_eq!(written(&driver, "out"), expected);
    assert_eq!(driver.dropped_records(), 3);
}

#[test]
fn final_results_are_ordered_by_window_then_key() {
    let builder =
        concatenation(TimeWindows::hopping(ms(10), ms(5)).unwrap(), EmitStrategy::OnWindowClose);
    let written = run(builder, &["l=a@7", "k=b@9", "l=c@2", "k=d@9000000"]);
    assert_eq!(written, ["k[0,10]=b@9", "l[0,10]=ac@7", "k[5,15]=b@9", "l[5,15]=a@7"]);
}

#[test]
fn merged_sessions_are_deleted_first() {
    let builder = StreamsBuilder::new();
    let sessions = SessionWindows::new(ms(5)).unwrap().with_grace(ms(50)).unwrap();
    let windowed = builder.stream::<String, String>("in").group_by_key("g").windowed_by(sessions);
    show(&windowed.aggregate(
        "a",
        "0".to_owned(),
        |_, v, a| a + &v,
        |_, a, b| format!("({a}+{b})"),
    ));
    let expected = [
        "k[10,10]=0a@10",
        "k[10,10]=(0+0a)b@10",
        "k[20,20]=0c@20",
        "k[10,10]=-@10",
        "k[20,20]=-@20",
        "k[10,20]=((0+(0+0a)b)+0c)d@20",
    ];
    assert_eq!(run(builder, &["k=a@10", "k=b@10", "k=c@20", "k=d@15"]), expected);
}

#[test]
fn sliding_window_update_order_matches_kafka() {
    let windows = SlidingWindows::new(ms(10)).unwrap().with_grace(ms(50)).unwrap();
    let written = run(
        concatenation(windows, EmitStrategy::OnWindowUpdate),
        &["k=a@20", "k=-@21", "k=b@26", "k=c@23"],
    );
    let expected = [
        "k[10,20]=a@20",
        "k[21,31]=b@26",
        "k[16,26]=ab@26",
        "k[21,31]=bc@26",
        "k[16,26]=abc@26",
        "k[13,23]=ac@23",
        "k[24,34]=b@26",
    ];
    assert_eq!(written, expected);
}

#[test]
fn invalid_timestamps_fail_without_closing_windows() {
    let longest = ms(i64::MAX as u64);
    for windows in [
        Windows::from(TimeWindows::tumbling(ms(10)).unwrap()),
        TimeWindows::tumbling(longest / 2).unwrap().with_grace(longest).unwrap().into(),
        SlidingWindows::new(longest / 2).unwrap().with_grace(longest).unwrap().into(),
        SessionWindows::new(longest).unwrap().with_grace(longest).unwrap().into(),
    ] {
        let builder = concatenation(windows, EmitStrategy::OnWindowUpdate);
        let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
        pipe(
            &mut driver,
            &["k=a@-1", &format!("k=b@{}", i64::MAX), "k=c@0", &format!("l=d@{}", i64::MAX / 2)],
        );
        let failures = driver.take_failures();
        assert!(failures[0].message.contains("the record has none: its timestamp is -1"));
        assert!(failures[1].message.contains("would end after the highest timestamp"));
        assert_eq!((failures.len(), written(&driver, "out").len()), (2, 2), "{windows:?}");
    }
}
