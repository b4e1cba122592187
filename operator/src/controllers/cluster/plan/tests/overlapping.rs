//! The cluster converges to its spec under random concurrent events.

use crds::Scaling;
use fastrand::Rng;

use super::super::Request;
use super::super::model::{Claim, Kill, Model};
use super::KILLS;
use crate::cluster_info::identity::voter_count;

const SEEDS: u64 = 300;

/// A random event. Indexes select an existing broker.
#[derive(Clone, Copy, Debug)]
enum Event {
    /// The pod spec changes. The flag makes the pods crash.
    Change(bool),
    Scale(i32),
    /// The sizes of a broker pool, which replaces the default pool, and of a controller pool.
    Pools(i32, i32),
    /// The spec asks for another broker instead of this one.
    Exchange(usize),
    Replace(usize),
    /// A volume does not exist any more.
    Lose(usize),
    /// A claim is deleted, optionally with the pod that holds it.
    Delete(usize, bool),
    Crash(usize),
    /// A voter returns with an empty disk.
    Wipe(usize),
    /// A new topic's only replica lands on the next removed broker before it stops.
    CreateTopic,
    /// The operator reconciles, optionally crashing.
    StepResult(Option<Kill>),
}

#[test]
fn converges_under_random_events() {
    for seed in 0..SEEDS {
        let (brokers, events) = scenario(seed);
        let result = std::panic::catch_unwind(|| run(brokers, &events));
        assert!(result.is_ok(), "seed {seed}: {brokers} brokers, {events:?}");
    }
}

#[test]
fn converges_when_pools_change_during_random_events() {
    for seed in 0..SEEDS {
        let (brokers, mut events) = scenario(seed);
        let mut random = Rng::with_seed(seed);
        for _ in 0..2 {
            let pools = Event::Pools(3 * random.i32(0..2), 3 * random.i32(0..2));
            let passes = std::iter::repeat_n(Event::StepResult(None), random.usize(0..20));
            let at = random.usize(..=events.len());
            events.splice(at..at, std::iter::once(pools).chain(passes));
        }
        let result = std::panic::catch_unwind(|| run(brokers, &events));
        assert!(result.is_ok(), "seed {seed}: {brokers} brokers, {events:?}");
    }
}

fn scenario(seed: u64) -> (i32, Vec<Event>) {
    let mut random = Rng::with_seed(seed);
    let brokers = random.i32(3..=5);
    let mut events = Vec::new();
    for _ in 0..random.usize(1..=4) {
        events.push(event(&mut random));
        for _ in 0..random.usize(0..6) {
            events.push(Event::StepResult(random.choice(KILLS).filter(|_| random.bool())));
        }
    }
    (brokers, events)
}

fn event(random: &mut Rng) -> Event {
    let which = random.usize(0..5);
    match random.u8(0..9) {
        0 => Event::Change(random.bool()),
        1 => Event::Scale(random.i32(3..=5)),
        2 => Event::Exchange(which),
        3 => Event::Replace(which),
        4 => Event::Lose(which),
        5 => Event::Delete(which, random.bool()),
        6 => Event::Crash(which),
        7 => Event::CreateTopic,
        _ => Event::Wipe(which),
    }
}

fn run(brokers: i32, events: &[Event]) {
    let mut model = Model::of(brokers);
    model.replace_lost = true;
    for event in events {
        apply_event(&mut model, *event);
    }
    // An administrator fixes the crashing spec and resolves accidentally deleted volumes.
    model.version += 1;
    for claim in model.volumes.values_mut().filter(|claim| claim.deleted) {
        claim.request = Some(Request::Safe);
    }
    // They also add replicas to topics held by a single remaining broker.
    let remaining = model.desired();
    model.sole.retain(|id| !remaining.contains(id));
    model.run_passes();
    check(&model, brokers);
}

/// Checks that the cluster matches its spec and has lost nothing.
fn check(model: &Model, brokers: i32) {
    let ids = model.ids();
    let in_pools: i32 = model.pools.iter().map(|(_, replicas)| replicas).sum();
    assert_eq!(ids.len(), usize::try_from(model.replicas + in_pools).unwrap());
    assert!(!ids.iter().any(|id| model.remove.contains(id)), "{ids:?} are there");
    assert_eq!(model.registered.iter().copied().collect::<Vec<_>>(), ids);
    assert_eq!(model.scaling, Scaling::default());
    let replicas = 3 * brokers as u64 + model.created_topics;
    assert_eq!(ids.iter().map(|id| model.load[id]).sum::<u64>(), replicas);
    assert!(ids.iter().all(|id| model.pods[id].version == model.version), "{:?}", model.pods);
    let is_whole = |claim: &Claim| !claim.lost && !claim.deleted && claim.request.is_none();
    assert!(ids.iter().all(|id| is_whole(&model.volumes[id])), "{:?}", model.volumes);
    let controllers: Vec<_> = ids.iter().copied().filter(|id| model.is_controller(*id)).collect();
    if !controllers.is_empty() {
        return assert_eq!(Vec::from_iter(model.voters.clone()), controllers);
    }
    let voters = voter_count(ids.len()).min(voter_count(brokers as usize));
    assert_eq!(model.voters.len(), voters, "{:?} vote", model.voters);
    assert!(model.voters.iter().all(|id| ids.contains(id)), "{:?} vote", model.voters);
}

fn apply_event(model: &mut Model, event: Event) {
    let ids = model.ids();
    let id = |which: usize| ids[which % ids.len()];
    match event {
        // Losing unreplicated data or the quorum's majority is unrecoverable.
        Event::Lose(which) | Event::Delete(which, _) | Event::Wipe(which)
            if !model.can_lose(id(which)) => {}
        Event::StepResult(kill) => {
            model.pass(kill);
        }
        Event::Change(crashes) => {
            model.version += 1;
            model.bad.extend(crashes.then_some(model.version));
        }
        Event::Scale(replicas) => model.replicas = replicas,
        Event::Pools(brokers, controllers) => {
            model.replicas = 3 - brokers;
            model.pools = vec![("fast", brokers), ("controllers", controllers)];
        }
        Event::Exchange(which) => model.remove = vec![id(which)],
        Event::Replace(which) => {
            model.volumes.get_mut(&id(which)).unwrap().request = Some(Request::Safe);
        }
        Event::Lose(which) => {
            model.volumes.get_mut(&id(which)).unwrap().lost = true;
            model.pods.get_mut(&id(which)).unwrap().holds_volume = false;
        }
        Event::Delete(which, with_pod) => {
            model.volumes.get_mut(&id(which)).unwrap().deleted = true;
            model.pods.get_mut(&id(which)).unwrap().holds_volume &= !with_pod;
        }
        Event::CreateTopic => model.creates_topic = true,
        Event::Crash(which) => model.pods.get_mut(&id(which)).unwrap().crashing = true,
        Event::Wipe(which) => {
            if model.leader != id(which) && model.voters.contains(&id(which)) {
                model.lost.insert(id(which));
            }
        }
    }
}
