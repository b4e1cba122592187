use bytes::BytesMut;
use fastrand::Rng;
use sql_types::{Datum, Field, Type, Zone, text};

use super::*;

/// Types, texts, and the output of PostgreSQL 15's send functions for them.
const VECTORS: &str = include_str!("vectors.tsv");

fn vectors() -> Vec<(Type, Datum, Vec<u8>)> {
    let vector = |line: &str| {
        let [name, literal, hex] = line.split('\t').collect::<Vec<_>>().try_into().unwrap();
        let fields = [Field::new("a", Type::Int4), Field::new("b", Type::Text.array())];
        let ty = Type::from_catalog_name(name).unwrap_or(Type::Record(fields.into()));
        let value = text::parse(literal, &ty, Zone::utc()).unwrap();
        (ty, value, hex::decode(hex).unwrap())
    };
    VECTORS.lines().map(vector).collect()
}

fn encoded(value: &Datum, ty: &Type) -> Vec<u8> {
    let mut out = BytesMut::new();
    encode(value, ty, &mut out).unwrap();
    out.into()
}

#[test]
fn has_the_binary_format_of_postgresql_for_every_type() {
    let vectors = vectors();
    for ty in Type::scalars() {
        assert!(vectors.iter().any(|(other, ..)| other == ty), "{ty} has no vector");
    }
    for (ty, value, bytes) in vectors {
        assert_eq!(decode(&bytes, &ty), Ok(value.clone()), "{ty}");
        // PostgreSQL leaves other bits in the scale of an infinity.
        if !matches!(&value, Datum::Numeric(number) if number.is_infinite()) {
            assert_eq!(hex::encode(encoded(&value, &ty)), hex::encode(bytes), "{value:?}");
        }
    }
}

#[test]
fn altered_bytes_are_rejected_or_give_a_value_that_survives_both_formats() {
    let mut rng = Rng::with_seed(1);
    for (ty, _, original) in vectors() {
        for _ in 0..300 {
            let mut bytes = original.clone();
            for _ in 0..rng.u8(1..4) {
                let index = rng.usize(..=bytes.len());
                let byte = rng.choice([0, 1, 0x7f, 0x80, 0xff, rng.clone().u8(..)]).unwrap();
                match rng.u8(..8) {
                    0 => bytes.truncate(index),
                    1 => bytes.insert(index, byte),
                    // A large weight is valid, but slow without optimisation.
                    _ if ty == Type::Numeric && index == 2 => {}
                    _ => bytes.get_mut(index).into_iter().for_each(|old| *old = byte),
                }
            }
            if let Ok(value) = decode(&bytes, &ty) {
                assert_eq!(decode(&encoded(&value, &ty), &ty).as_ref(), Ok(&value), "{bytes:?}");
                text::to_string(&value, Zone::utc()).unwrap();
            }
        }
    }
}

#[test]
fn numbers_keep_their_value_and_scale() {
    let mut rng = Rng::with_seed(1);
    let mut digits = || -> String {
        (0..rng.u8(1..14)).filter_map(|_| rng.choice(['0', '0', '0', '1', '9'])).collect()
    };
    let random = (0..5_000)
        .map(|index| format!("{}{}.{}e{}", ["", "-"][index % 2], digits(), digits(), index % 19));
    for literal in random.chain(["1e-16383".to_owned(), "9e131071".to_owned()]) {
        let value = text::parse(&literal, &Type::Numeric, Zone::utc()).unwrap();
        assert!(decode(&encoded(&value, &Type::Numeric), &Type::Numeric) == Ok(value), "{literal}");
    }
}

#[test]
fn rejects_values_that_the_engine_cannot_represent() {
    let state = |hex: &str, ty| decode(&hex::decode(hex).unwrap(), &ty).unwrap_err().state();
    let integers = || Type::Int4.array();
    assert_eq!(state("000000020000000000000017", integers()), SqlState::FeatureNotSupported);
    let from_zero = "0000000100000000000000170000000100000000ffffffff";
    assert_eq!(state(from_zero, integers()), SqlState::FeatureNotSupported);
    assert_eq!(state("000000000000000000000014", integers()), SqlState::DatatypeMismatch);
    assert_eq!(state("6100", Type::Text), SqlState::CharacterNotInRepertoire);
    assert_eq!(state("7ffffffe", Type::Date), SqlState::DatetimeFieldOverflow);
    assert_eq!(state("000001", Type::Int4), SqlState::InvalidBinaryRepresentation);
}

#[test]
fn one_format_code_applies_to_all_values() {
    let formats = |codes: &[i16]| Formats::new(codes.to_vec(), 2).map(|it| [it.get(0), it.get(1)]);
    assert_eq!(formats(&[]), Ok([Format::Text; 2]));
    assert_eq!(formats(&[1]), Ok([Format::Binary; 2]));
    assert_eq!(formats(&[1, 0]), Ok([Format::Binary, Format::Text]));
    assert!(formats(&[2]).is_err() && formats(&[0; 3]).is_err());
}
