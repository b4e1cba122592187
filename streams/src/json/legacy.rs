//! The inexact number parser of release 0.1, needed to find the rows that it stored.
//!
//! With more than 15 digits or a large exponent, the result is not always the nearest double.

use std::sync::LazyLock;

/// The largest power of ten that a double holds.
const MAX_POWER: usize = 308;

static POWERS: LazyLock<Vec<f64>> = LazyLock::new(|| {
    (0..=MAX_POWER).filter_map(|power| format!("1e{power}").parse().ok()).collect()
});

/// Parses a valid JSON number. Returns `None` if it overflows a double.
pub(crate) fn read(text: &str) -> Option<f64> {
    let unsigned = text.trim_start_matches('-');
    let (digits, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let mut leading = 0;
    let dropped = whole.len() - append(&mut leading, whole);
    let places = append(&mut leading, fraction);
    let extreme = if exponent.starts_with('-') { i32::MIN } else { i32::MAX };
    let exponent = i64::from(exponent.parse().unwrap_or(extreme));
    let size = scaled(leading as f64, exponent + dropped as i64 - places as i64)?;
    Some(if unsigned.len() < text.len() { -size } else { size })
}

/// Appends digits until one would overflow. Returns the number appended.
fn append(number: &mut u64, digits: &str) -> usize {
    let try_append = |digit: &u8| {
        let longer = number.checked_mul(10).and_then(|it| it.checked_add(u64::from(digit - b'0')));
        longer.map(|longer| *number = longer).is_some()
    };
    digits.bytes().take_while(try_append).count()
}

/// `number` times ten to the `power`.
fn scaled(number: f64, power: i64) -> Option<f64> {
    let factor = usize::try_from(power.unsigned_abs()).ok().and_then(|at| POWERS.get(at));
    match factor {
        _ if number == 0.0 => Some(0.0),
        Some(factor) if power < 0 => Some(number / factor),
        None if power < 0 => scaled(number / 1e308, power + MAX_POWER as i64),
        _ => Some(number * factor?).filter(|product| product.is_finite()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_parsing_matches_release_0_1() {
        for (text, expected) in [
            ("-2.5", Some(-2.5)),
            ("1E+3", Some(1000.0)),
            ("0.45175395145262565", Some(0.4517539514526257)),
            ("48871894258879596682", Some(4.88718942588796e19)),
            ("0.1234567890123456789012345", Some(0.12345678901234568)),
            ("5e-324", Some(5e-324)),
            ("1e-99999999999", Some(0.0)),
            ("0e99999999999", Some(0.0)),
            ("2e308", None),
            ("1e99999999999", None),
        ] {
            assert_eq!(read(text), expected, "{text}");
        }
    }
}
