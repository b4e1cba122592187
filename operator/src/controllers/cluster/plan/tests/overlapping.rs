//! The cluster converges to its spec under random concurrent events.

use crds::Scaling;
use fastrand::Rng;

use super::super::Request;
use super::super::model::{Claim, Kill, World};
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
    MakeTopic,
    /// The operator reconciles, optionally crashing.
    Pass(Option<Kill>),
}

#[test]
fn converges_under_random_events() {
    for seed in 0..SEEDS {
        let (brokers, events) = story(seed);
        let result = std::panic::catch_unwind(|| run(brokers, &events));
        assert!(result.is_ok(), "seed {seed}: {brokers} brokers, {events:?}");
    }
}

#[test]
fn converges_when_pools_change_during_random_events() {
    for seed in 0..SEEDS {
        let (brokers, mut events) = story(seed);
        let mut random = Rng::with_seed(seed);
        for _ in 0..2 {
            let pools = Event::Pools(3 * random.i32(0..2), 3 * random.i32(0..2));
            let passes = std::iter::repeat_n(Event::Pass(None), random.usize(0..20));
            let at = random.usize(..=events.len());
            events.splice(at..at, std::iter::once(pools).chain(passes));
        }
        let result = std::panic::catch_unwind(|| run(brokers, &events));
        assert!(result.is_ok(), "seed {seed}: {brokers} brokers, {events:?}");
    }
}

fn story(seed: u64) -> (i32, Vec<Event>) {
    let mut random = Rng::with_seed(seed);
    let brokers = random.i32(3..=5);
    let mut events = Vec::new();
    for _ in 0..random.usize(1..=4) {
        events.push(event(&mut random));
        for _ in 0..random.usize(0..6) {
            events.push(Event::Pass(random.choice(KILLS).filter(|_| random.bool())));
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
        7 => Event::MakeTopic,
        _ => Event::Wipe(which),
    }
}

fn run(brokers: i32, events: &[Event]) {
    let mut world = World::of(brokers);
    world.replace_lost = true;
    for event in events {
        happen(&mut world, *event);
    }
    // An administrator fixes the crashing spec and resolves accidentally deleted volumes.
    world.version += 1;
    for claim in world.volumes.values_mut().filter(|claim| claim.deleted) {
        claim.request = Some(Request::Safely);
    }
    // They also add replicas to topics held by a single remaining broker.
    let staying = world.wanted();
    world.sole.retain(|id| !staying.contains(id));
    world.run_passes();
    check(&world, brokers);
}

/// Checks that the cluster matches its spec and has lost nothing.
fn check(world: &World, brokers: i32) {
    let ids = world.ids();
    let in_pools: i32 = world.pools.iter().map(|(_, replicas)| replicas).sum();
    assert_eq!(ids.len(), usize::try_from(world.replicas + in_pools).unwrap());
    assert!(!ids.iter().any(|id| world.remove.contains(id)), "{ids:?} are there");
    assert_eq!(world.registered.iter().copied().collect::<Vec<_>>(), ids);
    assert_eq!(world.scaling, Scaling::default());
    let replicas = 3 * brokers as u64 + world.made_topics;
    assert_eq!(ids.iter().map(|id| world.load[id]).sum::<u64>(), replicas);
    assert!(ids.iter().all(|id| world.pods[id].version == world.version), "{:?}", world.pods);
    let is_whole = |claim: &Claim| !claim.lost && !claim.deleted && claim.request.is_none();
    assert!(ids.iter().all(|id| is_whole(&world.volumes[id])), "{:?}", world.volumes);
    let controllers: Vec<_> = ids.iter().copied().filter(|id| world.is_controller(*id)).collect();
    if !controllers.is_empty() {
        return assert_eq!(Vec::from_iter(world.voters.clone()), controllers);
    }
    let voters = voter_count(ids.len()).min(voter_count(brokers as usize));
    assert_eq!(world.voters.len(), voters, "{:?} vote", world.voters);
    assert!(world.voters.iter().all(|id| ids.contains(id)), "{:?} vote", world.voters);
}

fn happen(world: &mut World, event: Event) {
    let ids = world.ids();
    let id = |which: usize| ids[which % ids.len()];
    match event {
        // Losing unreplicated data or the quorum's majority is unrecoverable.
        Event::Lose(which) | Event::Delete(which, _) | Event::Wipe(which)
            if !world.can_lose(id(which)) => {}
        Event::Pass(kill) => {
            world.pass(kill);
        }
        Event::Change(crashes) => {
            world.version += 1;
            world.bad.extend(crashes.then_some(world.version));
        }
        Event::Scale(replicas) => world.replicas = replicas,
        Event::Pools(brokers, controllers) => {
            world.replicas = 3 - brokers;
            world.pools = vec![("fast", brokers), ("controllers", controllers)];
        }
        Event::Exchange(which) => world.remove = vec![id(which)],
        Event::Replace(which) => {
            world.volumes.get_mut(&id(which)).unwrap().request = Some(Request::Safely);
        }
        Event::Lose(which) => {
            world.volumes.get_mut(&id(which)).unwrap().lost = true;
            world.pods.get_mut(&id(which)).unwrap().holds = false;
        }
        Event::Delete(which, with_pod) => {
            world.volumes.get_mut(&id(which)).unwrap().deleted = true;
            world.pods.get_mut(&id(which)).unwrap().holds &= !with_pod;
        }
        Event::MakeTopic => world.makes_topic = true,
        Event::Crash(which) => world.pods.get_mut(&id(which)).unwrap().crashing = true,
        Event::Wipe(which) => {
            if world.leader != id(which) && world.voters.contains(&id(which)) {
                world.lost.insert(id(which));
            }
        }
    }
}
