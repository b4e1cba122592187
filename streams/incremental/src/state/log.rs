//! An append-only log that is stored in blocks, and indexed in memory.
//!
//! The runtime's cost for a stored key far exceeds that of its bytes. A block holds hundreds of
//! entries under one key, so an entry that leaves the log early never needs a separate key. The
//! whole log is in memory, and its owner must remove the oldest blocks to keep it small.

use std::collections::{BTreeSet, VecDeque};
use std::hash::BuildHasher;
use std::mem;
use std::ops::{Bound, RangeBounds};

use hashbrown::HashTable;
use hashbrown::hash_table::Entry as TableEntry;
use sql_types::{Error, Result, Timestamp};

use super::keyspace::Keyspace;
use super::{ALL, Direction, Storage, StoreId, Usage};
use crate::encoding::{read_integer, read_length, write_integer, write_length};

/// A block is closed at this size, so the offset of every entry is below it.
const BLOCK_BYTES: u64 = 64 << 10;
/// The approximate memory of a group, of a set, and of a set's member.
const GROUP_BYTES: usize = 56;
const SET_BYTES: usize = 200;
const MEMBER_BYTES: usize = 32;

/// The place of an entry in its group, which is ordered by time and then by arrival.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    time: Timestamp,
    /// The block's number times [`BLOCK_BYTES`], plus the offset in the block.
    address: u64,
}

impl Position {
    pub(crate) fn first_at(time: Timestamp) -> Self {
        Self { time, address: 0 }
    }

    pub(crate) fn last_at(time: Timestamp) -> Self {
        Self { time, address: u64::MAX }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Entry<'a> {
    pub group: &'a [u8],
    pub time: Timestamp,
    pub value: &'a [u8],
}

impl<'a> Entry<'a> {
    #[inline]
    fn write(&self, bytes: &mut Vec<u8>) {
        write_length(self.group.len(), bytes);
        bytes.extend_from_slice(self.group);
        write_integer(self.time.0, bytes);
        write_length(self.value.len(), bytes);
        bytes.extend_from_slice(self.value);
    }

    #[inline]
    fn read(bytes: &mut &'a [u8]) -> Result<Self> {
        let group = read_slice(bytes)?;
        let time = Timestamp(read_integer(bytes)?);
        Ok(Self { group, time, value: read_slice(bytes)? })
    }
}

#[inline]
fn read_slice<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8]> {
    let length = read_length(bytes)?;
    bytes.split_off(..length).ok_or_else(|| Error::corrupted("log entry"))
}

#[derive(Debug)]
struct Block {
    bytes: Vec<u8>,
    max_time: Timestamp,
    /// Only the last block can be unstored. A stored block never changes.
    is_stored: bool,
}

impl Block {
    fn size(&self) -> usize {
        size_of::<Self>() + self.bytes.len()
    }
}

/// Consecutive blocks.
#[derive(Debug, Default)]
struct Blocks {
    first_number: u64,
    blocks: VecDeque<Block>,
}

impl Blocks {
    fn next_number(&self) -> u64 {
        self.first_number + self.blocks.len() as u64
    }

    /// Returns the bytes from an entry to the end of its block.
    #[inline]
    fn at(&self, position: Position) -> &[u8] {
        let block = &self.blocks[(position.address / BLOCK_BYTES - self.first_number) as usize];
        &block.bytes[(position.address % BLOCK_BYTES) as usize..]
    }
}

/// The positions of a group's entries. The key is read from the first of them.
#[derive(Debug)]
struct Group {
    hash: u64,
    first: Position,
    /// Many groups have one entry, and a set would allocate space for eleven.
    #[expect(clippy::box_collection, reason = "the box keeps the hash table small")]
    rest: Option<Box<BTreeSet<Position>>>,
}

impl Group {
    #[inline]
    fn has_key(&self, hash: u64, key: &[u8], blocks: &Blocks) -> bool {
        self.hash == hash && read_slice(&mut blocks.at(self.first)).is_ok_and(|own| own == key)
    }

