//! The body of a bulk request, and the records that it was made of.

use bytes::Bytes;

use super::answer::Operation;
use crate::rejected::Origin;

/// One write.
#[derive(Debug)]
pub(crate) struct Item {
    /// None when its partition was given up while it was in flight.
    pub(super) origin: Option<Origin>,
    pub(super) operation: Operation,
    /// A hash of index and id; none where no other record has this id.
    pub(super) document: Option<u64>,
    /// Whether its version is its offset.
    pub(super) is_by_offset: bool,
    /// Of its lines in the body.
    pub(super) length: usize,
}

impl Item {
    pub(crate) fn new(
        origin: Origin,
        operation: Operation,
        document: Option<u64>,
        is_by_offset: bool,
    ) -> Item {
        Item { origin: Some(origin), operation, document, is_by_offset, length: 0 }
    }
}

#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) body: Bytes,
    pub(crate) records: usize,
    /// Which URL, counted round the list.
    pub(crate) server: usize,
    /// Of the requests just before it.
    pub(crate) failures: u32,
}

/// Its body is a `Vec` while it grows.
#[derive(Debug, Default)]
pub(super) struct Batch<Body = Bytes> {
    pub(super) body: Body,
    pub(super) items: Vec<Item>,
    /// Of the records as Kafka has them, which are kept for dead letters.
    raw_bytes: usize,
}

impl Batch<Vec<u8>> {
    /// Its lines are at the end of the body already.
    pub(super) fn push(&mut self, item: Item) {
        self.raw_bytes += item.origin.as_ref().map_or(0, Origin::bytes);
        self.items.push(item);
    }

    pub(super) fn seal(mut self) -> Batch {
        self.body.shrink_to_fit();
        self.items.shrink_to_fit();
        Batch { body: self.body.into(), items: self.items, raw_bytes: self.raw_bytes }
    }
}

impl<Body: AsRef<[u8]>> Batch<Body> {
    pub(super) fn bytes(&self) -> usize {
        self.body.as_ref().len() + self.raw_bytes
    }
}

impl Batch {
    /// The items that `keep` gives back, in their order, but for those without an origin; none if
    /// there are none.
    pub(super) fn filter(self, mut keep: impl FnMut(Item) -> Option<Item>) -> Option<Batch> {
        let (mut kept, mut at) = (Batch::<Vec<u8>>::default(), 0);
        for item in self.items {
            let lines = &self.body[at..at + item.length];
            at += item.length;
            if let Some(item) = keep(item).filter(|item| item.origin.is_some()) {
                kept.body.extend_from_slice(lines);
                kept.push(item);
            }
        }
        (!kept.items.is_empty()).then(|| kept.seal())
    }

    /// Takes the second half away.
    pub(super) fn split_off_half(&mut self) -> Batch {
        let items = self.items.split_off(self.items.len() / 2);
        let body = self.body.split_off(self.items.iter().map(|item| item.length).sum());
        let raw_bytes =
            items.iter().filter_map(|item| item.origin.as_ref()).map(Origin::bytes).sum();
        self.raw_bytes -= raw_bytes;
        Batch { body, items, raw_bytes }
    }
}
