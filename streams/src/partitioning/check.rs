//! The check of each input key.

use crate::format::KeyEncoding;
use crate::topology::{KeyGroup, KeyedInput};
use bytes::Bytes;
use client::partition_for_key;

type HashPartitioner = fn(&[u8], i32) -> i32;

/// The default partitioners of the Java client, librdkafka and Sarama.
pub(crate) const PARTITIONERS: [HashPartitioner; 3] = [partition_for_key, crc32, fnv1a];

fn crc32(key: &[u8], partitions: i32) -> i32 {
    (crc_fast::crc32_iso_hdlc(key) % partitions.max(1).cast_unsigned()).cast_signed()
}

fn fnv1a(key: &[u8], partitions: i32) -> i32 {
    let mix = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
    (key.iter().fold(0x811c_9dc5, mix).cast_signed() % partitions.max(1)).abs()
}

/// The reason that a key may not meet an equal one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    /// It has a number such as `7.0`, which a store distinguishes from `7`.
    Spelling,
    /// It is in an unexpected partition.
    Partition,
}

impl Fault {
    pub(super) fn of(input: &KeyedInput, partition: i32, key: &Bytes) -> Option<Fault> {
        let expected = match input.encoding {
            KeyEncoding::Unique => partition_for_key(key, input.partitions),
            encoding if encoding.has_whole_double(key) => return Some(Fault::Spelling),
            _ if input.is_internal || input.partitions == 1 => return None,
            encoding => partition_for_key(&encoding.canonical(key), input.partitions),
        };
        (expected != partition).then_some(Fault::Partition)
    }
}

/// Returns whether any partitioner suits `group`, as long as all its producers use the same one.
pub(super) fn accepts_any_partitioner(group: &KeyGroup) -> bool {
    !group.is_join && group.inputs.iter().all(|input| input.encoding != KeyEncoding::Json)
}

/// Finds the faults in the keys of one group.
#[derive(Debug)]
pub(crate) struct KeyCheck {
    pub group: KeyGroup,
    /// The partitioners that explain all keys so far, if the group accepts any.
    candidates: Option<Vec<HashPartitioner>>,
    /// The most severe fault so far. Only a more severe one is reported after it.
    worst: Option<Fault>,
    unreported: Option<(usize, Fault)>,
}

impl KeyCheck {
    pub(crate) fn new(group: KeyGroup) -> KeyCheck {
        let candidates = accepts_any_partitioner(&group).then(|| PARTITIONERS.to_vec());
        KeyCheck { group, candidates, worst: None, unreported: None }
    }

    /// Checks keys of one partition, unless `topic` is not in the group.
    pub(crate) fn observe<'k>(
        &mut self,
        topic: &str,
        partition: i32,
        keys: impl IntoIterator<Item = &'k Bytes>,
    ) {
        let mut inputs = self.group.inputs.iter().enumerate();
        let Some((index, input)) = inputs.find(|(_, input)| input.topic == *topic) else { return };
        for key in keys {
            let fault = match &mut self.candidates {
                _ if self.worst == Some(Fault::Partition) => return,
                Some(candidates) => {
                    candidates.retain(|choose| choose(key, input.partitions) == partition);
                    candidates.is_empty().then_some(Fault::Partition)
                }
                None => Fault::of(input, partition, key),
            };
            if fault > self.worst {
                self.worst = fault;
                self.unreported = fault.map(|fault| (index, fault));
            }
        }
    }

    /// Returns a new fault, with the index of its input in the group.
    pub(crate) fn take_fault(&mut self) -> Option<(usize, Fault)> {
        self.unreported.take()
    }
}
