//! The snapshot file format: a header frame followed by record frames.

use std::path::Path;

use serde::{Deserialize, Serialize};

use super::{Frame, LogError, frame};
use crate::image::MetadataImage;
use crate::raft::{Voter, VoterSet};
use crate::record::MetadataRecord;

const RECORDS_PER_FRAME: usize = 10_000;

/// Identifies a history by the checksum of its first frame, which has the random directory ids of
/// the first voters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Origin(u64);

impl Origin {
    pub(super) fn of(first_frame: &Frame) -> Self {
        Self(crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32Iscsi, first_frame.payload()))
    }

    /// Reads a snapshot's origin. Returns `None` if it has none or is damaged.
    pub(super) fn of_snapshot(bytes: &[u8]) -> Option<Self> {
        Head::read(bytes)?.origin
    }
}

/// The offsets that a takeover skipped. Other replicas may have committed changes there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Gap {
    /// The end of the log that the takeover continued.
    pub(crate) start: u64,
    /// The last epoch of that log.
    pub(crate) epoch: i32,
    /// The offset at which the log resumed.
    pub(crate) end: u64,
}

impl Gap {
    /// Reads a snapshot's gaps. Returns none if it is damaged.
    pub(crate) fn of_snapshot(bytes: &[u8]) -> Vec<Self> {
        Head::read(bytes).map_or_default(|head| head.gaps)
    }

    /// Returns whether the takeover lacks changes of a log that ends at this offset and epoch.
    pub(crate) fn omits(&self, offset: u64, epoch: i32) -> bool {
        offset < self.end && (offset > self.start || epoch > self.epoch)
    }
}

/// Snapshot state that cannot be derived from the records.
#[derive(Debug, Serialize, Deserialize)]
struct Head {
    offset: u64,
    next_broker_epoch: i64,
    records: usize,
    /// Epoch of the last frame before `offset`.
    #[serde(default)]
    epoch: i32,
    /// The voters at `offset`, when the log named any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    voters: Option<Vec<Voter>>,
    /// Unknown once a release before 0.4.0 has compacted the log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<Origin>,
    /// One for each takeover, because a replica may be offline during several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    gaps: Vec<Gap>,
}

impl Head {
    fn read(snapshot: &[u8]) -> Option<Self> {
        let frame::Decoded::Frame { payload, .. } = frame::decode(snapshot) else { return None };
        serde_json::from_slice(payload).ok()
    }
}

pub(super) struct Snapshot {
    pub(super) image: MetadataImage,
    pub(super) epoch: i32,
    pub(super) voters: Option<VoterSet>,
    pub(super) origin: Option<Origin>,
    pub(super) gaps: Vec<Gap>,
}

pub(super) fn name(offset: u64) -> String {
    format!("{offset:020}.snapshot")
}

pub(super) fn encode(
    image: &MetadataImage,
    epoch: i32,
    voters: Option<&VoterSet>,
    origin: Option<Origin>,
    gaps: &[Gap],
) -> Result<Vec<u8>, LogError> {
    let records = image.to_records();
    let head = Head {
        offset: image.offset(),
        next_broker_epoch: image.next_broker_epoch(),
        records: records.len(),
        epoch,
        voters: voters.map(|set| set.iter().collect()),
        origin,
        gaps: gaps.to_vec(),
    };
    let mut bytes = Vec::new();
    frame::encode(&mut bytes, 0, 0, &serde_json::to_vec(&head)?)?;
    let mut index = 0;
    for chunk in records.chunks(RECORDS_PER_FRAME) {
        frame::encode(&mut bytes, index, 0, &serde_json::to_vec(chunk)?)?;
        index += chunk.len() as u64;
    }
    Ok(bytes)
}

/// Reads a snapshot; it was renamed into place only after it was synced, so any damage is an error.
pub(super) fn decode(path: &Path, bytes: &[u8]) -> Result<Snapshot, LogError> {
    let mut at = 0;
    let corrupt =
        |at: usize, why: String| LogError::Corrupt { path: path.to_owned(), at: at as u64, why };
    let next = |at: &mut usize| match frame::decode(bytes.get(*at..).unwrap_or_default()) {
        frame::Decoded::Frame { payload, len, .. } => {
            *at += len;
            Ok(payload)
        }
        frame::Decoded::End => Err(corrupt(*at, "the snapshot is incomplete".to_owned())),
        frame::Decoded::Invalid(why) => Err(corrupt(*at, why.to_owned())),
    };
    let payload = next(&mut at)?;
    let head: Head = serde_json::from_slice(payload).map_err(|e| corrupt(0, e.to_string()))?;
    let mut records: Vec<MetadataRecord> = Vec::new();
    while records.len() < head.records {
        let from = at;
        let payload = next(&mut at)?;
        let chunk: Vec<MetadataRecord> =
            serde_json::from_slice(payload).map_err(|e| corrupt(from, e.to_string()))?;
        if chunk.is_empty() {
            return Err(corrupt(from, "a frame without records".to_owned()));
        }
        records.extend(chunk);
    }
    let image = MetadataImage::from_snapshot(head.offset, head.next_broker_epoch, &records)
        .map_err(|source| LogError::Apply { path: path.to_owned(), offset: 0, source })?;
    let voters = head.voters.map(VoterSet::new);
    Ok(Snapshot { image, epoch: head.epoch, voters, origin: head.origin, gaps: head.gaps })
}
