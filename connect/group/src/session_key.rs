//! Session key rotation (KIP-507). Times are epoch milliseconds.

/// Key generation settings: `inter.worker.key.*`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyPolicy {
    /// `inter.worker.key.generation.algorithm`
    pub algorithm: String,
    /// `inter.worker.key.size`. `None` accepts any size.
    pub size_bits: Option<usize>,
    /// `inter.worker.key.ttl.ms`; with 0 a key never expires.
    pub ttl_ms: u64,
}

/// Metadata of the latest key in the config topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyInUse<'a> {
    pub algorithm: &'a str,
    pub size_bits: usize,
    pub created_ms: i64,
}

impl KeyPolicy {
    /// Returns the time until the leader of a `sessioned` group rotates the key: 0 for now, `None`
    /// for never.
    pub fn rotate_in_ms(&self, key: Option<KeyInUse<'_>>, now_ms: i64) -> Option<u64> {
        let Some(key) = key.filter(|key| self.allows(key)) else { return Some(0) };
        // A key with a future timestamp counts as new.
        let age = u64::try_from(now_ms.saturating_sub(key.created_ms)).unwrap_or(0);
        (self.ttl_ms > 0).then(|| self.ttl_ms.saturating_sub(age))
    }

    fn allows(&self, key: &KeyInUse<'_>) -> bool {
        key.algorithm.eq_ignore_ascii_case(&self.algorithm)
            && self.size_bits.is_none_or(|bits| bits == key.size_bits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rotates_missing_expired_or_mismatched_key() {
        let policy = KeyPolicy { algorithm: "HmacSHA256".into(), size_bits: None, ttl_ms: 100 };
        let key = KeyInUse { algorithm: "HmacSHA256", size_bits: 256, created_ms: 1_000 };
        assert_eq!(policy.rotate_in_ms(None, 1_000), Some(0));
        assert_eq!(policy.rotate_in_ms(Some(key), 1_030), Some(70));
        assert_eq!(policy.rotate_in_ms(Some(key), 1_200), Some(0));
        assert_eq!(policy.rotate_in_ms(Some(key), 500), Some(100));
        let other = KeyInUse { algorithm: "HmacSHA1", ..key };
        assert_eq!(policy.rotate_in_ms(Some(other), 1_000), Some(0));
        let longer = KeyPolicy { size_bits: Some(512), ..policy.clone() };
        assert_eq!(longer.rotate_in_ms(Some(key), 1_000), Some(0));
        let lasting = KeyPolicy { ttl_ms: 0, ..policy };
        assert_eq!(lasting.rotate_in_ms(Some(key), i64::MAX), None);
        assert_eq!(lasting.rotate_in_ms(None, 0), Some(0));
    }
}
