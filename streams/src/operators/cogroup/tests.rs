use super::*;
use crate::operators::testing::{assert_rejected, run};
use crate::operators::windows::tests::{ms, show};
use crate::{SlidingWindows, StreamsBuilder, TimeWindows};

/// Values of `in` are appended as they are, and those of `other` in upper case.
fn both(builder: &StreamsBuilder) -> CogroupedKStream<String, String> {
    let other = builder.stream::<String, String>("other").group_by("regrouped", |k, v| (k, v));
    let first = builder.stream::<String, String>("in").group_by_key("g");
    first.cogroup(|_, v, a: String| a + &v).cogroup(&other, |_, v, a| a + &v.to_uppercase())
}

#[test]
fn all_streams_change_one_aggregate() {
    let builder = StreamsBuilder::new();
    both(&builder).aggregate("a", "0".to_owned()).to_stream().to("out");
    let written = run(builder, &["k=a@5", "other:k=b@3", "k=-@9", "other:l=c@1"]);
    assert_eq!(written, ["k=0a@5", "k=0aB@5", "l=0C@1"]);
}

#[test]
fn lateness_is_tracked_per_stream() {
    let builder = StreamsBuilder::new();
    let windows = TimeWindows::tumbling(ms(10)).unwrap().with_grace(ms(5)).unwrap();
    show(&both(&builder).windowed_by(windows).aggregate("a", String::new()));
    let written = run(builder, &["k=a@1", "k=b@16", "k=c@2", "other:k=d@3"]);
    assert_eq!(written, ["k[0,10]=a@1", "k[10,20]=b@16", "k[0,10]=aD@3"]);
}

#[test]
fn lagging_stream_does_not_reopen_expired_window() {
    let builder = StreamsBuilder::new();
    let windows = TimeWindows::tumbling(ms(10)).unwrap();
    show(&both(&builder).windowed_by(windows).aggregate("a", String::new()));
    let written = run(builder, &["k=a@1", "k=b@100", "other:k=c@2"]);
    assert_eq!(written, ["k[0,10]=a@1", "k[100,110]=b@100"]);
}

#[test]
fn sliding_windows_and_sessions_span_the_streams() {
    let builder = StreamsBuilder::new();
    show(
        &both(&builder)
            .windowed_by(SlidingWindows::new(ms(10)).unwrap())
            .aggregate("a", String::new()),
    );
    let written = run(builder, &["k=a@20", "other:k=b@25"]);
    assert_eq!(written, ["k[10,20]=a@20", "k[21,31]=B@25", "k[15,25]=aB@25"]);

    let builder = StreamsBuilder::new();
    let sessions = both(&builder).windowed_by(SessionWindows::new(ms(10)).unwrap());
    let merged = sessions.aggregate("a", String::new(), |_, a, b| a + &b);
    show(&merged.suppress_until_window_closes("s", crate::BufferLimits::unbounded()).unwrap());
    assert_eq!(run(builder, &["k=a@20", "other:k=b@25", "l=c@36"]), ["k[20,25]=aB@25"]);
}

#[test]
fn reports_spec_errors() {
    for (windows, from, add, message) in [
        ("tumbling: 1s", "rows", "agg", "cogroup.with[0].from: `rows` is a table: name a stream"),
        ("tumbling: 1s", "order", "agg", "did you mean `orders`?"),
        (
            "tumbling: 1s",
            "orders",
            "key",
            "cogroup.with[0].add: `key` is string and the aggregate is int",
        ),
        ("session: 1s", "orders", "agg", "add cogroup.merge"),
        ("tumbling: 1s, emit: onWindowClose", "orders", "agg", "cogroup forwards every update"),
    ] {
        let cogroup = format!("{{init: '0', add: agg, with: [{{from: {from}, add: {add}}}]}}");
        let steps = format!(
            "[{{name: g, groupByKey: {{}}}}, {{name: w, windowedBy: {{{windows}}}}}, {{name: c, cogroup: {cogroup}}}]"
        );
        assert_rejected("events", &steps, message);
    }
}