    fn size(&self) -> usize {
        GROUP_BYTES + self.rest.as_ref().map_or(0, |rest| SET_BYTES + rest.len() * MEMBER_BYTES)
    }

    fn insert(&mut self, mut position: Position) {
        if position < self.first {
            mem::swap(&mut position, &mut self.first);
        }
        self.rest.get_or_insert_default().insert(position);
    }

    /// Moves the positions before `end` to `removed`, in order. Returns whether any are left.
    fn remove_before(&mut self, end: u64, removed: &mut Vec<Position>) -> bool {
        let removes_first = self.first.address < end;
        if removes_first {
            removed.push(self.first);
        }
        let Some(rest) = &mut self.rest else { return !removes_first };
        let is_removed = |position: &Position| position.address < end;
        if rest.iter().all(is_removed) {
            removed.extend(mem::take(&mut **rest));
        } else {
            removed.extend(rest.extract_if(.., is_removed));
        }
        if removes_first {
            let Some(first) = rest.pop_first() else { return false };
            self.first = first;
        }
        self.rest.take_if(|rest| rest.is_empty());
        true
    }
}

/// The entries of the blocks that have left a log.
#[derive(Debug)]
pub(crate) struct Removed {
    blocks: Blocks,
    positions: Vec<Position>,
}

impl Removed {
    /// Returns the entries of one group after another, each group in order.
    pub(crate) fn entries(&self) -> impl Iterator<Item = Result<Entry<'_>>> {
        self.positions.iter().map(|position| Entry::read(&mut self.blocks.at(*position)))
    }
}

/// Call [`Log::load`] before any other method that reads or changes entries.
#[derive(Debug)]
pub(crate) struct Log {
    keyspace: Keyspace,
    is_loaded: bool,
    blocks: Blocks,
    groups: HashTable<Group>,
    hasher: foldhash::fast::RandomState,
    block_bytes: usize,
    group_bytes: usize,
}

impl Log {
    pub(crate) fn new(store: StoreId, tag: u8) -> Self {
        Self {
            keyspace: Keyspace::new(store, tag),
            is_loaded: false,
            blocks: Blocks::default(),
            groups: HashTable::new(),
            hasher: foldhash::fast::RandomState::default(),
            block_bytes: 0,
            group_bytes: 0,
        }
    }

    /// Reads and indexes the stored blocks, unless that is done.
    #[inline]
    pub(crate) fn load(&mut self, storage: &mut dyn Storage) -> Result<()> {
        if self.is_loaded { Ok(()) } else { self.read_blocks(storage) }
    }

    fn read_blocks(&mut self, storage: &mut dyn Storage) -> Result<()> {
        for (key, bytes) in
            self.keyspace.scan(&[], ALL, Direction::Ascending, usize::MAX, storage)?
        {
            let number = key[..].try_into().map(u64::from_be_bytes);
            let number = number.map_err(|_| Error::corrupted("block number"))?;
            if self.blocks.blocks.is_empty() {
                self.blocks.first_number = number;
            }
            if number != self.blocks.next_number() {
                return Err(Error::corrupted("sequence of blocks"));
            }
            let mut rest = &bytes[..];
            while !rest.is_empty() {
                self.push(Entry::read(&mut rest)?);
            }
            self.close_block();
        }
        self.is_loaded = true;
        Ok(())
    }

    #[inline]
    pub(crate) fn append(&mut self, entry: Entry<'_>, storage: &mut dyn Storage) -> Result<()> {
        let block_bytes = self.push(entry);
        if block_bytes as u64 >= BLOCK_BYTES { self.write_back(storage) } else { Ok(()) }
    }

