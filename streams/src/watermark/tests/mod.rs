//! Random apps on ordered input must equal a batch evaluation, at any speed and parallelism,
//! and with any formats, key spellings and partitioners.

mod apps;
mod cluster;
mod edits;
mod lanes;
mod load_order;
mod producers;

use apps::App;
use cluster::Cluster;
use fastrand::Rng;

/// Set `VLTAVA_WATERMARK_SEEDS` for a longer run.
#[test]
fn ordered_input_equals_batch_evaluation() {
    let seeds = std::env::var("VLTAVA_WATERMARK_SEEDS").map_or(60, |n| n.parse().unwrap());
    let mut compared = 0;
    for seed in 0..seeds {
        let mut rng = Rng::with_seed(seed);
        let app = App::random(&mut rng);
        let mut results = Cluster::new(&app, rng).run();
        results.iter_mut().for_each(|results| results.sort());
        assert_eq!(results.as_ref(), Ok(&app.expected), "seed {seed}\n{}", app.yaml);
        compared += app.expected.len() as u64;
    }
    assert!(compared > 10 * seeds, "only {compared} results");
}
