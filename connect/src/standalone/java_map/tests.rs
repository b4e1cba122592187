use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::RngSeed;

use super::*;

fn entries() -> impl Strategy<Value = Entries> {
    let bytes = || vec(any::<u8>(), 0..20).prop_map(Bytes::from);
    btree_map(bytes(), bytes(), 0..6)
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn round_trips(entries in entries()) {
        prop_assert_eq!(decode(&encode(&entries).unwrap()), Ok(entries));
    }

    #[test]
    fn rejects_truncated_stream_and_trailing_bytes(entries in entries(), at: Index, more: u8) {
        let mut stream = encode(&entries).unwrap();
        prop_assert!(decode(&stream[..at.index(stream.len())]).is_err());
        stream.push(more);
        prop_assert!(decode(&stream).is_err());
    }

    #[test]
    fn corrupt_stream_output_is_bounded_by_input(entries in entries(), at: Index, byte: u8) {
        let mut stream = encode(&entries).unwrap();
        *at.get_mut(&mut stream) = byte;
        match decode(&stream) {
            Ok(read) => {
                let bytes: usize = read.iter().map(|(key, value)| key.len() + value.len()).sum();
                prop_assert!(bytes < stream.len());
            }
            Err(error) => prop_assert!(error.position <= stream.len()),
        }
    }
}

/// A stream with a count of entries, and whatever follows it.
fn stream(count: i32, rest: &[&[u8]]) -> Vec<u8> {
    [MAP_CLASS, &[0; 8], SIZES, &[0; 4], &count.to_be_bytes(), &rest.concat()].concat()
}

#[test]
fn skips_null_values() {
    let removed = stream(1, &[&[ARRAY], ARRAY_CLASS, b"\0\0\0\x01k", &[NULL, END]]);
    assert_eq!(decode(&removed), Ok(Entries::new()));
}

#[test]
fn rejects_invalid_lengths_and_other_classes() {
    for (stream, expected) in [
        (stream(i32::MAX, &[&[END]]), "an array"),
        (stream(-1, &[&[END]]), "a length"),
        (stream(1, &[&[ARRAY], ARRAY_CLASS, b"\x7f\xff\xff\xff"]), "as many bytes"),
        (stream(1, &[b"\x74\0\x01k"]), "an array"),
        (stream(1, &[&[ARRAY], KNOWN_ARRAY_CLASS]), "the class byte[]"),
        (b"\xac\xed\0\x05\x73\x72\0\x11java.util.TreeMap".to_vec(), "a java.util.HashMap"),
    ] {
        let error = decode(&stream).unwrap_err();
        assert!(error.expected.starts_with(expected), "{error}");
    }
}
