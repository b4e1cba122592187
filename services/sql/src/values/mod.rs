//! The binary format of values, as PostgreSQL's send and receive functions define it.

mod decode;
mod encode;
mod numeric;
#[cfg(test)]
mod tests;

use sql_types::datetime::MICROS_PER_DAY;
use sql_types::{Error, Result, SqlState};

pub(crate) use decode::decode;
pub(crate) use encode::{check_row_size, encode, with_length, with_null};

/// The days from 1970-01-01 to 2000-01-01, from which PostgreSQL counts.
const EPOCH_DAYS: i32 = 10_957;
const EPOCH_MICROS: i64 = EPOCH_DAYS as i64 * MICROS_PER_DAY;
const JSONB_VERSION: u8 = 1;
/// The length of a null.
const NULL: i32 = -1;

/// The encoding of a parameter or a column, with its code in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    Text = 0,
    Binary = 1,
}

/// The formats of a list of values. The default is text for all.
#[derive(Debug, Default)]
pub(crate) struct Formats(Vec<i16>);

impl Formats {
    /// Checks the codes of a Bind message: none, one for all `count` values, or one for each.
    pub(crate) fn new(codes: Vec<i16>, count: usize) -> Result<Self> {
        if codes.len() > 1 && codes.len() != count {
            let message = format!("bind message has {} formats for {count} values", codes.len());
            return Err(Error::new(SqlState::ProtocolViolation, message));
        }
        let known = [Format::Text as i16, Format::Binary as i16];
        if let Some(code) = codes.iter().find(|code| !known.contains(code)) {
            let message = format!("unsupported format code: {code}");
            return Err(Error::new(SqlState::InvalidParameterValue, message));
        }
        Ok(Self(codes))
    }

    pub(crate) fn get(&self, index: usize) -> Format {
        let code = self.0.get(index).or(self.0.first());
        if code == Some(&(Format::Binary as i16)) { Format::Binary } else { Format::Text }
    }
}

fn malformed() -> Error {
    Error::new(SqlState::InvalidBinaryRepresentation, "incorrect binary data format")
}
