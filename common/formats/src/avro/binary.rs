//! The primitives of Avro's binary encoding.

use bytes::Bytes;
use connect_api::Value;
use protocol::Str;

use crate::format::FormatError;
use crate::limits::ValueBudget;
use crate::varint;

const MAX_RESERVED_ITEMS: usize = 1024;

/// Appends a `long`.
pub fn put_long(out: &mut Vec<u8>, number: i64) {
    varint::put(out, varint::zigzag(number));
}

/// Takes a `long` from the front of `input`.
///
/// # Errors
/// If the input is truncated or the number exceeds 64 bits.
pub fn take_long(input: &mut &[u8]) -> Result<i64, FormatError> {
    varint::take(input).map(varint::unzigzag)
}

/// A length, a count or an index.
pub(super) fn put_size(out: &mut Vec<u8>, size: usize) {
    put_long(out, size as i64);
}

/// Appends length-prefixed bytes.
pub fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_size(out, bytes.len());
    out.extend_from_slice(bytes);
}

/// The items of an array or a map, in one block.
pub(super) fn put_items<T>(
    out: &mut Vec<u8>,
    items: impl IntoIterator<Item = T, IntoIter: ExactSizeIterator>,
    mut put: impl FnMut(T, &mut Vec<u8>) -> Result<(), FormatError>,
) -> Result<(), FormatError> {
    let mut items = items.into_iter();
    if items.len() > 0 {
        put_size(out, items.len());
    }
    items.try_for_each(|item| put(item, out))?;
    out.push(0);
    Ok(())
}

pub(super) struct Input<'a> {
    whole: &'a Bytes,
    rest: &'a [u8],
    pub(super) budget: ValueBudget,
}

impl<'a> Input<'a> {
    pub(super) fn new(whole: &'a Bytes) -> Input<'a> {
        Input { whole, rest: whole, budget: ValueBudget::for_bytes(whole.len()) }
    }

    pub(super) fn long(&mut self) -> Result<i64, FormatError> {
        take_long(&mut self.rest)
    }

    pub(super) fn position(&self) -> usize {
        self.whole.len() - self.rest.len()
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], FormatError> {
        let (taken, rest) = self.rest.split_first_chunk().ok_or_else(FormatError::ended)?;
        self.rest = rest;
        Ok(*taken)
    }

    pub(super) fn boolean(&mut self) -> Result<Value, FormatError> {
        self.choose(&[false, true], |input| Ok(input.array::<1>()?[0].into()))
            .map(|flag| Value::Boolean(*flag))
    }

    pub(super) fn fixed(&mut self, length: usize) -> Result<Bytes, FormatError> {
        let (taken, rest) = self.rest.split_at_checked(length).ok_or_else(FormatError::ended)?;
        self.rest = rest;
        Ok(self.whole.slice_ref(taken))
    }

    pub(super) fn bytes(&mut self) -> Result<Bytes, FormatError> {
        let length = self.long()?.try_into();
        self.fixed(length.map_err(|_| FormatError::data("a length is negative"))?)
    }

    pub(super) fn rest(&mut self) -> Bytes {
        self.whole.slice_ref(std::mem::take(&mut self.rest))
    }

    pub(super) fn string(&mut self) -> Result<Value, FormatError> {
        let text = Str::from_utf8(self.bytes()?);
        text.map(Value::String).map_err(|_| FormatError::data("a string is not UTF-8"))
    }

    /// Reads a union branch or an enum symbol.
    pub(super) fn one_of<'b, T>(&mut self, choices: &'b [T]) -> Result<&'b T, FormatError> {
        self.choose(choices, Input::long)
    }

    fn choose<'b, T>(
        &mut self,
        choices: &'b [T],
        index: impl FnOnce(&mut Self) -> Result<i64, FormatError>,
    ) -> Result<&'b T, FormatError> {
        let chosen = usize::try_from(index(self)?).ok().and_then(|index| choices.get(index));
        chosen.ok_or_else(|| {
            FormatError::data(format!("the value is none of the {} possible", choices.len()))
        })
    }

    pub(super) fn items<T>(
        &mut self,
        mut item: impl FnMut(&mut Self) -> Result<T, FormatError>,
    ) -> Result<Vec<T>, FormatError> {
        let mut items = Vec::new();
        loop {
            let count = self.long()?;
            if count == 0 {
                return Ok(items);
            }
            if count < 0 {
                // The block's length in bytes, for readers that skip it.
                self.long()?;
            }
            let count = count.unsigned_abs().try_into().unwrap_or(usize::MAX);
            self.budget.take(count)?;
            items.reserve(count.min(MAX_RESERVED_ITEMS));
            for _ in 0..count {
                items.push(item(self)?);
            }
        }
    }
}
