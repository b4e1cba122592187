//! Batches in pieces. A topic refuses a whole batch for one record in it, or for the length of all together. It is sent
//! again in halves, and these in halves, so that only those records fail that are refused by themselves.

use std::sync::Arc;

use parking_lot::Mutex;
use protocol::records::{Batch as Encoded, BatchBuilder, RecordsError};
use tokio::sync::oneshot;

use super::delivery::{Outcome, Outcomes};

/// What became of a batch's records from one on.
#[derive(Debug, Clone)]
pub(super) struct Piece {
    pub(super) first: i32,
    pub(super) outcome: Outcome,
}

/// A batch that is sent in pieces. Its records' deliveries wait for all of them.
#[derive(Debug)]
pub(super) struct Whole {
    sender: oneshot::Sender<Outcomes>,
    /// Records without an outcome.
    left: i32,
    pieces: Vec<Piece>,
}

/// Who is told what became of a batch.
#[derive(Debug)]
pub(super) enum Report {
    /// The deliveries of its records.
    Records(oneshot::Sender<Outcomes>),
    /// The batch that it is a piece of, until that has all outcomes.
    Piece(Arc<Mutex<Option<Whole>>>),
}

impl Report {
    /// The same for two pieces of a batch of `count` records.
    pub(super) fn split(self, count: i32) -> [Report; 2] {
        let whole = match self {
            Self::Piece(whole) => whole,
            Self::Records(sender) => {
                let whole = Whole { sender, left: count, pieces: Vec::new() };
                Arc::new(Mutex::new(Some(whole)))
            }
        };
        [Self::Piece(Arc::clone(&whole)), Self::Piece(whole)]
    }

    /// Says what became of `count` records from `first` on. Whether all outcomes of the batch are known now.
    pub(super) fn finish(self, first: i32, count: i32, outcome: Outcome) -> bool {
        let (sender, outcomes) = match self {
            Self::Records(sender) => (sender, Outcomes::Same(outcome)),
            Self::Piece(whole) => {
                let mut unfinished = whole.lock();
                let Some(mut whole) = unfinished.take() else { return false };
                whole.pieces.push(Piece { first, outcome });
                whole.left -= count;
                if whole.left > 0 {
                    *unfinished = Some(whole);
                    return false;
                }
                whole.pieces.sort_by_key(|piece| piece.first);
                (whole.sender, Outcomes::Pieces(whole.pieces.into()))
            }
        };
        // Nobody need be waiting.
        let _ = sender.send(outcomes);
        true
    }
}

/// The records of an encoded batch in two builders.
pub(super) fn halves(batch: &bytes::Bytes) -> Result<[BatchBuilder; 2], RecordsError> {
    let batch = Encoded::parse(batch)?;
    let codec = batch.header().compression()?;
    let half = batch.header().record_count / 2;
    let mut halves = [BatchBuilder::new(codec), BatchBuilder::new(codec)];
    halves.iter_mut().for_each(|half| half.set_transactional(batch.header().is_transactional()));
    for (index, record) in (0..).zip(batch.records()?) {
        let record = record?;
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        halves[usize::from(index >= half)].append(record.timestamp, key, value, &record.headers)?;
    }
    Ok(halves)
}
