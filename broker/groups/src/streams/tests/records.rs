use super::support::*;
use crate::streams::record;

/// The expected bytes are derived from Kafka's schemas.
#[test]
fn encoding_matches_kafka() {
    let mut world = ready(1);
    world.accepts(join("a"));
    let kinds: Vec<u8> = world.log.iter().map(|(key, _)| key[1]).collect();
    assert_eq!(kinds, [17, 23, 19, 21, 20, 22]);
    let (key, value) = &world.log[5];
    assert_eq!(&key[..], b"\0\x16\0\x01g\0\x01a");
    let task = |id: u8| [&[2, id, 2, 0, 0, 0, 0][..], &[1, 0, 5, 2, 0, 0, 0, 2]].concat();
    let head = b"\0\0\0\0\0\x02\0\0\0\0\x01\x03";
    let want = [&head[..], &task(b'0'), &task(b'1'), b"\x01\x01\x01\x01\x01\0"].concat();
    assert_eq!(value.as_deref(), Some(&want[..]));
}

#[test]
fn rejects_corrupt_records() {
    let mut world = ready(2);
    world.accepts(join("a"));
    let mut random = fastrand::Rng::with_seed(1);
    for (key, value) in &world.log {
        let value = value.as_ref().unwrap();
        for end in 0..value.len() {
            assert!(record::read(key, Some(&value.slice(..end))).is_err());
            let mut changed = value.to_vec();
            changed[end] = random.u8(..);
            // Any record that decodes must also encode.
            if let Ok(Some((id, change))) = record::read(key, Some(&changed.into())) {
                record::write(&id, &change).unwrap();
            }
        }
    }
}
