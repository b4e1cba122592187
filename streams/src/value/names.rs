//! Interned field names, which avoid UTF-8 validation and reference counting of the record's
//! buffer.

use protocol::Str;
use std::hash::BuildHasher;
use std::sync::OnceLock;

const MAX_NAME_BYTES: usize = 32;

/// Each name maps to one slot, and the first occupant is never evicted.
static NAMES: [OnceLock<Box<str>>; 2048] = [const { OnceLock::new() }; 2048];

/// Interns a name. Returns `None` if it is too long, is not UTF-8, or its slot is taken.
#[inline]
pub(crate) fn intern(name: &[u8]) -> Option<Str> {
    if name.len() > MAX_NAME_BYTES {
        return None;
    }
    let hash = foldhash::fast::FixedState::default().hash_one(name);
    let slot = NAMES.get(hash as usize % NAMES.len())?;
    let interned = match slot.get() {
        Some(interned) => interned,
        None => {
            let name = str::from_utf8(name).ok()?;
            slot.get_or_init(|| name.into())
        }
    };
    (interned.as_bytes() == name).then(|| Str::from_static(interned))
}

/// Returns the interned name, or else a copy.
pub(crate) fn intern_or_copy(name: &str) -> Str {
    intern(name.as_bytes()).unwrap_or_else(|| Str::copy(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colliding_names_stay_distinct() {
        let names = (0..2 * NAMES.len()).map(|number| format!("field{number}"));
        let known = names.filter_map(|name| Some((intern(name.as_bytes())?, name)));
        let known = known.inspect(|(shared, name)| assert_eq!(shared, name)).count();
        assert!(known <= NAMES.len());
        assert_eq!(intern(b"\xff"), None);
        assert_eq!(intern(&[b'x'; MAX_NAME_BYTES + 1]), None);
    }
}
