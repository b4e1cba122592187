//! A task's cache of what it derives from a schema.

use sql_types::Result;

/// A topic rarely mixes more versions of its schema.
const MAX_ENTRIES: usize = 8;

/// The most recently used entries, newest first. Nearly every lookup finds the first one.
#[derive(Clone, Debug)]
pub(super) struct Recent<K, V>(Vec<(K, V)>);

impl<K, V> Default for Recent<K, V> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<K, V> Recent<K, V> {
    /// Returns the first entry whose key matches, or adds the one that `create` returns.
    #[inline]
    pub(super) fn get_or_insert(
        &mut self,
        is_match: impl Fn(&K) -> bool,
        create: impl FnOnce() -> Result<(K, V)>,
    ) -> Result<&(K, V)> {
        match self.0.iter().position(|(key, _)| is_match(key)) {
            Some(0) => {}
            Some(index) => self.0[..=index].rotate_right(1),
            None => {
                self.0.insert(0, create()?);
                self.0.truncate(MAX_ENTRIES);
            }
        }
        Ok(&self.0[0])
    }
}
