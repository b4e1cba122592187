use proptest::collection::{btree_map, vec};
use proptest::prelude::*;

use super::*;

fn reply(fields: &Struct) -> Vec<u8> {
    let mut bytes = call("m", fields);
    bytes[3] = reading::REPLY as u8;
    bytes
}

fn structs() -> impl Strategy<Value = Struct> {
    let leaves = prop_oneof![
        any::<i32>().prop_map(Value::from),
        any::<bool>().prop_map(Value::from),
        vec(any::<u8>(), 8).prop_map(|bytes| Value::Fixed(10, bytes)),
        vec(any::<u8>(), 0..9).prop_map(Value::String),
    ];
    let values = leaves.prop_recursive(4, 20, 3, |inner| {
        prop_oneof![
            btree_map(any::<i16>(), inner.clone(), 0..3).prop_map(|fields| Struct(fields).into()),
            (inner.clone(), 0..3usize)
                .prop_map(|(item, n)| Value::List([SET, item.type_()], vec![item; n])),
            (inner.clone(), inner)
                .prop_map(|(k, v)| Value::Map([k.type_(), v.type_()], vec![(k, v)])),
        ]
    });
    btree_map(any::<i16>(), values, 0..4).prop_map(Struct)
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn round_trips_fields_and_detects_partial_input(fields in structs(), cut: prop::sample::Index) {
        let bytes = reply(&fields);
        prop_assert_eq!(read_reply(&bytes[..cut.index(bytes.len())]), Err(ReadError::Incomplete));
        prop_assert_eq!(read_reply(&bytes), Ok(Reply::Result(fields)));
    }

    #[test]
    fn parsed_corrupt_input_can_be_encoded(fields in structs(), at: prop::sample::Index, byte: u8) {
        let mut bytes = reply(&fields);
        *at.get_mut(&mut bytes) = byte;
        if let Ok(Reply::Result(read)) = read_reply(&bytes) {
            prop_assert_eq!(read_reply(&reply(&read)), Ok(Reply::Result(read)));
        }
    }
}

#[test]
fn enforces_response_limits() {
    assert_eq!(read_reply(b"HTTP/1.1 400"), Err(ReadError::NotThrift));
    let deep = (0..40).fold(Struct::default(), |inner, _| Struct::default().with(1, inner));
    let wide = Struct::default().with(1, vec![Struct::default(); 200_000]);
    let long = Struct::default().with(1, Value::String(vec![0; 9 << 20]));
    for fields in [deep, wide, long] {
        assert_eq!(read_reply(&reply(&fields)), Err(ReadError::TooLarge));
    }
}
