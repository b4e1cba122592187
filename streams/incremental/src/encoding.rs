//! The parts of stored keys and values. All of them are stored formats.
//!
//! The `write` and `read` functions are for values. The others append to keys, which compare as
//! bytes.

use sql_expr::SortKey;
use sql_types::{Datum, Error, Order, Result, SqlState, Timestamp, key, row};
use xxhash_rust::xxh3::xxh3_128;

/// The limit of a group's key and of a sort key. A stored key has at most three of them, and the
/// storage engine allows 64 KiB.
const MAX_KEY_BYTES: usize = 16 << 10;
/// A row's identity is hashed if it would have this size or more.
const HASHED_IDENTITY_BYTES: usize = 24;
const SIGN_BIT: u64 = 1 << 63;

/// Replaces `key` by the key of these columns. It is prefix-free, and equal for equal values.
///
/// An error belongs to the row.
#[inline]
pub(crate) fn set_key(key: &mut Vec<u8>, values: &[Datum], columns: &[usize]) -> Result<()> {
    key.clear();
    for &column in columns {
        key::encode(&values[column], Order::ASCENDING, key);
    }
    check_key(key)
}

/// Replaces `key` by bytes that compare as the rows do. An error belongs to the row.
pub(crate) fn set_sort_key(key: &mut Vec<u8>, values: &[Datum], order: &[SortKey]) -> Result<()> {
    key.clear();
    for sort_key in order {
        key::encode(&values[sort_key.column], sort_key.order, key);
    }
    check_key(key)
}

/// Rejects a key that is too long to store. An error belongs to the row.
#[inline]
pub(crate) fn check_key(key: &[u8]) -> Result<()> {
    if key.len() <= MAX_KEY_BYTES {
        return Ok(());
    }
    let message = format!("a key of {} bytes exceeds the limit of {MAX_KEY_BYTES}", key.len());
    Err(Error::new(SqlState::ProgramLimitExceeded, message)
        .with_hint("group, join or sort by a shorter value, such as its md5()"))
}

/// Appends at most 24 bytes that are equal only for identical rows. They must end the key.
pub(crate) fn append_identity(key: &mut Vec<u8>, values: &[Datum]) {
    let start = key.len();
    for value in values {
        row::encode(value, key);
    }
    if key.len() - start >= HASHED_IDENTITY_BYTES {
        let hash = xxh3_128(&key[start..]).to_be_bytes();
        key.truncate(start + HASHED_IDENTITY_BYTES - hash.len());
        key.extend_from_slice(&hash);
    }
}

/// Returns bytes that compare as the times do.
#[inline]
pub(crate) fn time_key(time: Timestamp) -> [u8; 8] {
    (time.0.cast_unsigned() ^ SIGN_BIT).to_be_bytes()
}

/// Splits a key into its leading [`time_key`] and the rest.
pub(crate) fn split_time(key: &[u8]) -> Result<(Timestamp, &[u8])> {
    let (time, rest) = key.split_first_chunk().ok_or_else(|| Error::corrupted("time"))?;
    Ok((Timestamp((u64::from_be_bytes(*time) ^ SIGN_BIT).cast_signed()), rest))
}

/// Appends a zigzag varint, as in Protobuf's `sint64`.
#[inline]
pub(crate) fn write_integer(value: i64, bytes: &mut Vec<u8>) {
    let mut rest = ((value << 1) ^ (value >> 63)).cast_unsigned();
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
}

#[inline]
pub(crate) fn read_integer(bytes: &mut &[u8]) -> Result<i64> {
    let mut zigzag = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let Some(&byte) = bytes.split_off_first() else { break };
        zigzag |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok((zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed());
        }
    }
    Err(Error::corrupted("integer"))
}

/// Appends the number of items that follow. Each must take at least one byte.
pub(crate) fn write_length(length: usize, bytes: &mut Vec<u8>) {
    write_integer(length as i64, bytes);
}

/// Reads a number of items, which is limited by the remaining bytes.
pub(crate) fn read_length(bytes: &mut &[u8]) -> Result<usize> {
    let length = usize::try_from(read_integer(bytes)?).ok();
    length.filter(|length| *length <= bytes.len()).ok_or_else(|| Error::corrupted("length"))
}

pub(crate) fn write_row(values: &[Datum], bytes: &mut Vec<u8>) {
    write_length(values.len(), bytes);
    for value in values {
        row::encode(value, bytes);
    }
}

pub(crate) fn read_row(bytes: &mut &[u8]) -> Result<Box<[Datum]>> {
    let length = read_length(bytes)?;
    let mut values = Vec::with_capacity(length);
    for _ in 0..length {
        values.push(row::decode(bytes)?);
    }
    Ok(values.into())
}

/// Returns the memory of a boxed row.
pub(crate) fn row_size(values: &[Datum]) -> usize {
    size_of_val(values) + values.iter().map(Datum::heap_size).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_have_a_fixed_format() {
        let cases: [(i64, &[u8]); 4] = [(0, &[0]), (-1, &[1]), (1, &[2]), (64, &[0x80, 1])];
        for (value, expected) in cases {
            let mut bytes = Vec::new();
            write_integer(value, &mut bytes);
            assert_eq!(bytes, expected);
        }
    }

    #[test]
    fn integers_and_times_round_trip_and_times_keep_their_order() {
        let values = [i64::MIN, -300, -1, 0, 1, 1 << 40, i64::MAX];
        for value in values {
            let mut bytes = Vec::new();
            write_integer(value, &mut bytes);
            assert_eq!(read_integer(&mut &bytes[..]), Ok(value));
            assert!(read_integer(&mut &bytes[..bytes.len() - 1]).is_err());
            assert_eq!(split_time(&time_key(Timestamp(value))).unwrap().0, Timestamp(value));
        }
        assert!(values.map(|value| time_key(Timestamp(value))).is_sorted());
    }
}
