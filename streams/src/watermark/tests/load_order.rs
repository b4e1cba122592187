//! Results must be the same whether a table is loaded before, among or after the first events.

use super::apps::{App, KEYS, Records};
use super::cluster::Cluster;
use crate::InitialLoad;
use fastrand::Rng;

/// Returns an app whose batch result has all rows from the start, although they arrive later.
fn app_with_late_load(rng: &mut Rng) -> App {
    let first_update_ms = rng.i64(1_000..1_400);
    let mut app = App::with_input(rng, |mut input: Records| {
        input.retain(|(topic, event)| *topic != "rows" || event.0 >= first_update_ms);
        (0..KEYS).map(|key| ("rows", (0, key, 100 + key))).chain(input).collect()
    });
    for (_, row) in app.input.iter_mut().take_while(|(_, event)| event.0 == 0) {
        row.0 = rng.i64(990..first_update_ms);
    }
    app.input.sort_by_key(|(_, event)| event.0);
    app.is_live = false;
    app
}

#[test]
fn late_initial_load_equals_batch_evaluation() {
    let seeds = std::env::var("VLTAVA_WATERMARK_SEEDS").map_or(60, |n| n.parse().unwrap());
    let mut is_order_relevant = false;
    for seed in 0..seeds {
        let mut rng = Rng::with_seed(seed);
        let mut app = app_with_late_load(&mut rng);
        if !app.yaml.contains("with: rows-flow") {
            continue;
        }
        let run = |app: &App| {
            let mut results = Cluster::new(app, rng.clone()).run().expect(&app.yaml);
            results.sort_unstable();
            results
        };
        is_order_relevant = is_order_relevant || run(&app) != app.expected;
        app.initial_load = InitialLoad::Detect;
        assert_eq!(run(&app), app.expected, "seed {seed}\n{}", app.yaml);
    }
    assert!(is_order_relevant);
}
