//! The binary format of `numeric`: a count, a weight, a sign, a scale, and digits in base 10,000.
//!
//! The weight is the exponent of the first digit, so 12345.60 has the weight 1, the scale 2 and the
//! digits 1, 2345 and 6000.

use std::fmt::Write as _;

use bytes::{BufMut as _, BytesMut};
use sql_types::numeric::MAX_SCALE;
use sql_types::{Error, Numeric, Result};

use super::decode::take;
use super::malformed;

const POSITIVE: u16 = 0x0000;
const NEGATIVE: u16 = 0x4000;
const NAN: u16 = 0xc000;
const INFINITY: u16 = 0xd000;
const NEG_INFINITY: u16 = 0xf000;
const BASE: u16 = 10_000;
/// The decimal digits in one digit of [`BASE`].
const GROUP: usize = 4;

pub(super) fn encode(value: &Numeric, out: &mut BytesMut) {
    let sign = match (value.is_finite(), value.is_negative()) {
        _ if value.is_nan() => NAN,
        (false, false) => INFINITY,
        (false, true) => NEG_INFINITY,
        (true, false) => POSITIVE,
        (true, true) => NEGATIVE,
    };
    let (weight, digits) = if value.is_finite() { digits(&value.to_string()) } else { (0, vec![]) };
    out.put_u16(digits.len() as u16);
    out.put_i16(weight);
    out.put_u16(sign);
    out.put_u16(value.scale().unwrap_or(0));
    for digit in digits {
        out.put_u16(digit);
    }
}

/// Returns the weight and the digits of a decimal number, without zeros at either end.
fn digits(text: &str) -> (i16, Vec<u16>) {
    let text = text.trim_start_matches('-');
    let (integer, fraction) = text.split_once('.').unwrap_or((text, ""));
    let number = |group: &[u8]| group.iter().fold(0, |sum, byte| sum * 10 + u16::from(byte - b'0'));
    let mut digits: Vec<u16> = integer.as_bytes().rchunks(GROUP).rev().map(number).collect();
    let integer_digits = digits.len();
    for group in fraction.as_bytes().chunks(GROUP) {
        digits.push(number(group) * 10_u16.pow((GROUP - group.len()) as u32));
    }
    while digits.pop_if(|digit| *digit == 0).is_some() {}
    let Some(zeros) = digits.iter().position(|digit| *digit != 0) else { return (0, digits) };
    digits.drain(..zeros);
    ((integer_digits as isize - 1 - zeros as isize) as i16, digits)
}

pub(super) fn decode(mut bytes: &[u8]) -> Result<Numeric> {
    let count = usize::from(u16::from_be_bytes(take(&mut bytes)?));
    let weight = i32::from(i16::from_be_bytes(take(&mut bytes)?));
    let sign = u16::from_be_bytes(take(&mut bytes)?);
    let scale = u16::from_be_bytes(take(&mut bytes)?);
    let digits: Vec<u16> = bytes.as_chunks().0.iter().copied().map(u16::from_be_bytes).collect();
    if bytes.len() != 2 * count || scale > MAX_SCALE || digits.iter().any(|digit| *digit >= BASE) {
        return Err(malformed());
    }
    let mut text = match sign {
        NAN => return Ok(Numeric::NAN),
        INFINITY => return Ok(Numeric::INFINITY),
        NEG_INFINITY => return Ok(Numeric::NEG_INFINITY),
        POSITIVE => "0".to_owned(),
        NEGATIVE => "-0".to_owned(),
        _ => return Err(malformed()),
    };

    let digit = |exponent: i32| {
        let index = usize::try_from(weight - exponent).ok();
        index.and_then(|index| digits.get(index)).unwrap_or(&0)
    };
    for exponent in (0..=weight).rev() {
        write!(text, "{:04}", digit(exponent)).map_err(Error::internal)?;
    }
    text.push('.');
    // As in PostgreSQL, digits beyond the scale are discarded.
    let end = text.len() + usize::from(scale);
    for exponent in 1..=i32::from(scale.div_ceil(GROUP as u16)) {
        write!(text, "{:04}", digit(-exponent)).map_err(Error::internal)?;
    }
    Numeric::parse(&text[..end])
}
