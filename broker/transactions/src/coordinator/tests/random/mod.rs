//! Clients, partitions and a network from a seed, against what transactions promise:
//! - a transaction is committed in all of its partitions or aborted in all of them, as its producer was answered;
//! - records of two transactions never end by one marker;
//! - a producer that another one has fenced changes nothing;
//! - every request is answered once;
//! - when nothing fails any more, every transaction ends and every transactional id can be used.

mod checks;
mod client;
mod data;
mod network;
mod world;

use crate::TransactionVersion;
use world::World;

const SEEDS: u64 = 200;

#[test]
fn transactions_keep_their_promises() {
    let (mut commits, mut aborts) = (0, 0);
    for seed in 0..SEEDS {
        let outcome = std::panic::catch_unwind(|| {
            let mut world = World::new(seed);
            (0..1_500).for_each(|_| world.step());
            if let Some(level) = [0, 1, 2].get(seed as usize % 4) {
                world.finalize(TransactionVersion(*level));
            }
            (0..1_500).for_each(|_| world.step());
            let commits = world.ends.values().filter(|commit| **commit).count();
            let aborts = world.ends.len() - commits;
            world.recover();
            (commits, aborts)
        });
        let (committed, aborted) = outcome.unwrap_or_else(|_| panic!("seed {seed}"));
        (commits, aborts) = (commits + committed, aborts + aborted);
    }
    let enough = SEEDS as usize * 5;
    assert!(commits > enough && aborts > enough, "only {commits} commits and {aborts} aborts");
}
