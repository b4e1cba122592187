//! Payloads that workers exchange through the coordinator.
//!
//! ```text
//! worker state  version:i16 url:string config-offset:i64                                       from v1: assignment:bytes?
//! assignment    version:i16 error:i16 leader:string leader-url:string config-offset:i64 jobs   from v1: jobs delay:i32
//! jobs          [connector:string [task:i32]], where task -1 is the connector itself
//! ```
//!
//! Newer versions only append fields, so readers accept any version and ignore trailing data.

mod jobs;
mod primitives;

use crate::{Protocol, Work};
pub(crate) use jobs::is_encodable;
use primitives::{Reader, Writer};

/// Maximum number of connectors and tasks in a list.
pub const MAX_JOBS: usize = 1_000_000;
/// Maximum total size of connector names in a list, counted per job. Bounds the memory that a short
/// message can expand to.
pub const MAX_NAME_BYTES: usize = 128 << 20;
/// Maximum length of a name or URL.
pub const MAX_STRING_BYTES: usize = i16::MAX as usize;

const NO_ERROR: i16 = 0;
const CONFIG_MISMATCH: i16 = 1;

/// An encoding or decoding error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    #[error("the message ends inside {0}")]
    Truncated(&'static str),
    #[error("{0} is negative")]
    Negative(&'static str),
    #[error("{0} is not UTF-8")]
    NotUtf8(&'static str),
    #[error("{0} is too large for Connect's group protocol")]
    TooLarge(&'static str),
}

/// The metadata that a worker sends in JoinGroup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorkerState {
    /// The advertised REST address.
    pub url: String,
    /// The worker's position in the config topic.
    pub config_offset: i64,
    /// The last assignment, with all owned jobs in [`Assignment::assigned`]. Not sent under
    /// [`Protocol::Eager`].
    pub assignment: Option<Assignment>,
}

/// The leader's assignment for one worker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignment {
    /// The leader has not read as far as `config_offset`, and has assigned nothing.
    pub failed: bool,
    /// The leader's member id.
    pub leader: String,
    pub leader_url: String,
    /// The config topic offset that a worker must reach before starting these jobs.
    pub config_offset: i64,
    /// All of the worker's jobs under [`Protocol::Eager`], otherwise only the new ones.
    pub assigned: Work,
    /// Jobs that the worker must stop.
    pub revoked: Work,
    /// Time until the leader rebalances jobs reserved for a missing worker.
    pub delay_ms: u32,
}

impl WorkerState {
    /// # Errors
    /// If a field is too large to encode.
    pub fn encode(&self, protocol: Protocol) -> Result<Vec<u8>, WireError> {
        let mut out = Writer::default();
        out.i16(protocol.version());
        out.string(&self.url, "the worker's URL")?;
        out.i64(self.config_offset);
        if protocol.is_cooperative() {
            let assignment = self.assignment.as_ref().map(|a| a.encode(protocol)).transpose()?;
            out.nullable_bytes(assignment.as_deref(), "the assignment")?;
        }
        Ok(out.finish())
    }

    /// # Errors
    /// If the bytes are not a valid worker state.
    pub fn decode(bytes: &[u8]) -> Result<WorkerState, WireError> {
        let mut input = Reader::versioned(bytes)?;
        let url = input.string("the worker's URL")?.to_owned();
        let config_offset = input.i64("the config offset")?;
        let assignment =
            if input.is_empty() { None } else { input.nullable_bytes("the assignment")? };
        let assignment = assignment.map(Assignment::decode).transpose()?;
        Ok(WorkerState { url, config_offset, assignment })
    }
}

impl Assignment {
    /// # Errors
    /// If a field is too large to encode.
    pub fn encode(&self, protocol: Protocol) -> Result<Vec<u8>, WireError> {
        let mut out = Writer::default();
        out.i16(protocol.version());
        out.i16(if self.failed { CONFIG_MISMATCH } else { NO_ERROR });
        out.string(&self.leader, "the leader's id")?;
        out.string(&self.leader_url, "the leader's URL")?;
        out.i64(self.config_offset);
        jobs::write(&mut out, &self.assigned)?;
        if protocol.is_cooperative() {
            jobs::write(&mut out, &self.revoked)?;
            out.i32(i32::try_from(self.delay_ms).unwrap_or(i32::MAX));
        }
        Ok(out.finish())
    }

    /// # Errors
    /// If the bytes are not a valid assignment.
    pub fn decode(bytes: &[u8]) -> Result<Assignment, WireError> {
        let mut input = Reader::versioned(bytes)?;
        Ok(Assignment {
            failed: input.i16("the error")? != NO_ERROR,
            leader: input.string("the leader's id")?.to_owned(),
            leader_url: input.string("the leader's URL")?.to_owned(),
            config_offset: input.i64("the config offset")?,
            assigned: jobs::read(&mut input)?,
            revoked: if input.is_empty() { Work::new() } else { jobs::read(&mut input)? },
            delay_ms: if input.is_empty() {
                0
            } else {
                u32::try_from(input.i32("the delay")?).unwrap_or(0)
            },
        })
    }
}
