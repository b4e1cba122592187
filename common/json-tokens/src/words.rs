//! Searches that examine eight bytes at a time.

/// A one in each byte of a word.
const ONES: u64 = u64::MAX / 0xff;

/// Returns the position of the first quote, backslash or control character.
#[inline]
pub fn end_of_plain_text(bytes: &[u8]) -> Option<usize> {
    end_of_run::<false>(bytes)
}

/// Like [`end_of_plain_text`], but with `ASCII` it also stops at non-ASCII bytes.
#[inline]
pub(crate) fn end_of_run<const ASCII: bool>(bytes: &[u8]) -> Option<usize> {
    let below = |word: u64, byte: u8| word.wrapping_sub(ONES * u64::from(byte)) & !word;
    let equal = |word: u64, byte: u8| below(word ^ (ONES * u64::from(byte)), 1);
    let find = |word: &[u8; 8]| {
        let word = u64::from_le_bytes(*word);
        let special = equal(word, b'"') | equal(word, b'\\') | below(word, b' ');
        let found = (special | if ASCII { word } else { 0 }) & (ONES << 7);
        (found != 0).then_some(found.trailing_zeros() as usize / 8)
    };
    let Some(last) = bytes.last_chunk() else {
        return bytes
            .iter()
            .position(|b| matches!(b, b'"' | b'\\' | 0..b' ') || (ASCII && !b.is_ascii()));
    };
    for (number, word) in bytes.as_chunks().0.iter().enumerate() {
        if let Some(at) = find(word) {
            return Some(number * 8 + at);
        }
    }
    Some(bytes.len() - 8 + find(last)?)
}

/// Returns the values of the bytes as digits, and the number of leading bytes that are digits.
#[inline]
fn digit_values(bytes: &[u8; 8]) -> (u64, usize) {
    let values = u64::from_le_bytes(*bytes) ^ (ONES * u64::from(b'0'));
    let above_nine = (values.wrapping_add(ONES * (0x80 - 10)) | values) & (ONES << 7);
    (values, above_nine.trailing_zeros() as usize / 8)
}

/// Counts the ASCII digits at the start of `bytes`.
#[inline]
pub(crate) fn count_digits(bytes: &[u8]) -> usize {
    let (words, rest) = bytes.as_chunks();
    for (index, word) in words.iter().enumerate() {
        if let (_, count @ ..8) = digit_values(word) {
            return index * 8 + count;
        }
    }
    words.len() * 8 + rest.iter().take_while(|byte| byte.is_ascii_digit()).count()
}

/// Returns the value and the count of the digits at the start of `bytes`, which has at least one.
#[inline]
pub(crate) fn parse_digits(bytes: &[u8; 8]) -> (u64, usize) {
    let (word, count) = digit_values(bytes);
    // Pad with leading zeros, then combine neighbouring groups of 1, 2 and 4 digits.
    let ones = word << (64 - 8 * count);
    let twos = (ones * 10 + (ones >> 8)) & 0x00ff_00ff_00ff_00ff;
    let fours = (twos * 100 + (twos >> 16)) & 0x0000_ffff_0000_ffff;
    ((fours & 0xffff) * 10_000 + (fours >> 32), count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_end_of_plain_text_at_any_position() {
        for (filler, at) in [b'a', b' ', b'!', b'#', b']', 0x7f, 0x80, 0xa2, 0xff]
            .into_iter()
            .flat_map(|b| (0..20).map(move |at| (b, at)))
        {
            for byte in 0..=u8::MAX {
                let mut bytes = [filler; 20];
                bytes[at] = byte;
                let expected = matches!(byte, b'"' | b'\\' | 0..0x20).then_some(at);
                assert_eq!(end_of_plain_text(&bytes), expected, "{bytes:?}");
            }
        }
    }
}
