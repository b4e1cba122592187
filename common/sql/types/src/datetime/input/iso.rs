//! The fast path for `YYYY-MM-DD[ HH:MM:SS[.fraction][offset]]`.
//!
//! It returns `None` for any other text and for invalid fields. The decoder then reports the error.

use super::{Input, fraction_micros, offset, split_digits};
use crate::datetime::{CivilDate, CivilDateTime, MICROS_PER_SECOND, Time, Zone};

/// Enough for nanoseconds.
const MAX_FRACTION_DIGITS: usize = 9;
/// The length of `+hh:mm:ss`.
const MAX_OFFSET_BYTES: usize = 9;

pub(super) fn date_time(text: &str) -> Option<Input> {
    let (date, rest) = text.split_at_checked(10)?;
    let &[y0, y1, y2, y3, b'-', m0, m1, b'-', d0, d1] = date.as_bytes() else {
        return None;
    };
    let year = pair(y0, y1)? * 100 + pair(y2, y3)?;
    let date = CivilDate { year, month: pair(m0, m1)?, day: pair(d0, d1)? };
    if year == 0 || !date.is_valid() {
        return None;
    }
    let (time, rest) = match rest {
        "" => (Time::MIDNIGHT, ""),
        _ => time(rest.strip_prefix([' ', 'T'])?)?,
    };
    let zone = match rest.as_bytes() {
        b"" => None,
        b"Z" => Some(Zone::fixed(0)),
        [_, b'0'..=b'9', ..] if rest.len() <= MAX_OFFSET_BYTES => {
            Some(Zone::fixed(offset(rest).ok()?))
        }
        _ => return None,
    };
    Some(Input::Finite(CivilDateTime { date, time }, zone))
}

/// Splits off `HH:MM:SS[.fraction]`.
pub(super) fn time(text: &str) -> Option<(Time, &str)> {
    let (clock, mut rest) = text.split_at_checked(8)?;
    let &[h0, h1, b':', m0, m1, b':', s0, s1] = clock.as_bytes() else {
        return None;
    };
    let mut micros = i64::from(pair(s0, s1)?) * MICROS_PER_SECOND;
    if let Some((digits, after)) = rest.strip_prefix('.').map(split_digits) {
        micros += match digits.len() {
            len @ ..=6 => digits.parse::<i64>().ok()? * 10_i64.pow(6 - len as u32),
            len @ 7..=MAX_FRACTION_DIGITS => fraction_micros(rest.get(..=len)?).ok()?,
            _ => return None,
        };
        rest = after;
    }
    let time = Time::new(pair(h0, h1)?.into(), pair(m0, m1)?.into(), micros).ok()?;
    Some((time, rest))
}

fn pair(tens: u8, ones: u8) -> Option<i32> {
    let is_number = tens.is_ascii_digit() && ones.is_ascii_digit();
    is_number.then(|| i32::from(tens - b'0') * 10 + i32::from(ones - b'0'))
}
