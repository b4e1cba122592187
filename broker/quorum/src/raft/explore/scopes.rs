//! Search scenarios, including one for each planted bug.

use super::{Begun, Bounds, Budget};

const THREE: Bounds = Bounds {
    name: "",
    voters: 3,
    observers: 0,
    disks_known: true,
    led: true,
    begun: &[],
    never_votes: None,
    budget: NOTHING,
    max_states: 4_000,
    heal_every: 50,
};

const NOTHING: Budget = Budget {
    timeouts: 0,
    entries: 0,
    crashes: 0,
    power_losses: 0,
    lost_disks: 0,
    changes: 0,
    late: 0,
    handovers: 0,
    snapshots: 0,
};

/// The followers have lost contact with a leader that is still running.
const LEADER_ISOLATED: &[Begun] = &[Begun::Loses(1), Begun::Loses(2)];
/// Node 1 leads, 2 follows it, and 0 is a stale leader.
const REPLACED: &[Begun] = &[Begun::Elected { node: 1, by: 2 }, Begun::Hears(2)];
/// Nodes 0 and 1 bootstrapped. Node 2 never started, so its directory id is unknown.
const INCOMPLETE: &[Begun] =
    &[Begun::Elected { node: 0, by: 1 }, Begun::Hears(1), Begun::Fetches(1)];
/// Nodes 1 and 2 led in turn, and neither replicated its writes.
const TWO_LEADERS: &[Begun] =
    &[Begun::Elected { node: 1, by: 2 }, Begun::Elected { node: 2, by: 0 }];
/// Node 1 leads again and 0 follows. Node 2 has lost its leader and has a frame newer than node 1's
/// first ones.
const LEADER_REELECTED: &[Begun] = &[
    Begun::Elected { node: 1, by: 2 },
    Begun::Elected { node: 2, by: 0 },
    Begun::Elected { node: 1, by: 0 },
    Begun::Hears(0),
    Begun::Hears(2),
    Begun::Loses(2),
];

/// Returns the searches run by the tests, which take seconds.
pub fn small() -> Vec<Bounds> {
    let timeouts = |timeouts| Budget { timeouts, ..NOTHING };
    vec![
        Bounds {
            name: "an election and an entry",
            budget: Budget { entries: 1, ..timeouts(2) },
            ..THREE
        },
        Bounds {
            name: "a cluster begins",
            disks_known: false,
            led: false,
            budget: timeouts(3),
            ..THREE
        },
        Bounds {
            name: "a cluster begins and a disk is lost",
            disks_known: false,
            led: false,
            // With only two of three directories recorded, losing one may leave no majority.
            heal_every: 0,
            budget: Budget { lost_disks: 1, ..timeouts(2) },
            ..THREE
        },
        Bounds {
            name: "a voter joins or leaves",
            observers: 1,
            budget: Budget { changes: 1, ..timeouts(2) },
            ..THREE
        },
        Bounds {
            name: "voters join and leave while another one has never come",
            observers: 1,
            disks_known: false,
            led: false,
            begun: INCOMPLETE,
            budget: Budget { changes: 2, ..timeouts(1) },
            ..THREE
        },
        Bounds {
            name: "a crash, a power loss and an entry",
            budget: Budget { crashes: 1, power_losses: 1, entries: 1, ..timeouts(2) },
            ..THREE
        },
        Bounds {
            name: "a lost disk, a late message and an entry",
            heal_every: 0,
            budget: Budget { lost_disks: 1, late: 1, entries: 1, ..timeouts(2) },
            ..THREE
        },
        Bounds {
            name: "a snapshot and a leader that hands over",
            budget: Budget { snapshots: 1, handovers: 1, entries: 1, ..timeouts(0) },
            ..THREE
        },
        Bounds {
            name: "two leaders in turn, and a late message",
            begun: LEADER_REELECTED,
            budget: Budget { late: 1, ..timeouts(1) },
            ..THREE
        },
        Bounds {
            name: "a leader without followers, an observer and an entry",
            observers: 1,
            begun: LEADER_ISOLATED,
            budget: Budget { entries: 1, ..timeouts(1) },
            ..THREE
        },
        Bounds {
            name: "a leader without followers changes the voters",
            observers: 1,
            begun: LEADER_ISOLATED,
            budget: Budget { changes: 2, ..timeouts(1) },
            ..THREE
        },
    ]
}

/// Returns the searches run by `sim explore`, which take minutes in a release build.
pub fn wide() -> Vec<Bounds> {
    let more = |bounds: Bounds| {
        let Budget { timeouts, entries, changes, .. } = bounds.budget;
        let budget = Budget {
            timeouts: timeouts + 1,
            entries: entries + 1,
            changes: changes * 2,
            ..bounds.budget
        };
        Bounds { budget, max_states: 500_000, heal_every: bounds.heal_every * 10, ..bounds }
    };
    small().into_iter().map(more).collect()
}

/// Returns a small search that finds the named bug while it is active.
pub fn for_bug(bug: &str) -> Bounds {
    let timeouts = |timeouts| Budget { timeouts, ..NOTHING };
    let (begun, budget): (&[Begun], Budget) = match bug {
        "VoteNotDurable" => (&[], Budget { crashes: 1, ..timeouts(2) }),
        // The follower must not immediately receive the newer frame too.
        "CommitOfOlderEpoch" => (LEADER_REELECTED, Budget { late: 1, ..timeouts(1) }),
        "TruncateCommitted" => (TWO_LEADERS, NOTHING),
        "ObserverCounted" => (LEADER_ISOLATED, Budget { entries: 1, ..NOTHING }),
        "OverlappingVoterChanges" => (LEADER_ISOLATED, Budget { changes: 2, ..NOTHING }),
        "DirectoryIdIgnored" => (&[], Budget { lost_disks: 1, entries: 2, ..timeouts(1) }),
        "LeaderTruncates" => (REPLACED, Budget { entries: 1, ..NOTHING }),
        _ => (&[], Budget { entries: 2, ..timeouts(2) }),
    };
    let observers = usize::from(bug == "ObserverCounted");
    Bounds { begun, budget, observers, heal_every: 0, max_states: 60_000, ..THREE }
}
