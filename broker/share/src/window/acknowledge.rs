//! Validates and applies a member's acknowledgements.

use std::ops::Range;

use protocol::messages::share_fetch_request::AcknowledgementBatch;
use protocol::{ErrorCode, Str};

use super::{Cause, Entry, State, Window};
use crate::ranges::len;

/// The offset has no record.
pub(super) const GAP: i8 = 0;
pub(super) const ACCEPT: i8 = 1;
pub(super) const RELEASE: i8 = 2;
pub(super) const REJECT: i8 = 3;
pub(super) const RENEW: i8 = 4;

/// The reason that none of a partition's acknowledgements was applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum AcknowledgeError {
    #[error("the acknowledgement at offset {0} is out of order, or has an invalid range or type")]
    Malformed(i64),
    #[error("offset {0} has not been delivered")]
    NotDelivered(i64),
    #[error(
        "the member does not hold offset {0}; if its lock has expired, acknowledge or renew it sooner, or raise share.record.lock.duration.ms"
    )]
    NotHeld(i64),
    #[error("the group does not allow lock renewal; set share.renew.acknowledge.enable")]
    RenewalDisabled,
}

impl AcknowledgeError {
    pub fn code(self) -> ErrorCode {
        match self {
            Self::Malformed(_) | Self::NotDelivered(_) => ErrorCode::INVALID_REQUEST,
            Self::NotHeld(_) | Self::RenewalDisabled => ErrorCode::INVALID_RECORD_STATE,
        }
    }
}

/// Well-formed acknowledgements for one partition.
#[derive(Debug, Clone, Copy)]
pub struct Acknowledgements<'a>(&'a [AcknowledgementBatch]);

impl<'a> Acknowledgements<'a> {
    /// Checks that the batches ascend, and that each has one valid type, or one per offset.
    ///
    /// # Errors
    /// [`AcknowledgeError::Malformed`].
    pub fn new(
        batches: &'a [AcknowledgementBatch],
        is_renew_ack: bool,
    ) -> Result<Self, AcknowledgeError> {
        let valid_types = GAP..=if is_renew_ack { RENEW } else { REJECT };
        let mut previous = -1;
        for batch in batches {
            let types = &batch.acknowledge_types;
            let count = i128::from(batch.last_offset) - i128::from(batch.first_offset) + 1;
            let is_valid = (previous..=batch.last_offset).contains(&batch.first_offset)
                && batch.last_offset < i64::MAX
                && (types.len() == 1 || types.len() as i128 == count)
                && types.iter().all(|id| valid_types.contains(id));
            if !is_valid {
                return Err(AcknowledgeError::Malformed(batch.first_offset));
            }
            previous = batch.last_offset;
        }
        Ok(Self(batches))
    }

    /// Returns whether all are renewals, which are not stored.
    pub fn only_renew(self) -> bool {
        self.runs().all(|(_, acknowledge_type)| acknowledge_type == RENEW)
    }

    /// Returns the ranges of offsets with the same type.
    fn runs(self) -> impl Iterator<Item = (Range<i64>, i8)> {
        self.0.iter().flat_map(|batch| {
            let mut end = batch.first_offset;
            batch.acknowledge_types.chunk_by(i8::eq).map(move |run| {
                let start = end;
                let is_whole = run.len() == batch.acknowledge_types.len();
                end = if is_whole { batch.last_offset + 1 } else { start + run.len() as i64 };
                (start..end, run[0])
            })
        })
    }
}

impl Window {
    /// Applies all acknowledgements or none. Offsets before the window are ignored.
    ///
    /// # Errors
    /// If the member does not hold a record, or may not renew its lock.
    pub fn acknowledge(
        &mut self,
        member_id: &Str,
        acknowledgements: Acknowledgements<'_>,
        now_ms: u64,
    ) -> Result<(), AcknowledgeError> {
        self.check_held(member_id, acknowledgements)?;
        for (offsets, acknowledge_type) in acknowledgements.runs() {
            for (offsets, entry) in self.select(offsets, |_| true) {
                let count = len(&offsets);
                match acknowledge_type {
                    ACCEPT => {
                        self.events.accepted += count;
                        self.transition(offsets, &entry, State::Acknowledged);
                    }
                    RELEASE => {
                        self.events.released += count;
                        self.release(offsets, &entry, now_ms);
                    }
                    REJECT => {
                        self.events.rejected += count;
                        self.fail(offsets, &entry, Cause::Rejected);
                    }
                    RENEW => {
                        self.events.renewed += count;
                        let until_ms = now_ms + self.settings.lock_duration_ms;
                        let state = State::Acquired { member_id: member_id.clone(), until_ms };
                        self.set(offsets, Entry { state, ..entry });
                    }
                    _ => self.transition(offsets, &entry, State::Archived),
                }
            }
        }
        Ok(())
    }

    fn check_held(
        &self,
        member_id: &str,
        acknowledgements: Acknowledgements<'_>,
    ) -> Result<(), AcknowledgeError> {
        let mut previous_end = i64::MIN;
        for (offsets, acknowledge_type) in acknowledgements.runs() {
            if offsets.end <= self.offsets.start {
                continue;
            }
            if offsets.end > self.offsets.end && !self.offsets.is_empty() {
                return Err(AcknowledgeError::NotDelivered(offsets.end - 1));
            }
            // As in Kafka, a batch that repeats its predecessor's last offset is well-formed.
            if offsets.start < previous_end {
                return Err(AcknowledgeError::NotHeld(offsets.start));
            }
            previous_end = offsets.end;
            let mut entries = self.entries.within(offsets);
            if let Some((other, _)) = entries.find(|(_, entry)| !entry.state.is_held_by(member_id))
            {
                return Err(AcknowledgeError::NotHeld(other.start));
            }
            if acknowledge_type == RENEW && !self.settings.allows_renewal {
                return Err(AcknowledgeError::RenewalDisabled);
            }
        }
        Ok(())
    }
}