    /// Adds an entry to the open block, and returns the block's length.
    #[inline]
    fn push(&mut self, entry: Entry<'_>) -> usize {
        let Blocks { first_number, blocks } = &mut self.blocks;
        if blocks.back().is_none_or(|block| block.is_stored) {
            blocks.push_back(Block { bytes: Vec::new(), max_time: entry.time, is_stored: false });
            self.block_bytes += size_of::<Block>();
        }
        let index = blocks.len() - 1;
        let block = &mut blocks[index];
        let offset = block.bytes.len();
        entry.write(&mut block.bytes);
        block.max_time = block.max_time.max(entry.time);
        let length = block.bytes.len();
        self.block_bytes += length - offset;

        let address = (*first_number + index as u64) * BLOCK_BYTES + offset as u64;
        let position = Position { time: entry.time, address };
        let hash = self.hasher.hash_one(entry.group);
        let has_key = |group: &Group| group.has_key(hash, entry.group, &self.blocks);
        match self.groups.entry(hash, has_key, |group| group.hash) {
            TableEntry::Occupied(found) => {
                let group = found.into_mut();
                self.group_bytes -= group.size();
                group.insert(position);
                self.group_bytes += group.size();
            }
            TableEntry::Vacant(vacant) => {
                vacant.insert(Group { hash, first: position, rest: None });
                self.group_bytes += GROUP_BYTES;
            }
        }
        length
    }

    fn close_block(&mut self) {
        if let Some(block) = self.blocks.blocks.back_mut() {
            block.is_stored = true;
            block.bytes.shrink_to_fit();
        }
    }

    /// Stores the open block, if there is one.
    pub(crate) fn write_back(&mut self, storage: &mut dyn Storage) -> Result<()> {
        if let Some(block) = self.blocks.blocks.back().filter(|block| !block.is_stored) {
            let number = self.blocks.next_number() - 1;
            self.keyspace.write_bytes(&[], &number.to_be_bytes(), &block.bytes, storage)?;
            self.close_block();
        }
        Ok(())
    }

    /// Returns the values of a group's entries within `bounds`, which must not be inverted.
    #[inline]
    pub(crate) fn range(
        &self,
        key: &[u8],
        bounds: (Bound<Position>, Bound<Position>),
    ) -> impl Iterator<Item = Result<(Position, &[u8])>> {
        let hash = self.hasher.hash_one(key);
        let group = self.groups.find(hash, |group| group.has_key(hash, key, &self.blocks));
        let first = group.map(|group| &group.first).filter(|first| bounds.contains(first));
        let rest = group.and_then(|group| group.rest.as_ref()).map(|rest| rest.range(bounds));
        let positions = first.into_iter().chain(rest.into_iter().flatten());
        positions.map(|&position| Ok((position, Entry::read(&mut self.blocks.at(position))?.value)))
    }

    /// Returns the fraction of the log that is in the oldest blocks without a time from `horizon`
    /// on, and the number of these blocks.
    pub(crate) fn prefix_before(&self, horizon: Timestamp) -> (f64, usize) {
        let blocks = self.blocks.blocks.iter().take_while(|block| block.max_time < horizon);
        let bytes: usize = blocks.clone().map(Block::size).sum();
        (bytes as f64 / self.block_bytes.max(1) as f64, blocks.count())
    }

    /// Returns the number of oldest blocks that hold at least this fraction of the log.
    pub(crate) fn prefix_of(&self, fraction: f64) -> usize {
        let needed = self.block_bytes as f64 * fraction;
        let mut bytes = 0;
        let blocks = self.blocks.blocks.iter().take_while(|block| {
            let is_needed = (bytes as f64) < needed;
            bytes += block.size();
            is_needed
        });
        blocks.count()
    }

    /// Removes the oldest `count` blocks. This examines every entry of the log.
    pub(crate) fn remove(&mut self, count: usize, storage: &mut dyn Storage) -> Result<Removed> {
        let first_number = self.blocks.first_number;
        let blocks: VecDeque<_> = self.blocks.blocks.drain(..count).collect();
        self.blocks.first_number += count as u64;
        for (number, block) in (first_number..).zip(&blocks) {
            self.block_bytes -= block.size();
            if block.is_stored {
                self.keyspace.delete(&[], &number.to_be_bytes(), storage)?;
            }
        }

        let end = self.blocks.first_number * BLOCK_BYTES;
        let mut positions = Vec::new();
        self.groups.retain(|group| group.remove_before(end, &mut positions));
        self.groups.shrink_to(2 * self.groups.len(), |group| group.hash);
        self.group_bytes = self.groups.iter().map(Group::size).sum();
        Ok(Removed { blocks: Blocks { first_number, blocks }, positions })
    }

