//! Keys of in-memory maps, stored inline if they are short.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::ops::Deref;

const INLINE_BYTES: usize = 38;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Key {
    /// The length, and the bytes padded with zeros.
    Inline(u8, [u8; INLINE_BYTES]),
    Heap(Box<[u8]>),
}

impl Key {
    #[inline]
    pub(crate) fn new(key: &[u8]) -> Key {
        let mut bytes = [0; INLINE_BYTES];
        let Some(used) = bytes.get_mut(..key.len()) else { return Key::Heap(key.into()) };
        used.copy_from_slice(key);
        Key::Inline(key.len() as u8, bytes)
    }

    pub(super) fn heap_bytes(&self) -> usize {
        match self {
            Key::Inline(..) => 0,
            Key::Heap(bytes) => bytes.len(),
        }
    }

    /// Returns the leading bytes as an integer, which settles most comparisons.
    #[inline]
    pub(crate) fn rank(&self) -> u128 {
        match self {
            Key::Inline(_, padded) => rank(padded),
            Key::Heap(bytes) => rank(bytes),
        }
    }
}

/// Returns the first 16 bytes as a big-endian integer, padded with zeros.
#[inline]
pub(crate) fn rank(bytes: &[u8]) -> u128 {
    u128::from_be_bytes(bytes.first_chunk().copied().unwrap_or_else(|| {
        let mut padded = [0; 16];
        padded[..bytes.len()].copy_from_slice(bytes);
        padded
    }))
}

impl Deref for Key {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match self {
            Key::Inline(length, bytes) => &bytes[..usize::from(*length)],
            Key::Heap(bytes) => bytes,
        }
    }
}

impl Borrow<[u8]> for Key {
    #[inline]
    fn borrow(&self) -> &[u8] {
        self
    }
}

impl Hash for Key {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (**self).hash(state);
    }
}

impl Ord for Key {
    fn cmp(&self, other: &Key) -> Ordering {
        self.rank().cmp(&other.rank()).then_with(|| (**self).cmp(other))
    }
}

impl PartialOrd for Key {
    fn partial_cmp(&self, other: &Key) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
