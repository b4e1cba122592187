//! In which directory each replica's log is, or goes.

use std::collections::HashMap;

use protocol::Uuid;
use storage::DiskError;

use super::notes::Notes;

/// Replicas that may have been given a directory before this broker has them.
const MAX_PREFERRED: usize = 100_000;

/// A replica on this node: topic id and partition.
pub(crate) type Key = (Uuid, i32);

/// Where a replica's log is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    /// In this one of the open directories, if it has one yet.
    In(usize),
    /// In a directory that could not be opened. No other one is made meanwhile.
    Closed,
    /// In a directory that is not there any more: another disk has taken its place, or it is not configured.
    Gone {
        /// The open directory that has an older copy.
        copy: Option<usize>,
    },
}

/// The places of all replicas of this node.
#[derive(Debug)]
pub(super) struct Places {
    /// Of the directories that are open, and of those that could not be opened.
    open: Vec<Uuid>,
    closed: Vec<Uuid>,
    of: HashMap<Key, Place>,
    /// What clients have asked for, by topic name.
    preferred: HashMap<(String, i32), usize>,
    /// `None` while there is one directory, and never was another: then all logs are in that one.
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

    /// Takes what the start has found: all replicas of this node, each with the open directories in which it has a folder. Returns the
    /// folders that do not count. `prefers(key, a, b)`: the one in `a` is to be taken rather than the one in `b`, whatever is noted.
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
                // Nobody can say which has more until that directory is back: all stay.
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

    /// What the notes say of a replica that has folders in these directories; `None`: it is new here.
    fn place_of(&self, key: &Key, found: &[usize]) -> Option<Place> {
        let noted = self.notes.as_ref().and_then(|notes| notes.replicas.get(key));
        let Some(id) = noted else {
            // What is noted nowhere is in the first directory, unless that one is new.
            let first = found.iter().find(|at| **at == 0).or(found.first());
            return first.map(|at| Place::In(*at));
        };
        Some(match self.open.iter().position(|open| open == id) {
            Some(at) => Place::In(at),
            None if self.closed.contains(id) => Place::Closed,
            None => Place::Gone { copy: found.first().copied() },
        })
    }

    /// Gives each replica a directory, and notes it. `takes`, `works`: which of them take writes, and which have not failed.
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
                // What is there need not be copied from the other replicas.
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

    /// Writes the notes if these places are others than they say; they are as they were after an error.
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

    /// The notes of it go with the next ones that are written: until then they say nothing wrong, as nobody has the topic's id again.
    pub(super) fn forget(&mut self, key: &Key) {
        self.of.remove(key);
        if let Some(notes) = &mut self.notes {
            notes.replicas.remove(key);
        }
    }
}
