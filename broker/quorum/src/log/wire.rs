//! The wire format of frames, which is the on-disk format including checksums.

use bytes::Bytes;
use thiserror::Error;

use super::{Frame, MAX_FRAME_BYTES, frame};

/// Maximum frames per message.
const MAX_FRAMES: usize = 100_000;

/// An error decoding the frames of a message.
#[derive(Debug, Error)]
pub(crate) enum WireError {
    #[error("{0}")]
    Corrupt(&'static str),
    #[error("a frame is too long, or there are too many")]
    TooLarge,
    #[error("{0}")]
    Records(String),
}

pub(crate) fn put(out: &mut Vec<u8>, frame: &Frame) {
    // A frame's payload is bounded when it is made, so this cannot fail.
    let put = frame::encode(out, frame.first_offset(), frame.epoch(), frame.payload());
    debug_assert!(put.is_ok());
}

/// Reads frames up to the end of the message.
///
/// # Errors
/// If a frame is corrupt or from a newer version.
pub(crate) fn get_all(mut bytes: &[u8]) -> Result<Vec<Frame>, WireError> {
    let mut frames = Vec::new();
    loop {
        match frame::decode(bytes) {
            frame::Decoded::End => return Ok(frames),
            frame::Decoded::Invalid(reason) => return Err(WireError::Corrupt(reason)),
            frame::Decoded::Frame { first_offset, epoch, payload, len } => {
                if payload.len() > MAX_FRAME_BYTES || frames.len() >= MAX_FRAMES {
                    return Err(WireError::TooLarge);
                }
                let frame = Frame::parse(first_offset, epoch, Bytes::copy_from_slice(payload));
                frames.push(frame.map_err(WireError::Records)?);
                bytes = bytes.get(len..).unwrap_or_default();
            }
        }
    }
}
