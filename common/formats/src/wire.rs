//! The wire format of schema IDs in records.
//!
//! | version | bytes |
//! |---|---|
//! | 0 | `0x00`, the schema's id in 4 bytes, big-endian |
//! | 1 | `0x01`, the schema's GUID in 16 bytes |
//!
//! These bytes come before the payload, or are the value of a header.

use std::fmt;

use bytes::Bytes;
use connect_api::Role;
use connect_api::converter::RawHeader;
use serde::{Deserialize, Serialize};

/// A schema's identifier in a registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SchemaId {
    Id(i32),
    Guid([u8; 16]),
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Id(id) => id.fmt(f),
            SchemaId::Guid(bytes) => bytes.iter().enumerate().try_for_each(|(at, byte)| {
                write!(f, "{}{byte:02x}", if matches!(at, 4 | 6 | 8 | 10) { "-" } else { "" })
            }),
        }
    }
}

/// An error parsing a schema ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    #[error(
        "unknown magic byte {0:#04x}: the record was not written with a schema registry; \
         use the converter that matches its producer"
    )]
    Magic(u8),
    #[error("{0} bytes are too few to hold the id of a schema")]
    Short(usize),
}

/// Returns the version 0 payload prefix.
pub fn prefix(id: i32) -> [u8; 5] {
    let [a, b, c, d] = id.to_be_bytes();
    [0, a, b, c, d]
}

/// Returns a version 1 header. `indexes` are Protobuf's message indexes.
pub(crate) fn header(role: Role, guid: &[u8; 16], indexes: &[u8]) -> RawHeader {
    (header_name(role).into(), Some([&[1], &guid[..], indexes].concat().into()))
}

/// Splits a key or value into schema ID and payload. The last schema header takes precedence over a
/// prefix.
///
/// # Errors
/// If neither a header nor a prefix holds a schema ID.
pub fn split(
    role: Role,
    headers: &[RawHeader],
    bytes: &Bytes,
) -> Result<(SchemaId, Bytes), WireError> {
    match headers.iter().rfind(|(name, _)| *name == header_name(role)) {
        Some((_, Some(header))) => read_id(header).map(|(id, length)| match &header[length..] {
            [] => (id, bytes.clone()),
            // Protobuf's message indexes follow the ID, even in a header.
            indexes => (id, [indexes, bytes].concat().into()),
        }),
        _ => read_id(bytes).map(|(id, length)| (id, bytes.slice(length..))),
    }
}

/// Returns the name of the schema ID header for a key or value.
pub fn header_name(role: Role) -> &'static str {
    match role {
        Role::Key => "__key_schema_id",
        Role::Value => "__value_schema_id",
    }
}

/// Returns the schema ID that `bytes` begin with, and its length.
#[doc(hidden)]
pub fn read_id(bytes: &[u8]) -> Result<(SchemaId, usize), WireError> {
    let read = match bytes {
        [] => None,
        [0, rest @ ..] => rest.first_chunk().map(|id| (SchemaId::Id(i32::from_be_bytes(*id)), 5)),
        [1, rest @ ..] => rest.first_chunk().map(|guid| (SchemaId::Guid(*guid), 17)),
        [magic, ..] => return Err(WireError::Magic(*magic)),
    };
    read.ok_or(WireError::Short(bytes.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(headers: &[RawHeader], bytes: &[u8]) -> Result<(String, Bytes), WireError> {
        let (id, payload) = split(Role::Value, headers, &Bytes::copy_from_slice(bytes))?;
        Ok((id.to_string(), payload))
    }

    #[test]
    fn reads_both_versions() {
        assert_eq!(value(&[], b"\0\0\0\x01\x02ab"), Ok(("258".into(), "ab".into())));
        let guid = "30313233-3435-3637-3839-616263646566";
        assert_eq!(value(&[], b"\x010123456789abcdefxy"), Ok((guid.into(), "xy".into())));
        assert_eq!(value(&[], b"{}"), Err(WireError::Magic(b'{')));
        assert_eq!(value(&[], b"\0\0\0\0"), Err(WireError::Short(4)));
        assert_eq!(value(&[], b""), Err(WireError::Short(0)));
    }

    #[test]
    fn last_header_for_role_wins() {
        let header = |role, id| (header_name(role).into(), Some(prefix(id).to_vec().into()));
        let headers = [header(Role::Value, 1), header(Role::Value, 2), header(Role::Key, 3)];
        assert_eq!(value(&headers, b"ab"), Ok(("2".into(), "ab".into())));
    }
}
