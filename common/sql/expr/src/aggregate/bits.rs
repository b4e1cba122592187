//! Bitwise and logical aggregates, which count how often each bit is set.

use sql_types::{Datum, Result, Type};

use super::integer::Integer;
use super::tally::{Bucket, Key, Tally};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum BitOperator {
    And,
    Or,
    Xor,
}

pub(super) fn add(counts: &mut Tally, value: &Datum, weight: i64) -> Result<()> {
    let mut bits = match *value {
        Datum::Bool(value) => u64::from(value),
        Datum::Int2(value) => u64::from(value.cast_unsigned()),
        Datum::Int4(value) => u64::from(value.cast_unsigned()),
        _ => value.as_int8()?.cast_unsigned(),
    };
    counts.add(&Bucket::term(Key::AnyBits, Integer::ZERO), weight);
    while bits != 0 {
        counts.add(&Bucket::term(Key::Bit(bits.trailing_zeros() as u8), Integer::ZERO), weight);
        bits &= bits - 1;
    }
    Ok(())
}

pub(super) fn finish(counts: &Tally, operator: BitOperator, ty: &Type) -> Datum {
    let values = counts.count_of(Key::AnyBits);
    if values <= 0 {
        return Datum::Null;
    }
    let mut bits = 0_i64;
    for bucket in counts.buckets() {
        let Key::Bit(index) = bucket.key else { continue };
        let is_set = match operator {
            BitOperator::And => bucket.count == values,
            BitOperator::Or => true,
            BitOperator::Xor => bucket.count % 2 != 0,
        };
        bits |= i64::from(is_set) << index;
    }
    match ty {
        Type::Bool => Datum::Bool(bits != 0),
        Type::Int2 => Datum::Int2(bits as i16),
        Type::Int4 => Datum::Int4(bits as i32),
        _ => Datum::Int8(bits),
    }
}
