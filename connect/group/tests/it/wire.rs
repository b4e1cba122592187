//! The bytes in `KAFKA_*` were written by `ConnectProtocol` and
//! `IncrementalCooperativeConnectProtocol` of Kafka 4.3.1.

use connect_group::wire::{MAX_JOBS, MAX_STRING_BYTES};
use connect_group::{Assignment, Job, Protocol, TaskId, WireError, Work, WorkerState};
use fastrand::Rng;

use crate::work;

const KAFKA_EAGER_STATE: &str = "0000000b687474703a2f2f773a312f000000000000002a";
const KAFKA_EAGER_ASSIGNMENT: &str = "0000000000036d2d31000b687474703a2f2f6c3a322f000000000000002900000003\
    00016200000003ffffffff000000000000000200016300000001ffffffff0001610000000100000001";
const KAFKA_EAGER_FAILURE: &str =
    "0000000100036d2d31000b687474703a2f2f6c3a322f000000000000002900000000";
/// This and the next two follow a version: `0001` or `0002`.
const KAFKA_ASSIGNMENT: &str = "000000036d2d31000b687474703a2f2f6c3a322f000000000000002900000003\
    00016200000003ffffffff000000000000000200016300000001ffffffff0001610000000100000001\
    000000020002c5be00000001ffffffff0001640000000100000007000493e0";
const KAFKA_STATE_BEFORE_ASSIGNMENT: &str = "000b687474703a2f2f773a312f000000000000002a0000006a";
const KAFKA_FIRST_STATE: &str = "000b687474703a2f2f773a312fffffffffffffffffffffffff";

fn bytes(hex: &str) -> Vec<u8> {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

fn assignment() -> Assignment {
    Assignment {
        failed: false,
        leader: "m-1".into(),
        leader_url: "http://l:2/".into(),
        config_offset: 41,
        assigned: work("b c a-1 b-0 b-2"),
        revoked: work("ž d-7"),
        delay_ms: 300_000,
    }
}

fn state(config_offset: i64, assignment: Option<Assignment>) -> WorkerState {
    WorkerState { url: "http://w:1/".into(), config_offset, assignment }
}

fn assert_state(state: WorkerState, protocol: Protocol, hex: &str) {
    assert_eq!(state.encode(protocol), Ok(bytes(hex)));
    assert_eq!(WorkerState::decode(&bytes(hex)), Ok(state));
}

fn assert_assignment(assignment: Assignment, protocol: Protocol, hex: &str) {
    assert_eq!(assignment.encode(protocol), Ok(bytes(hex)));
    assert_eq!(Assignment::decode(&bytes(hex)), Ok(assignment));
}

#[test]
fn eager_encoding_matches_kafka() {
    assert_state(state(42, None), Protocol::Eager, KAFKA_EAGER_STATE);
    let eager = Assignment { revoked: Work::new(), delay_ms: 0, ..assignment() };
    assert_assignment(eager.clone(), Protocol::Eager, KAFKA_EAGER_ASSIGNMENT);
    let failure = Assignment { failed: true, assigned: Work::new(), ..eager };
    assert_assignment(failure, Protocol::Eager, KAFKA_EAGER_FAILURE);
}

#[test]
fn cooperative_encoding_matches_kafka() {
    for (protocol, version) in [(Protocol::Compatible, "0001"), (Protocol::Sessioned, "0002")] {
        let assigned = format!("{version}{KAFKA_ASSIGNMENT}");
        assert_assignment(assignment(), protocol, &assigned);
        let later = format!("{version}{KAFKA_STATE_BEFORE_ASSIGNMENT}{assigned}");
        assert_state(state(42, Some(assignment())), protocol, &later);
        assert_state(state(-1, None), protocol, &format!("{version}{KAFKA_FIRST_STATE}"));
    }
}

#[test]
fn later_versions_and_null_lists_are_read() {
    assert_eq!(
        Assignment::decode(&bytes(&format!("0003{KAFKA_ASSIGNMENT}abcd"))),
        Ok(assignment())
    );
    let nulls = bytes("00010000000000000000000000000000ffffffffffffffff00000000");
    assert_eq!(Assignment::decode(&nulls), Ok(Assignment::default()));
    let negative = Assignment::decode(&bytes(&format!("ffff{KAFKA_ASSIGNMENT}")));
    assert_eq!(negative, Err(WireError::Negative("the version")));
}

#[test]
fn rejects_oversized_data() {
    let many = format!("000100000000000000000000000000000000000100016100{:06x}", MAX_JOBS + 1);
    assert!(matches!(Assignment::decode(&bytes(&many)), Err(WireError::TooLarge(_))));
    let long = Job::Connector("x".repeat(MAX_STRING_BYTES + 1));
    for job in [long, Job::Task(TaskId::new("a", u32::MAX))] {
        let assignment = Assignment { assigned: [job].into(), ..assignment() };
        assert!(matches!(assignment.encode(Protocol::Sessioned), Err(WireError::TooLarge(_))));
    }
}

#[test]
fn worker_offers_configured_and_older_protocols() {
    let offered = |value| Protocol::from_config(value).unwrap().offered().map(Protocol::name);
    assert!(offered(" Sessioned\r").eq(["sessioned", "compatible", "default"]));
    assert!(offered("COMPATIBLE").eq(["compatible", "default"]));
    assert!(offered("eager").eq(["default"]));
    assert_eq!(Protocol::from_name("default"), Some(Protocol::Eager));
    assert_eq!(Protocol::from_config("default"), None);
}

fn random_state(random: &mut Rng) -> WorkerState {
    let text = |random: &mut Rng| (0..random.u8(..4)).map(|_| random.char(..)).collect::<String>();
    let jobs = |random: &mut Rng| {
        let mut work = Work::new();
        for _ in 0..random.u8(..5) {
            work.extend(Job::all_of(&text(random), 5).filter(|_| random.bool()));
        }
        work
    };
    let assignment = random.bool().then(|| Assignment {
        failed: random.bool(),
        leader: text(random),
        leader_url: text(random),
        config_offset: random.i64(..),
        assigned: jobs(random),
        revoked: jobs(random),
        delay_ms: random.u32(..1 << 31),
    });
    WorkerState { url: text(random), config_offset: random.i64(..), assignment }
}

#[test]
fn round_trips_and_survives_corruption() {
    for seed in 0..1_000 {
        let mut random = Rng::with_seed(seed);
        let state = random_state(&mut random);
        let mut bytes = state.encode(Protocol::Sessioned).unwrap();
        assert_eq!(WorkerState::decode(&bytes).as_ref(), Ok(&state), "seed {seed}");
        if let Ok(cut) = WorkerState::decode(&bytes[..random.usize(..bytes.len())]) {
            assert_eq!(cut, WorkerState { assignment: None, ..state }, "seed {seed}");
        }
        let at = random.usize(..bytes.len());
        bytes[at] = random.u8(..);
        if let Ok(other) = WorkerState::decode(&bytes) {
            let again = WorkerState::decode(&other.encode(Protocol::Sessioned).unwrap());
            assert_eq!(again, Ok(other), "seed {seed}");
        }
    }
}
