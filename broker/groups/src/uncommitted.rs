use std::collections::{HashMap, VecDeque};

use bytes::Bytes;
use protocol::{DecodeError, Str};

use crate::consumer::{self, Change};
use crate::offsets::CommittedOffset;
use crate::record::{self, Entry};
use crate::transactional::EndedTransaction;
use crate::{share, streams};

/// A decoded log record.
#[derive(Debug)]
pub(crate) enum LogEntry {
    /// An offset or classic group record.
    Entry(Entry),
    Consumer(Str, Change),
    Streams(Str, streams::Change),
    Share(Str, share::Change),
    /// An offset that takes effect when its transaction commits.
    Transactional(TransactionalOffset),
    Ended(EndedTransaction),
}

#[derive(Debug)]
pub(crate) struct TransactionalOffset {
    pub(crate) producer_id: i64,
    pub(crate) group: Str,
    pub(crate) topic: Str,
    pub(crate) partition: i32,
    pub(crate) committed: CommittedOffset,
}

impl TransactionalOffset {
    pub(crate) fn key(&self) -> OffsetKey<'_> {
        (&self.group, &self.topic, self.partition)
    }
}

impl LogEntry {
    /// Decodes a record, given its producer id if transactional. Only offsets are deferred until
    /// the transaction ends.
    pub(crate) fn read(
        (key, value): (&Bytes, Option<&Bytes>),
        log_offset: i64,
        transaction: Option<i64>,
    ) -> Result<Self, DecodeError> {
        if let Some((id, change)) = consumer::record::read(key, value)? {
            return Ok(Self::Consumer(id, change));
        }
        if let Some((id, change)) = streams::record::read(key, value)? {
            return Ok(Self::Streams(id, change));
        }
        if let Some((id, change)) = share::record::read(key, value)? {
            return Ok(Self::Share(id, change));
        }
        Ok(match (record::decode(key, value, log_offset)?, transaction) {
            (
                Entry::Offset { group, topic, partition, committed: Some(committed) },
                Some(producer_id),
            ) => Self::Transactional(TransactionalOffset {
                producer_id,
                group,
                topic,
                partition,
                committed,
            }),
            (entry, _) => Self::Entry(entry),
        })
    }

    pub(crate) fn group(&self) -> Option<&Str> {
        match self {
            Self::Entry(Entry::Offset { group, .. } | Entry::Group { group, .. })
            | Self::Consumer(group, _)
            | Self::Streams(group, _)
            | Self::Share(group, _)
            | Self::Transactional(TransactionalOffset { group, .. }) => Some(group),
            Self::Entry(Entry::Other(_)) | Self::Ended(_) => None,
        }
    }
}

/// The uncommitted records of a `__consumer_offsets` partition, in log order.
///
/// Updates see them, because new records follow them. Responses do not, because a failover may lose
/// them.
#[derive(Debug, Default)]
pub(crate) struct Uncommitted {
    /// By offset in the log.
    entries: VecDeque<(i64, LogEntry)>,
}

/// Group, topic and partition that an offset is committed for.
pub(crate) type OffsetKey<'a> = (&'a str, &'a str, i32);

impl Uncommitted {
    pub(crate) fn push(&mut self, log_offset: i64, entry: LogEntry) {
        self.entries.push_back((log_offset, entry));
    }

    /// Pops the oldest entry if it is before `end_offset`.
    pub(crate) fn pop_before(&mut self, end_offset: i64) -> Option<LogEntry> {
        let oldest = self.entries.pop_front_if(|(log_offset, _)| *log_offset < end_offset);
        oldest.map(|(_, entry)| entry)
    }

    /// Returns a group's entries, oldest first.
    pub(crate) fn for_group(&self, id: &str) -> impl Iterator<Item = &LogEntry> {
        let all = self.entries.iter().map(|(_, entry)| entry);
        all.filter(move |entry| entry.group().is_some_and(|group| *group == *id))
    }

    pub(crate) fn transactional(&self) -> impl Iterator<Item = &TransactionalOffset> {
        self.entries.iter().filter_map(|(_, entry)| match entry {
            LogEntry::Transactional(offset) => Some(offset),
            _ => None,
        })
    }

    pub(crate) fn ended(&self) -> impl Iterator<Item = &EndedTransaction> {
        self.entries.iter().filter_map(|(_, entry)| match entry {
            LogEntry::Ended(ended) => Some(ended),
            _ => None,
        })
    }

    /// Returns the latest non-transactional record per offset key. `None` is a tombstone.
    pub(crate) fn newest(&self) -> HashMap<OffsetKey<'_>, Option<&CommittedOffset>> {
        let mut newest = HashMap::new();
        for (_, entry) in &self.entries {
            if let LogEntry::Entry(Entry::Offset { group, topic, partition, committed }) = entry {
                newest.insert((group.as_str(), topic.as_str(), *partition), committed.as_ref());
            }
        }
        newest
    }
}
