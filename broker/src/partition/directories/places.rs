//! Placement of replicas in log directories.

use std::collections::HashMap;

use protocol::Uuid;
use storage::DiskError;

use super::notes::Notes;

/// Maximum directory preferences for replicas not yet hosted.
const MAX_PREFERRED: usize = 100_000;

/// A replica on this node: topic id and partition.
pub(crate) type Key = (Uuid, i32);

/// Where a replica's log is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    /// In the open directory with this index. The log may not exist yet.
    In(usize),
    /// In a directory that could not be opened. No replacement log is created.
    Closed,
    /// In a directory that was replaced or removed from the configuration.
    Gone {
        /// The open directory that has an older copy.
        copy: Option<usize>,
    },
}

/// The places of all replicas of this node.
#[derive(Debug)]
pub(super) struct Places {
    /// Ids of the open directories and of those that failed to open.
    open: Vec<Uuid>,
    closed: Vec<Uuid>,
    of: HashMap<Key, Place>,
    /// Requested directories, by topic name and partition.
    preferred: HashMap<(String, i32), usize>,
    /// `None` if there has only ever been one directory.
    notes: Option<Notes>,
}

impl Places {
    pub(super) fn new(open: Vec<Uuid>, closed: Vec<Uuid>, notes: Option<Notes>) -> Self {
        Self { open, closed, of: HashMap::new(), preferred: HashMap::new(), notes }
    }

    pub(super) fn have_notes(&self) -> bool {
        self.notes.is_some()
    }

    pub(super) fn get(&self, key: &Key) -> Option<Place> {
        if self.notes.is_none() { Some(Place::In(0)) } else { self.of.get(key).copied() }
    }

    /// Resolves placements from the log directories in which each replica was found at startup.
    /// Returns the redundant copies. `prefers(key, a, b)` selects the copy in `a` over `b`,
    /// overriding the placement file.
    pub(super) fn found(
        &mut self,
        replicas: &[(Key, Vec<usize>)],
        prefers: impl Fn(&Key, usize, usize) -> bool,
    ) -> Result<Vec<(Key, usize)>, DiskError> {
        let Some(notes) = &mut self.notes else { return Ok(Vec::new()) };
        let before = std::mem::take(&mut notes.replicas);
        let hosted = replicas.iter().filter_map(|(key, _)| Some((*key, *before.get(key)?)));
        notes.replicas = hosted.collect();
        let (mut extra, mut noted) = (Vec::new(), Vec::new());
        for (key, found) in replicas {
            let Some(place) = self.place_of(key, found) else { continue };
            let place = match place {
                Place::In(at) => {
                    let other = found.iter().find(|other| prefers(key, **other, at));
                    Place::In(other.copied().unwrap_or(at))
                }
                other => other,
            };
            let kept = match place {
                Place::In(at) => {
                    noted.push((*key, at));
                    Some(at)
                }
                Place::Gone { copy } => copy,
                // The copies cannot be compared until that directory returns, so keep them all.
                Place::Closed => {
                    self.of.insert(*key, place);
                    continue;
                }
            };
            extra.extend(found.iter().filter(|at| Some(**at) != kept).map(|at| (*key, *at)));
            self.of.insert(*key, place);
        }
        self.note(&noted)?;
        Ok(extra)
    }

    /// Returns the placement of a replica found in these directories, or `None` if it is new.
    fn place_of(&self, key: &Key, found: &[usize]) -> Option<Place> {
        let noted = self.notes.as_ref().and_then(|notes| notes.replicas.get(key));
        let Some(id) = noted else {
            // Unlisted replicas are in the first directory, unless it is new.
            let first = found.iter().find(|at| **at == 0).or(found.first());
            return first.map(|at| Place::In(*at));
        };
        Some(match self.open.iter().position(|open| open == id) {
            Some(at) => Place::In(at),
            None if self.closed.contains(id) => Place::Closed,
            None => Place::Gone { copy: found.first().copied() },
        })
    }

    /// Assigns and persists directories. `takes` selects the writable ones, and `works` those that
    /// have not failed.
    pub(super) fn give(
        &mut self,
        replicas: &[(Key, &str)],
        takes: &[bool],
        works: &[bool],
    ) -> Result<(), DiskError> {
        let mut counts = vec![0_usize; self.open.len()];
        // Only a choice between directories needs all replicas counted.
        if self.open.len() > 1 && !replicas.is_empty() {
            for place in self.of.values() {
                if let Place::In(at) = place {
                    counts[*at] += 1;
                }
            }
        }
        let mut given = Vec::with_capacity(replicas.len());
        for (key, topic) in replicas {
            let preferred = match self.of.get(key) {
                // Reuse the old copy to reduce replication.
                Some(Place::Gone { copy: copy @ Some(_) }) => *copy,
                _ => self.preferred.get(&((*topic).to_owned(), key.1)).copied(),
            };
            let fewest = |may: &[bool]| {
                let all = (0..counts.len()).filter(|at| may[*at]);
                all.min_by_key(|at| counts[*at])
            };
            let at = preferred.filter(|at| works[*at]).or_else(|| fewest(takes));
            let at = at.or_else(|| fewest(works)).unwrap_or(0);
            counts[at] += 1;
            given.push((*key, at));
        }
        self.note(&given)?;
        for ((key, topic), (_, at)) in replicas.iter().zip(given) {
            self.preferred.remove(&((*topic).to_owned(), key.1));
            self.of.insert(*key, Place::In(at));
        }
        Ok(())
    }

    pub(super) fn moved(&mut self, key: Key, to: usize) -> Result<(), DiskError> {
        self.note(&[(key, to)])?;
        self.of.insert(key, Place::In(to));
        Ok(())
    }

    /// Persists changed placements, rolling back on error.
    fn note(&mut self, places: &[(Key, usize)]) -> Result<(), DiskError> {
        let Some(notes) = &mut self.notes else { return Ok(()) };
        let mut before = Vec::new();
        for (key, at) in places {
            let old = match *at {
                0 => notes.replicas.remove(key),
                at => notes.replicas.insert(*key, self.open[at]),
            };
            if old != Some(self.open[*at]) && (*at > 0 || old.is_some()) {
                before.push((*key, old));
            }
        }
        if before.is_empty() {
            return Ok(());
        }
        notes.write().inspect_err(|_| {
            for (key, old) in before {
                match old {
                    Some(id) => notes.replicas.insert(key, id),
                    None => notes.replicas.remove(&key),
                };
            }
        })
    }

    pub(super) fn prefer(&mut self, partition: (String, i32), at: usize) {
        if self.preferred.len() < MAX_PREFERRED {
            self.preferred.insert(partition, at);
        }
    }

    /// Removes a placement. The file is updated lazily, which is safe because topic ids are never
    /// reused.
    pub(super) fn forget(&mut self, key: &Key) {
        self.of.remove(key);
        if let Some(notes) = &mut self.notes {
            notes.replicas.remove(key);
        }
    }
}
