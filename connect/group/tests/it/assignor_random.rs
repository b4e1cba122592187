//! Seeded tests with random group states.

use connect_group::{Job, Work};
use fastrand::Rng;

use crate::group::{DELAY_MS, Group, revoked};

const SEEDS: u64 = 300;

fn random_work(random: &mut Rng) -> Work {
    let mut work = Work::new();
    for connector in 0..random.u8(..10) {
        work.extend(Job::all_of(&format!("c{connector}"), random.u32(..8)));
    }
    work
}

/// Returns the minimum number of revocations needed to balance `total` jobs.
fn fewest_moves(mut counts: Vec<usize>, total: usize) -> usize {
    counts.sort_by(|a, b| b.cmp(a));
    let share = |rank| total / counts.len() + usize::from(rank < total % counts.len());
    counts.iter().enumerate().map(|(rank, count)| count.saturating_sub(share(rank))).sum()
}

#[test]
fn converges_within_two_rounds_after_delay() {
    for seed in 0..SEEDS {
        let mut random = Rng::with_seed(seed);
        let mut group = Group::new(random_work(&mut random), random.usize(1..6));
        for step in 0..10 {
            let worker = random.usize(..group.workers.len());
            match random.u8(..7) {
                0 => group.join(&format!("new{step}")),
                1 if group.workers.len() > 1 => drop(group.workers.remove(worker)),
                2 => group.workers[worker].owned.retain(|_| random.bool()),
                3 => group.workers[worker].owned.extend(random_work(&mut random)),
                4 => group.configured = random_work(&mut random),
                5 => group.assignor.forget(),
                _ => group.now += random.u64(..u64::from(DELAY_MS)),
            }
            if random.bool() {
                group.round();
            }
        }
        group.now += u64::from(DELAY_MS);
        if group.round().delay_ms > 0 {
            group.now += u64::from(DELAY_MS);
            group.round();
        }
        assert_eq!(revoked(&group.round()), 0, "seed {seed}");
        group.assert_done();
    }
}

#[test]
fn revokes_minimum_needed_for_balance() {
    for seed in 0..SEEDS {
        let mut random = Rng::with_seed(seed);
        let mut group = Group::new(random_work(&mut random), random.usize(1..6));
        if random.bool() {
            group.assignor.forget();
        }
        group.workers.iter_mut().for_each(|worker| worker.owned.clear());
        for job in &group.configured {
            let worker = random.usize(..=group.workers.len());
            group.workers.get_mut(worker).map(|worker| worker.owned.insert(job.clone()));
        }
        let total = |tasks| group.configured.iter().filter(|job| job.is_task() == tasks).count();
        let fewest = [false, true].map(|tasks| fewest_moves(group.counts(tasks), total(tasks)));
        assert_eq!(revoked(&group.round()), fewest[0] + fewest[1], "seed {seed}");
        assert_eq!(revoked(&group.round()), 0, "seed {seed}");
        group.assert_done();
    }
}

#[test]
fn spreads_new_connector_tasks_evenly() {
    for seed in 0..SEEDS {
        let mut random = Rng::with_seed(seed);
        let group = Group::new(random_work(&mut random), random.usize(1..6));
        for connector in group.configured.iter().filter(|job| !job.is_task()) {
            let is_of = |job: &&Job| job.is_task() && job.connector() == connector.connector();
            let counts = group.workers.iter().map(|w| w.owned.iter().filter(is_of).count());
            assert!(counts.clone().max().unwrap() - counts.min().unwrap() <= 1, "seed {seed}");
        }
    }
}
