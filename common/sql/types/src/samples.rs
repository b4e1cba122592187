//! Random values for property tests. They are often equal, or differ only slightly.

use fastrand::Rng;

use crate::{Date, Datum, Field, Interval, Jsonb, Numeric, Time, Timestamp, Type, Uuid};

/// Returns every scalar type, and arrays and records of each.
pub(crate) fn types() -> Vec<Type> {
    let scalars = [
        Type::Bool,
        Type::Int2,
        Type::Int4,
        Type::Int8,
        Type::Float4,
        Type::Float8,
        Type::Numeric,
        Type::Text,
        Type::Char,
        Type::Bytea,
        Type::Date,
        Type::Time,
        Type::Timestamp,
        Type::TimestampTz,
        Type::Interval,
        Type::Uuid,
        Type::Jsonb,
    ];
    let with_containers = |ty: Type| {
        let fields = [Field::new("a", ty.clone().array()), Field::new("b", ty.clone())];
        [Type::Record(fields.into()), ty.clone().array(), ty]
    };
    scalars.into_iter().flat_map(with_containers).collect()
}

pub(crate) fn value(rng: &mut Rng, ty: &Type) -> Datum {
    if rng.u8(..10) == 0 {
        return Datum::Null;
    }
    match ty {
        Type::Bool => Datum::Bool(rng.bool()),
        Type::Int2 => Datum::Int2(integer(rng) as i16),
        Type::Int4 => Datum::Int4(integer(rng) as i32),
        Type::Int8 => Datum::Int8(integer(rng)),
        Type::Float4 => Datum::Float4(float(rng) as f32),
        Type::Float8 => Datum::Float8(float(rng)),
        Type::Numeric => Datum::Numeric(numeric(rng)),
        Type::Unknown | Type::Text | Type::Varchar => Datum::from(text(rng)),
        Type::Char => Datum::Char(text(rng).into()),
        Type::Bytea => {
            Datum::Bytea((0..rng.u8(..4)).map(|_| rng.choice([0, 1, 2, 255]).unwrap()).collect())
        }
        Type::Date => Datum::Date(Date(integer(rng) as i32)),
        Type::Time => Datum::Time(Time(rng.i64(0..=86_400_000_000))),
        Type::Timestamp => Datum::Timestamp(Timestamp(integer(rng))),
        Type::TimestampTz => Datum::TimestampTz(Timestamp(integer(rng))),
        Type::Interval => Datum::Interval(Interval {
            months: rng.i32(-1..=1),
            days: rng.i32(-1..=1) * 30,
            micros: if rng.bool() { 0 } else { integer(rng) },
        }),
        Type::Uuid => Datum::Uuid(Uuid(rng.u128(..).to_be_bytes())),
        Type::Jsonb => {
            let texts = ["null", "1", "1.0", "\"a\"", "true", "[]", "[1, {}]", "{\"a\": 1.50}"];
            Datum::Jsonb(Jsonb::parse(rng.choice(texts).unwrap()).unwrap())
        }
        Type::Array(element) => {
            Datum::Array((0..rng.u8(..4)).map(|_| value(rng, element)).collect())
        }
        Type::Record(fields) => {
            Datum::Record(fields.iter().map(|field| value(rng, &field.ty)).collect())
        }
        _ => panic!("type {ty} has no samples"),
    }
}

fn integer(rng: &mut Rng) -> i64 {
    match rng.u8(..16) {
        0 => i64::MIN,
        1 => i64::MAX,
        _ => rng.i64(..) >> rng.u32(..64),
    }
}

fn float(rng: &mut Rng) -> f64 {
    if rng.bool() {
        return f64::from_bits(rng.u64(..));
    }
    let magnitude = rng.choice([0.0, 1.5, f64::INFINITY, f64::NAN]).unwrap();
    if rng.bool() { -magnitude } else { magnitude }
}

fn numeric(rng: &mut Rng) -> Numeric {
    let text = if rng.u8(..8) == 0 {
        rng.choice(["NaN", "Infinity", "-Infinity"]).unwrap().to_owned()
    } else {
        let coefficient = if rng.bool() { rng.i64(-11..=11) } else { integer(rng) };
        let zeros = "0".repeat(rng.choice([0, 1, 2, 30]).unwrap());
        format!("{coefficient}.{zeros}0e{}", rng.i32(-2..=2))
    };
    Numeric::parse(&text).unwrap()
}

fn text(rng: &mut Rng) -> String {
    let parts = ["a", "é", " ", "\u{1}", "\t", "\"", "\\", ",", "{", ")", "null"];
    (0..rng.u8(..4)).map(|_| rng.choice(parts).unwrap()).collect()
}
