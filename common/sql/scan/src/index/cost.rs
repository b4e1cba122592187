//! Estimates whether the records of a lookup are cheap to decode.

use std::sync::Arc;

use super::record::IndexedRecord;
use crate::table::Stored;

const MAX_BYTES: usize = 16 << 10;

pub(super) fn is_cheap(records: &[Arc<IndexedRecord>]) -> bool {
    let expands = |record: &Arc<IndexedRecord>| {
        let record = record.as_record();
        [record.key, record.value].iter().flatten().any(|bytes| has_large_exponent(bytes))
    };
    records.iter().map(Stored::heap_size).sum::<usize>() <= MAX_BYTES
        && !records.iter().any(expands)
}

/// Returns whether a text may have a number such as `1e99999`, all of whose digits are computed.
fn has_large_exponent(text: &[u8]) -> bool {
    // A JSON escape of an ASCII character can hide a part of the number.
    if text.windows(5).any(|window| matches!(window, [b'\\', b'u', b'0', b'0', b'2'..=b'6'])) {
        return true;
    }
    text.split(|byte| matches!(byte, b'e' | b'E')).skip(1).any(|rest| {
        let rest = rest.strip_prefix(b"+").unwrap_or(rest);
        let digits = rest.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b'_')).count();
        // Otherwise the digits are a part of a hash or a UUID.
        let is_end = rest.get(digits).is_none_or(|it| !it.is_ascii_alphabetic() && *it != b'-');
        digits >= 4 && is_end
    })
}

#[cfg(test)]
mod tests {
    use super::has_large_exponent;

    #[test]
    fn finds_only_numbers_with_large_exponents() {
        for text in ["[1e131071]", "1.5E+9999", r#"{"n":"1e1_000"}"#, r#""1\u006599999""#] {
            assert!(has_large_exponent(text.as_bytes()), "{text}");
        }
        for text in
            ["1e308", r"caf\u00e9", "550e8400-29b4-41d4-a716-446655440000", r#"{"balance":12345}"#]
        {
            assert!(!has_large_exponent(text.as_bytes()), "{text}");
        }
    }
}
