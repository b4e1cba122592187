//! Decoding of binlog decimals.

use std::fmt::Write;

/// Encoded size in bytes, by number of digits.
const DIGIT_BYTES: [usize; 10] = [0, 1, 1, 2, 2, 3, 3, 4, 4, 4];

pub(super) fn length(precision: usize, scale: usize) -> Option<usize> {
    Some(groups(precision, scale)?.map(|digits| DIGIT_BYTES[digits]).sum())
}

/// A decimal is stored in groups of nine digits, with a shorter one at each end.
fn groups(precision: usize, scale: usize) -> Option<impl Iterator<Item = usize>> {
    let integer_digits = precision.checked_sub(scale)?;
    let group_sizes = [integer_digits % 9]
        .into_iter()
        .chain(std::iter::repeat_n(9, integer_digits / 9 + scale / 9))
        .chain([scale % 9]);
    Some(group_sizes.filter(|digits| *digits > 0))
}

/// Decodes a decimal. A clear first bit means negative, with all other bits inverted.
pub(in crate::mysql) fn decimal(bytes: &[u8], precision: usize, scale: usize) -> Option<String> {
    let mask = if bytes.first()? & 0x80 == 0 { 0xff } else { 0 };
    let mut bytes = bytes
        .iter()
        .enumerate()
        .map(|(index, byte)| byte ^ mask ^ if index == 0 { 0x80 } else { 0 });
    let mut text = String::with_capacity(precision + 3);
    text.push('0');
    for digits in groups(precision, scale)? {
        let group = (0..DIGIT_BYTES[digits])
            .try_fold(0u32, |group, _| Some(group << 8 | u32::from(bytes.next()?)))?;
        write!(text, "{group:0digits$}").ok()?;
    }
    let zeros =
        text.bytes().take(text.len() - scale - 1).take_while(|digit| *digit == b'0').count();
    if scale > 0 {
        text.insert(text.len() - scale, '.');
    }
    text.replace_range(..zeros, if mask == 0 { "" } else { "-" });
    Some(text)
}
