//! Directory entries and their durability.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::path::{Path, PathBuf};

/// A directory or a file's inode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Entry {
    Directory,
    File(u64),
}

type Tree = BTreeMap<PathBuf, Entry>;

/// Current entries, durable entries, and the ordered changes between them.
#[derive(Debug, Default, Clone)]
pub(super) struct Names {
    current: Tree,
    durable: Tree,
    pending: Vec<Change>,
}

#[derive(Debug, Clone)]
enum Change {
    Add(PathBuf, Entry),
    Remove(PathBuf),
    Rename(PathBuf, PathBuf),
}

impl Change {
    /// Returns the directory whose sync makes the change durable.
    fn parent_dir(&self) -> Option<&Path> {
        match self {
            Self::Add(path, _) | Self::Remove(path) | Self::Rename(_, path) => path.parent(),
        }
    }

    fn apply(&self, tree: &mut Tree) {
        match self {
            Self::Add(path, entry) => {
                tree.insert(path.clone(), *entry);
            }
            Self::Remove(path) => {
                take(tree, path);
            }
            Self::Rename(from, to) => {
                let moved: Vec<_> = take(tree, from)
                    .into_iter()
                    .filter_map(|(name, entry)| {
                        let rest = name.strip_prefix(from).ok()?;
                        // `join("")` would add a slash.
                        let target =
                            if rest.as_os_str().is_empty() { to.clone() } else { to.join(rest) };
                        Some((target, entry))
                    })
                    .collect();
                tree.extend(moved);
            }
        }
    }
}

/// Removes an entry and its descendants, which sort directly after it.
fn take(tree: &mut Tree, path: &Path) -> Vec<(PathBuf, Entry)> {
    let from_there = tree.range::<Path, _>((Bound::Included(path), Bound::Unbounded));
    let names = from_there.map(|(name, _)| name).take_while(|name| name.starts_with(path));
    let names: Vec<PathBuf> = names.cloned().collect();
    names.iter().filter_map(|name| tree.remove_entry(name)).collect()
}

impl Names {
    fn change(&mut self, change: Change) {
        change.apply(&mut self.current);
        self.pending.push(change);
    }

    pub(super) fn inode(&self, path: &Path) -> Option<u64> {
        match self.current.get(path) {
            Some(Entry::File(inode)) => Some(*inode),
            _ => None,
        }
    }

    pub(super) fn has_parent(&self, path: &Path) -> bool {
        path.parent().is_some_and(|parent| self.current.get(parent) == Some(&Entry::Directory))
    }

    pub(super) fn exists(&self, path: &Path) -> bool {
        self.current.contains_key(path)
    }

    pub(super) fn add(&mut self, path: &Path, inode: u64) {
        self.change(Change::Add(path.to_owned(), Entry::File(inode)));
    }

    pub(super) fn remove(&mut self, path: &Path) {
        if self.exists(path) {
            self.change(Change::Remove(path.to_owned()));
        }
    }

    /// Removes entries one at a time, children first.
    pub(super) fn remove_dir(&mut self, dir: &Path) {
        let from_there = self.current.range::<Path, _>((Bound::Included(dir), Bound::Unbounded));
        let names = from_there.map(|(name, _)| name).take_while(|name| name.starts_with(dir));
        let names: Vec<PathBuf> = names.cloned().collect();
        names.iter().rev().for_each(|name| self.remove(name));
    }

    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> bool {
        let exists = self.exists(from);
        if exists {
            self.change(Change::Rename(from.to_owned(), to.to_owned()));
        }
        exists
    }

    pub(super) fn create_dir(&mut self, dir: &Path) {
        let ancestors: Vec<_> = dir.ancestors().collect();
        for ancestor in ancestors.into_iter().rev() {
            if !self.exists(ancestor) {
                self.change(Change::Add(ancestor.to_owned(), Entry::Directory));
            }
        }
    }

    pub(super) fn list(&self, dir: &Path) -> Option<Vec<String>> {
        (self.current.get(dir) == Some(&Entry::Directory)).then(|| {
            let after = self.current.range::<Path, _>((Bound::Excluded(dir), Bound::Unbounded));
            let descendants = after.map(|(name, _)| name).take_while(|name| name.starts_with(dir));
            let inside = descendants.filter(|name| name.parent() == Some(dir));
            inside
                .filter_map(|name| Some(name.file_name()?.to_string_lossy().into_owned()))
                .collect()
        })
    }

    /// Makes changes in `dir` durable. In other directories, only changes that had to precede a
    /// removal or rename become durable.
    pub(super) fn sync(&mut self, dir: &Path) {
        let last = self.pending.iter().rposition(|change| change.parent_dir() == Some(dir));
        let Some(last) = last else { return };
        let changed = |change: &Change| !matches!(change, Change::Add(..));
        let ordered = self.pending[..=last].iter().rposition(changed).map_or(0, |at| at + 1);
        self.keep(ordered);
        let is_here = |change: &mut Change| change.parent_dir().is_none_or(|parent| parent == dir);
        for change in self.pending.extract_if(..last + 1 - ordered, is_here) {
            change.apply(&mut self.durable);
        }
    }

    /// Keeps a prefix of the pending changes. Entries in a lost directory are lost too.
    pub(super) fn crash(&mut self, random: &mut fastrand::Rng) {
        let kept = random.usize(..=self.pending.len());
        self.keep(kept);
        self.pending.clear();
        let mut names = std::mem::take(&mut self.durable);
        while let Some((name, entry)) = names.pop_first() {
            if name.parent().is_none_or(|parent| self.durable.contains_key(parent)) {
                self.durable.insert(name, entry);
            }
        }
        self.current.clone_from(&self.durable);
    }

    fn keep(&mut self, count: usize) {
        for change in self.pending.drain(..count) {
            change.apply(&mut self.durable);
        }
    }

    /// Inodes that have a name, now or after a crash.
    pub(super) fn inodes(&self) -> BTreeSet<u64> {
        let entries = self.current.values().chain(self.durable.values());
        entries
            .filter_map(|entry| match entry {
                Entry::File(inode) => Some(*inode),
                Entry::Directory => None,
            })
            .collect()
    }
}
