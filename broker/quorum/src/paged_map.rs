//! [`PagedMap`]: a sorted map whose clones share all that has not changed.

mod differences;
#[cfg(test)]
mod tests;

use std::borrow::Borrow;
use std::fmt;
use std::sync::Arc;

/// Maximum entries per page.
const PAGE_SIZE: usize = 128;

/// Sorted by key, and never empty.
type Page<K, V> = Arc<Vec<(K, V)>>;

/// A sorted copy-on-write map. Clones share pages, and an update copies one page.
#[derive(Clone)]
pub struct PagedMap<K, V> {
    pages: Vec<Page<K, V>>,
    len: usize,
}

impl<K, V> PagedMap<K, V> {
    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether the map is empty.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Iterates over the values in key order.
    pub fn values(&self) -> impl ExactSizeIterator<Item = &V> {
        Counted { items: self.entries().map(|(_, value)| value), remaining: self.len }
    }

    /// Returns the value for `key`.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let (page, found) = self.find(key);
        Some(&self.pages.get(page)?[found.ok()?].1)
    }

    /// Returns the first key at or after `key`.
    pub fn key_from<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&K>
    where
        K: Borrow<Q>,
    {
        let (page, Ok(at) | Err(at)) = self.find(key);
        self.pages.get(page)?.get(at).map(|(key, _)| key)
    }

    fn entries(&self) -> impl Iterator<Item = &(K, V)> {
        self.pages.iter().flat_map(|page| page.iter())
    }

    /// Returns the key's page and its position or insertion point.
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> (usize, Result<usize, usize>)
    where
        K: Borrow<Q>,
    {
        let Some((_, others)) = self.pages.split_last() else { return (0, Err(0)) };
        let order = |(other, _): &(K, V)| Borrow::<Q>::borrow(other).cmp(key);
        let page = others.partition_point(|page| page.last().is_some_and(|e| order(e).is_lt()));
        (page, self.pages[page].binary_search_by(order))
    }
}

impl<K: Ord + Clone, V: Clone> PagedMap<K, V> {
    /// Returns a mutable reference to the value, copying its page if shared.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let (page, found) = self.find(key);
        let at = found.ok()?;
        Some(&mut Arc::make_mut(&mut self.pages[page])[at].1)
    }

    /// Adds an entry, or replaces the value of its key.
    pub fn insert(&mut self, key: K, value: V) {
        let (page, found) = self.find(&key);
        if self.pages.is_empty() {
            self.pages.push(Arc::default());
        }
        let entries = Arc::make_mut(&mut self.pages[page]);
        match found {
            Ok(at) => entries[at].1 = value,
            Err(at) => {
                entries.insert(at, (key, value));
                self.len += 1;
            }
        }
        if entries.len() > PAGE_SIZE {
            let upper = entries.split_off(PAGE_SIZE / 2);
            entries.shrink_to_fit();
            self.pages.insert(page + 1, Arc::new(upper));
        }
    }

    /// Removes an entry, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let (page, found) = self.find(key);
        let at = found.ok()?;
        let (_, value) = Arc::make_mut(&mut self.pages[page]).remove(at);
        self.len -= 1;
        let remaining = self.pages[page].len();
        if remaining == 0 {
            self.pages.remove(page);
        } else if self
            .pages
            .get(page + 1)
            .is_some_and(|next| remaining + next.len() <= PAGE_SIZE / 2)
        {
            let next = self.pages.remove(page + 1);
            Arc::make_mut(&mut self.pages[page]).extend_from_slice(&next);
        }
        Some(value)
    }
}

impl<K, V> Default for PagedMap<K, V> {
    fn default() -> Self {
        Self { pages: Vec::new(), len: 0 }
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for PagedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.entries().eq(other.entries())
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for PagedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.entries().map(|(key, value)| (key, value))).finish()
    }
}

/// An iterator with a known length.
struct Counted<I> {
    items: I,
    remaining: usize,
}

impl<I: Iterator> Iterator for Counted<I> {
    type Item = I::Item;

    fn next(&mut self) -> Option<I::Item> {
        self.remaining = self.remaining.saturating_sub(1);
        self.items.next()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.remaining, Some(self.remaining))
    }
}

impl<I: Iterator> ExactSizeIterator for Counted<I> {}
