//! Metadata of a partially restored store, from a standby task or an interrupted restoration.
//!
//! The task's stores may be at different commits, so its state is never treated as complete. Each
//! store records where its reader resumes. Releases without checkpoint support rebuild the state.

use super::meta::{MetaError, Progress, StoreMeta};
use bytes::{Buf, BufMut, Bytes, BytesMut};

const MARK: &[u8] = b"checkpoint";

/// Resume point and state of a changelog reader.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Resume {
    pub offset: i64,
    /// Offset of the latest claim, -1 for none.
    pub claim: i64,
    /// The highest commit number seen.
    pub highest: u64,
    /// Progress of the last commit applied to the store.
    pub included: Option<Progress>,
}

impl Resume {
    /// For a reader that has read nothing yet.
    pub(crate) fn at(offset: i64, claim: i64) -> Resume {
        Resume { offset, claim, highest: 0, included: None }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Checkpoint {
    pub resume: Resume,
    /// The changelog position, and the progress of the complete state from which reading started.
    pub meta: StoreMeta,
}

impl Checkpoint {
    pub(crate) fn encode(&self) -> Bytes {
        let mut out = BytesMut::from(MARK);
        out.put_i64(self.resume.offset);
        out.put_i64(self.resume.claim);
        out.put_u64(self.resume.highest);
        out.put_u8(u8::from(self.resume.included.is_some()));
        if let Some(included) = &self.resume.included {
            included.encode(&mut out);
            included.encode_epochs(&mut out);
            included.encode_variables(&mut out);
        }
        out.put_slice(&self.meta.encode());
        out.freeze()
    }

    /// Whether this metadata is a checkpoint, and not that of a commit.
    pub(crate) fn is(input: &[u8]) -> bool {
        input.starts_with(MARK)
    }

    pub(crate) fn decode(mut input: Bytes) -> Result<Checkpoint, MetaError> {
        let truncated = |_| MetaError::NotEnough;
        input.try_copy_to_slice(&mut [0; MARK.len()]).map_err(truncated)?;
        let mut resume = Resume {
            offset: input.try_get_i64().map_err(truncated)?,
            claim: input.try_get_i64().map_err(truncated)?,
            highest: input.try_get_u64().map_err(truncated)?,
            included: None,
        };
        if input.try_get_u8().map_err(truncated)? != 0 {
            let included = resume.included.insert(Progress::decode(&mut input)?);
            included.decode_epochs(&mut input)?;
            included.decode_variables(&mut input)?;
        }
        Ok(Checkpoint { resume, meta: StoreMeta::decode(input)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::meta::Position;
    use protocol::Uuid;

    #[test]
    fn round_trips_and_is_never_parsed_as_a_commit() {
        let mut progress = Progress { commit: 7, incarnation: 42, ..Progress::default() };
        let position = Position { topic_id: Uuid([3; 16]), next: 11, epoch: 4 };
        progress.positions.insert(("lines".into(), 2), position);
        progress.variables.insert("time".into(), 5);
        let meta = StoreMeta {
            changelog_id: Uuid([1; 16]),
            changelog_next: 99,
            progress: Progress::default(),
            claim: None,
            changelog_epoch: 5,
            written_ms: Some(1),
        };
        assert!(!Checkpoint::is(&meta.encode()));
        for included in [None, Some(progress)] {
            let resume = Resume { offset: 98, claim: 3, highest: 8, included };
            let checkpoint = Checkpoint { resume, meta: meta.clone() };
            let bytes = checkpoint.encode();
            assert!(Checkpoint::is(&bytes) && StoreMeta::decode(bytes.clone()).is_err());
            assert!((0..bytes.len()).all(|end| Checkpoint::decode(bytes.slice(..end)).is_err()));
            assert_eq!(Checkpoint::decode(bytes), Ok(checkpoint));
        }
    }
}
