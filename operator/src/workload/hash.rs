//! A hash that stays the same from release to release: a changed hash restarts pods.

use std::fmt::Write as _;

const OFFSET: u64 = 0xcbf2_9ce4_8422_2325;
const PRIME: u64 = 0x0000_0100_0000_01b3;

/// FNV-1a of the parts, each with its length, as 16 hexadecimal digits.
pub(crate) fn of<'a>(parts: impl IntoIterator<Item = &'a str>) -> String {
    let mut hash = OFFSET;
    let mut update = |bytes: &[u8]| {
        for byte in bytes {
            hash = (hash ^ u64::from(*byte)).wrapping_mul(PRIME);
        }
    };
    for part in parts {
        update(&(part.len() as u64).to_be_bytes());
        update(part.as_bytes());
    }
    let mut text = String::with_capacity(16);
    let _ = write!(text, "{hash:016x}");
    text
}

#[cfg(test)]
mod tests {
    use super::of;

    #[test]
    fn hash_is_stable_across_releases() {
        assert_eq!(of(["a=1\n"]), "0a1b44085ac5afb0");
    }

    #[test]
    fn part_boundaries_affect_hash() {
        assert_ne!(of(["ab", "c"]), of(["a", "bc"]));
    }
}
