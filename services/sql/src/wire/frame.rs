//! Splits a client's bytes into messages, and decodes them.

use bytes::{Buf as _, BytesMut};
use pgwire::messages::extendedquery::{Bind, Close, Describe, Execute, Parse};
use pgwire::messages::simplequery::Query;
use pgwire::messages::{DecodeContext, Message};
use sql_types::{Error, Result, SqlState};

use super::violation;

/// PostgreSQL's limit.
const MAX_STARTUP_BYTES: usize = 10_000;
const LENGTH_BYTES: usize = 4;

/// A complete message whose body has not been checked.
#[derive(Debug)]
pub(crate) struct Frame {
    pub(crate) tag: u8,
    pub(crate) body: BytesMut,
}

/// A message that starts with strings.
pub(crate) trait Request: Message {
    /// The number of bytes before the strings.
    const PREFIX_BYTES: usize;
    const STRINGS: usize;
}

macro_rules! requests {
    ($($message:ty: $prefix_bytes:literal, $strings:literal;)*) => {
        $(
            impl Request for $message {
                const PREFIX_BYTES: usize = $prefix_bytes;
                const STRINGS: usize = $strings;
            }
        )*
    };
}

requests! {
    Query: 0, 1;
    Parse: 0, 2;
    Bind: 0, 2;
    Execute: 0, 1;
    Describe: 1, 1;
    Close: 1, 1;
}

impl Frame {
    /// Removes the first message from `input`, if it is complete.
    ///
    /// # Errors
    /// If the length is invalid or above `max_bytes`. The connection is then unusable.
    pub(crate) fn next(input: &mut BytesMut, max_bytes: usize) -> Result<Option<Self>> {
        let Some(&tag) = input.first() else { return Ok(None) };
        Ok(next_body(input, 1, max_bytes)?.map(|body| Self { tag, body }))
    }

    /// Decodes the body. `pgwire` alone would replace invalid UTF-8, and ignore surplus bytes.
    pub(crate) fn decode<M: Request>(mut self) -> Result<M> {
        let malformed = || violation("invalid message format");
        let mut rest = self.body.get(M::PREFIX_BYTES..).ok_or_else(malformed)?;
        for _ in 0..M::STRINGS {
            let end = rest.iter().position(|byte| *byte == 0).ok_or_else(malformed)?;
            utf8(&rest[..end])?;
            rest = &rest[end + 1..];
        }
        let length = LENGTH_BYTES + self.body.len();
        let message = M::decode_body(&mut self.body, length, &DecodeContext::default());
        match message {
            Ok(message) if self.body.is_empty() => Ok(message),
            _ => Err(malformed()),
        }
    }
}

/// Like [`Frame::next`], for the first messages of a connection, which have no tag.
pub(crate) fn next_startup_packet(input: &mut BytesMut) -> Result<Option<BytesMut>> {
    next_body(input, 0, MAX_STARTUP_BYTES)
}

fn next_body(input: &mut BytesMut, offset: usize, max_bytes: usize) -> Result<Option<BytesMut>> {
    let Some(mut field) = input.get(offset..offset + LENGTH_BYTES) else { return Ok(None) };
    let length = (field.get_u32() as usize).checked_sub(LENGTH_BYTES);
    let length = length.ok_or_else(|| violation("invalid message length"))?;
    if length > max_bytes {
        let message = format!("a message of {length} bytes exceeds the limit of {max_bytes} bytes");
        return Err(Error::new(SqlState::ProgramLimitExceeded, message));
    }
    if input.len() < offset + LENGTH_BYTES + length {
        return Ok(None);
    }
    input.advance(offset + LENGTH_BYTES);
    Ok(Some(input.split_to(length)))
}

pub(crate) fn utf8(bytes: &[u8]) -> Result<&str> {
    str::from_utf8(bytes).map_err(|_| {
        let message = "invalid byte sequence for encoding \"UTF8\"";
        Error::new(SqlState::CharacterNotInRepertoire, message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(body: &[u8]) -> Frame {
        Frame { tag: 0, body: body.into() }
    }

    #[test]
    fn waits_for_the_whole_message_and_leaves_the_next_one() {
        let bytes = b"Q\0\0\0\x06a\0S";
        for end in 0..7 {
            assert!(Frame::next(&mut bytes[..end].into(), 2).unwrap().is_none());
        }
        let mut input = bytes[..].into();
        let query = Frame::next(&mut input, 2).unwrap().unwrap();
        assert_eq!(query.decode::<Query>().unwrap().query, "a");
        assert_eq!(input, &b"S"[..]);
    }

    #[test]
    fn rejects_a_length_before_the_body_arrives() {
        let state = |header: &[u8]| Frame::next(&mut header.into(), 2).unwrap_err().state();
        assert_eq!(state(b"Q\0\0\0\x07"), SqlState::ProgramLimitExceeded);
        assert_eq!(state(b"Q\xff\xff\xff\xff"), SqlState::ProgramLimitExceeded);
        assert_eq!(state(b"Q\0\0\0\x03"), SqlState::ProtocolViolation);
    }

    #[test]
    fn rejects_invalid_text_and_surplus_bytes() {
        let state = |body: &[u8]| frame(body).decode::<Query>().unwrap_err().state();
        assert_eq!(state(b"\xff\0"), SqlState::CharacterNotInRepertoire);
        assert_eq!(state(b"a"), SqlState::ProtocolViolation);
        assert_eq!(state(b"a\0b\0"), SqlState::ProtocolViolation);
    }

    #[test]
    fn accepts_only_bodies_that_have_the_length_of_their_encoding() {
        fn check<M: Request>(body: &[u8]) {
            if let Ok(message) = frame(body).decode::<M>() {
                assert_eq!(message.message_length(), LENGTH_BYTES + body.len(), "{body:?}");
            }
        }
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..20_000 {
            let bytes = (0..rng.usize(..16)).map(|_| rng.choice([0, 0, 0, 0, 1, 2, b'S', 0xff]));
            let body: Vec<u8> = bytes.flatten().collect();
            check::<Query>(&body);
            check::<Parse>(&body);
            check::<Bind>(&body);
            check::<Execute>(&body);
            check::<Describe>(&body);
            check::<Close>(&body);
        }
    }
}
