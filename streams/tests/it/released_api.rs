//! Public API compatibility. Users write struct literals, so adding a field must fail to compile
//! here.

#![allow(deprecated)]

use streams::{Serde, WorkerState, WorkerStatus, app};

const _: fn() -> WorkerStatus = || WorkerStatus {
    state: WorkerState::Created,
    message: None,
    tasks: Vec::new(),
    lag: 0,
    restored: 0,
    processed: 0,
    emitted: 0,
    failed: 0,
    dropped: 0,
    duplicates: 0,
    commits: 0,
    restarts: 0,
};

fn app() -> app::AppSpec {
    let text = str::to_owned;
    let nothing = app::Step {
        name: String::new(),
        map_values: None::<app::MapValues>,
        map: None::<app::Map>,
        select_key: None::<app::SelectKey>,
        flat_map_values: None::<app::MapValues>,
        filter: None::<app::Filter>,
        group_by: None::<app::GroupBy>,
        group_by_key: None::<app::GroupByKey>,
        count: None::<app::Count>,
        aggregate: None::<app::Aggregate>,
        reduce: None::<app::Reduce>,
        to_stream: None::<app::ToStream>,
        to_table: None::<app::ToTable>,
    };
    let filter = Some(app::Filter { condition: text("value != ''") });
    let group_by = Some(app::GroupBy { key: text("value"), value: None });
    let aggregate = Some(app::Aggregate { init: text("0"), add: text("agg + 2"), subtract: None });
    let steps = vec![
        app::Step { name: text("words"), filter, ..nothing.clone() },
        app::Step { name: text("by-word"), group_by, ..nothing.clone() },
        app::Step { name: text("twice"), aggregate, ..nothing },
    ];
    let to = Some(app::Sink { topic: text("out"), key: None, value: Some(Serde::Long) });
    app::AppSpec {
        application_id: Some(text("app")),
        processing: Some(app::Processing {
            commit_interval_ms: Some(u64::MAX),
            dead_letter_topic: Some(text("broken")),
        }),
        sources: vec![app::Source {
            name: text("in"),
            topic: text("in"),
            key: Serde::Bytes,
            value: Serde::String,
        }],
        tables: Vec::new(),
        pipelines: vec![app::Pipeline { name: text("p"), from: text("in"), steps, to }],
        tests: vec![app::AppTest {
            name: text("one word"),
            input: vec![app::TestInput {
                from: text("in"),
                key: ().into(),
                value: "a".into(),
                timestamp: 1,
            }],
            expect: vec![app::TestOutput { to: text("out"), key: "a".into(), value: 2.into() }],
        }],
    }
}

#[test]
fn app_with_released_types_compiles_and_passes_its_tests() {
    let topology = app::compile(&app()).unwrap();
    assert_eq!(topology.dead_letter_topic().unwrap().as_str(), "broken");
    let report = app::run_tests(&app());
    assert!(report.passed() && report.tests.len() == 1, "{report}");
}

#[test]
fn released_step_without_exactly_one_operation_is_reported_with_its_path() {
    let mut app = app();
    app.pipelines[0].steps[0].filter = None;
    app.pipelines[0].steps[2].count = Some(app::Count {});
    let found: Vec<String> =
        app::compile(&app).unwrap_err().iter().map(|d| d.to_string()).collect();
    assert!(
        found[0].starts_with("pipelines[0].steps[0]: the step `words` does nothing"),
        "{found:?}"
    );
    assert!(
        found[1].starts_with("pipelines[0].steps[2]: the step `twice` has several"),
        "{found:?}"
    );
}
