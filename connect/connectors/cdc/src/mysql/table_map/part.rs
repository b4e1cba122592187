//! The optional parts of the event.

use std::collections::HashMap;

use bytes::Bytes;

use super::Dialect;
use crate::cursor::Cursor;
use crate::mysql::charset::Charset;
use crate::mysql::field::Field;

pub(super) const SIGNS: u8 = 1;
/// The common collation and the exceptions, or one for each column.
pub(super) const CHARSETS: [u8; 2] = [2, 3];
pub(super) const NAMES: u8 = 4;
pub(super) const SETS: u8 = 5;
pub(super) const ENUMS: u8 = 6;
pub(super) const KEY: u8 = 8;
pub(super) const KEY_WITH_PREFIXES: u8 = 9;
pub(super) const LABEL_CHARSETS: [u8; 2] = [10, 11];

pub(super) struct Parts(pub(super) HashMap<u8, Bytes>);

impl Parts {
    pub(super) fn get(&self, part: u8) -> Cursor {
        Cursor(self.0.get(&part).cloned().unwrap_or_default())
    }

    pub(super) fn numbers(&self, part: u8) -> Vec<usize> {
        let mut input = self.get(part);
        std::iter::from_fn(|| input.read_length_encoded_int()).collect()
    }

    pub(super) fn set_charsets<'a>(
        &self,
        [default, per_column]: [u8; 2],
        fields: impl Iterator<Item = &'a mut Field>,
        dialect: &Dialect,
    ) {
        let default = self.numbers(default);
        let per_column = self.numbers(per_column);
        for (index, field) in fields.enumerate() {
            let exception = default
                .get(1..)
                .and_then(|pairs| pairs.as_chunks::<2>().0.iter().find(|pair| pair[0] == index));
            let collation =
                exception.map(|pair| &pair[1]).or(default.first()).or(per_column.get(index));
            field.charset = collation
                .and_then(|id| dialect.charsets.get(id))
                .cloned()
                .unwrap_or(Charset::Unknown);
        }
    }
}
