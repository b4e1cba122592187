//! Tests for Kafka's record formats.

use bytes::Bytes;
use protocol::{Str, Uuid};

use crate::consumer::topics::{self, Topic, Topics};
use crate::consumer::{
    Change, Classic, ConsumerGroup, Matches, MemberState, Profile, Progress, record,
};

fn all() -> Vec<Change> {
    let topic = Uuid([7; 16]);
    let profile = Profile {
        instance_id: Some("i".into()),
        rack_id: None,
        client_id: "c".into(),
        client_host: "/127.0.0.1".into(),
        topics: ["t".into()].into(),
        regex: Some("t.*".into()),
        rebalance_timeout_ms: 5,
        assignor: Some("range".into()),
        classic: Some(Classic {
            session_timeout_ms: 6,
            protocols: vec![("range".into(), Bytes::from_static(b"x"))],
        }),
    };
    let progress = Progress {
        epoch: 3,
        previous_epoch: 2,
        state: MemberState::Unrevoked,
        assigned: [(topic, [(0, 1), (1, 3)].into())].into(),
        revoking: [(topic, [(2, 1)].into())].into(),
    };
    vec![
        Change::Group(Some((3, 9))),
        Change::OldMetadata(false),
        Change::Assignment(Some((2, 100))),
        Change::Target("m".into(), Some([(topic, [0, 1].into())].into())),
        Change::Matches(
            "t.*".into(),
            Some(Matches { topics: ["t".into()].into(), version: 4, looked_ms: 5 }),
        ),
        Change::Profile("m".into(), Some(Box::new(profile))),
        Change::Progress("m".into(), Some(progress)),
    ]
}

#[test]
fn everything_round_trips() {
    let group = Str::from("g");
    let mut present = None;
    for change in all() {
        let (key, value) = record::write(&group, &change).unwrap();
        assert_eq!(
            record::read(&key, value.as_ref()).unwrap(),
            Some((group.clone(), change.clone()))
        );
        ConsumerGroup::apply(&mut present, &change);
    }
    let present = present.unwrap();
    let tombstones = present.tombstones(&group).unwrap();
    let mut left = Some(present);
    for (key, value) in tombstones {
        assert_eq!(value, None);
        let (_, change) = record::read(&key, None).unwrap().unwrap();
        ConsumerGroup::apply(&mut left, &change);
    }
    assert_eq!(left, None);
}

#[test]
fn encoding_matches_kafka() {
    let (key, value) = record::write(&"g".into(), &Change::Group(Some((3, 0)))).unwrap();
    assert_eq!(&key[..], b"\0\x03\0\x01g");
    assert_eq!(value.as_deref(), Some(&b"\0\0\0\0\0\x03\0"[..]));
    let target = Change::Target("m".into(), Some([(Uuid([7; 16]), [5].into())].into()));
    let (key, value) = record::write(&"g".into(), &target).unwrap();
    assert_eq!(&key[..], b"\0\x07\0\x01g\0\x01m");
    let mut want = b"\0\0\x02".to_vec();
    want.extend([7; 16]);
    want.extend(b"\x02\0\0\0\x05\0\0");
    assert_eq!(value.as_deref(), Some(&want[..]));
}

/// Kafka 4.0 stored no assignment epochs.
#[test]
fn older_records_are_read() {
    let mut value = b"\0\0\0\0\0\x04\0\0\0\x03\0\x02".to_vec();
    value.extend([7; 16]);
    value.extend(b"\x02\0\0\0\x05\0\x01\0");
    let (key, _) = record::write(&"g".into(), &Change::Progress("m".into(), None)).unwrap();
    let read = record::read(&key, Some(&value.into())).unwrap().unwrap().1;
    let Change::Progress(_, Some(progress)) = read else { panic!("{read:?}") };
    assert_eq!(progress.assigned, [(Uuid([7; 16]), [(5, 4)].into())].into());
}

#[derive(Debug)]
struct TwoTopics;

impl Topics for TwoTopics {
    fn by_name(&self, name: &str) -> Option<Topic> {
        let id = |first: u8| Uuid(std::array::from_fn(|place| first + place as u8));
        let topic = |id, partitions| Topic { name: Str::copy(name), id, partitions };
        match name {
            "foo" => Some(topic(id(0x01), 2)),
            "ž🎉" => Some(topic(id(0x11), 1)),
            _ => None,
        }
    }

    fn by_id(&self, _: &Uuid) -> Option<Topic> {
        None
    }

    fn last_created(&self) -> i64 {
        0
    }
}

/// The expected values come from the hash library used by Kafka 4.3.
#[test]
fn metadata_hash_matches_kafka() {
    let hash = |names: &[&'static str]| {
        let names: Vec<Str> = names.iter().map(|name| Str::from(*name)).collect();
        topics::hash(names.iter(), &TwoTopics)
    };
    assert_eq!(hash(&["foo", "missing", "ž🎉"]), 5_440_974_746_527_782_353);
    assert_eq!(hash(&["missing"]), 0);
}