    pub(crate) fn usage(&self) -> Usage {
        Usage { bytes: self.block_bytes + self.group_bytes, dirty_bytes: 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemoryStorage;

    const STORE: StoreId = StoreId(0);

    type Owned = (Vec<u8>, Timestamp, Vec<u8>);

    fn owned(entry: Entry<'_>) -> Owned {
        (entry.group.to_vec(), entry.time, entry.value.to_vec())
    }

    fn values(log: &Log, group: &[u8], first: Timestamp, last: Timestamp) -> Vec<Vec<u8>> {
        let bounds =
            (Bound::Included(Position::first_at(first)), Bound::Included(Position::last_at(last)));
        log.range(group, bounds).map(|found| found.unwrap().1.to_vec()).collect()
    }

    #[test]
    fn keeps_entries_in_order_through_removals_and_restarts() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut storage = MemoryStorage::default();
        let mut log = Log::new(STORE, 0);
        log.load(&mut storage).unwrap();
        // In order of arrival.
        let mut expected: Vec<Owned> = Vec::new();
        for number in 0..3000_u32 {
            let group = [random.u8(..20)];
            let mut value = number.to_be_bytes().to_vec();
            value.resize(if random.u8(..) == 0 { 100_000 } else { random.usize(4..2000) }, 0);
            let entry = Entry { group: &group, time: Timestamp(random.i64(-5..5)), value: &value };
            log.append(entry, &mut storage).unwrap();
            expected.push(owned(entry));

            if random.u8(..40) == 0 {
                log.write_back(&mut storage).unwrap();
                let usage = log.usage().bytes;
                log = Log::new(STORE, 0);
                log.load(&mut storage).unwrap();
                assert_eq!(log.usage().bytes, usage);
            }
            if random.u8(..100) == 0 {
                let removed = log.remove(log.prefix_of(random.f64()), &mut storage).unwrap();
                let mut removed: Vec<_> = removed.entries().map(|it| owned(it.unwrap())).collect();
                let mut oldest: Vec<_> = expected.drain(..removed.len()).collect();
                removed.sort_by_key(|(group, ..)| group.clone());
                oldest.sort_by_key(|(group, time, _)| (group.clone(), *time));
                assert!(removed == oldest, "after entry {number}");
            }

            let times = Timestamp(random.i64(-5..=0))..=Timestamp(random.i64(0..5));
            let is_found = |(key, time, _): &&Owned| *key == group && times.contains(time);
            let mut found: Vec<_> = expected.iter().filter(is_found).collect();
            found.sort_by_key(|(_, time, _)| *time);
            let actual = values(&log, &group, *times.start(), *times.end());
            assert!(actual.iter().eq(found.iter().map(|(.., value)| value)), "entry {number}");
        }
        log.remove(log.prefix_of(1.0), &mut storage).unwrap();
        assert_eq!(storage.count(STORE), 0);
        assert_eq!(log.usage().bytes, 0);
    }

    #[test]
    fn missing_block_is_an_error() {
        let mut storage = MemoryStorage::default();
        let mut log = Log::new(STORE, 0);
        for _ in 0..3 {
            log.append(Entry { group: &[], time: Timestamp(0), value: &[] }, &mut storage).unwrap();
            log.write_back(&mut storage).unwrap();
        }
        storage.delete(STORE, &[0, 0, 0, 0, 0, 0, 0, 0, 1]).unwrap();
        assert!(Log::new(STORE, 0).load(&mut storage).is_err());
    }
}
