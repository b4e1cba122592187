//! The names of fields, which most records have in common. A name that is known here needs no check that it is UTF-8, and no count of
//! the references to the record's buffer.

use protocol::Str;
use std::hash::BuildHasher;
use std::sync::OnceLock;

const MAX_NAME_BYTES: usize = 32;

/// A name has one place, and the first one that comes keeps it.
static NAMES: [OnceLock<Box<str>>; 2048] = [const { OnceLock::new() }; 2048];

/// `None` for a name that is long, is not UTF-8, or whose place another one has.
#[inline]
pub(super) fn shared(name: &[u8]) -> Option<Str> {
    if name.len() > MAX_NAME_BYTES {
        return None;
    }
    let hash = foldhash::fast::FixedState::default().hash_one(name);
    let place = NAMES.get(hash as usize % NAMES.len())?;
    let known = match place.get() {
        Some(known) => known,
        None => {
            let name = str::from_utf8(name).ok()?;
            place.get_or_init(|| name.into())
        }
    };
    (known.as_bytes() == name).then(|| Str::from_static(known))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_never_taken_for_another_one() {
        let names = (0..2 * NAMES.len()).map(|number| format!("field{number}"));
        let known = names.filter_map(|name| Some((shared(name.as_bytes())?, name)));
        let known = known.inspect(|(shared, name)| assert_eq!(shared, name)).count();
        assert!(known <= NAMES.len());
        assert_eq!(shared(b"\xff"), None);
        assert_eq!(shared(&[b'x'; MAX_NAME_BYTES + 1]), None);
    }
}
