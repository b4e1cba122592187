//! Java serialization of `HashMap<byte[], byte[]>`, the format of Kafka's offset file.
//!
//! The reader accepts only this exact layout and rejects all other classes.

use std::collections::BTreeMap;

use bytes::{BufMut, Bytes};

/// The stream's magic and version, then an object of the class `HashMap`: its serial version, its
/// two fields, no superclass.
const MAP_CLASS: &[u8] = b"\xac\xed\x00\x05\x73\x72\x00\x11java.util.HashMap\
    \x05\x07\xda\xc1\xc3\x16\x60\xd1\x03\x00\x02F\x00\x0aloadFactorI\x00\x09threshold\x78\x70";
/// A block of eight bytes: the number of buckets, and that of entries.
const SIZES: &[u8] = b"\x77\x08";
/// The class `byte[]`, which the first array describes.
const ARRAY_CLASS: &[u8] = b"\x72\x00\x02[B\xac\xf3\x17\xf8\x06\x08\x54\xe0\x02\x00\x00\x78\x70";
/// Back-reference to that class: the third handle, after the map's class and the map.
const KNOWN_ARRAY_CLASS: &[u8] = b"\x71\x00\x7e\x00\x02";
const NULL: u8 = 0x70;
const ARRAY: u8 = 0x75;
const END: u8 = 0x78;

const LOAD_FACTOR: f32 = 0.75;
/// Java recomputes the bucket count when reading.
const BUCKETS: u32 = 16;
const THRESHOLD: u32 = 12;

pub(super) type Entries = BTreeMap<Bytes, Bytes>;

/// An error locating where a stream deviates from the format.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected {expected} at byte {position}")]
pub struct FormatError {
    expected: &'static str,
    position: usize,
}

/// Decodes a map. Skips null values, which Kafka uses for deleted offsets.
pub(super) fn decode(stream: &[u8]) -> Result<Entries, FormatError> {
    let mut input = Input { rest: stream, length: stream.len(), array_class: ARRAY_CLASS };
    input.literal(MAP_CLASS, "a java.util.HashMap in Java's serialization")?;
    input.take(8, "the map's load factor and threshold")?;
    input.literal(SIZES, "the map's sizes")?;
    input.length()?;
    let mut entries = Entries::new();
    // Every entry consumes input, so an inflated count fails at the end of the stream.
    for _ in 0..input.length()? {
        let key = input.array()?;
        match input.rest.strip_prefix(&[NULL]) {
            Some(rest) => input.rest = rest,
            None => drop(entries.insert(key, input.array()?)),
        }
    }
    input.literal(&[END], "the end of the map")?;
    if input.rest.is_empty() { Ok(entries) } else { Err(input.error("the end of the file")) }
}

/// Encodes a map. Returns `None` if a length overflows Java's `int`.
pub(super) fn encode(entries: &Entries) -> Option<Vec<u8>> {
    let mut stream = MAP_CLASS.to_vec();
    stream.put_f32(LOAD_FACTOR);
    stream.put_u32(THRESHOLD);
    stream.put_slice(SIZES);
    stream.put_u32(BUCKETS);
    stream.put_i32(entries.len().try_into().ok()?);
    let mut class = ARRAY_CLASS;
    for array in entries.iter().flat_map(|(key, value)| [key, value]) {
        stream.put_u8(ARRAY);
        stream.put_slice(std::mem::replace(&mut class, KNOWN_ARRAY_CLASS));
        stream.put_i32(array.len().try_into().ok()?);
        stream.put_slice(array);
    }
    stream.put_u8(END);
    Some(stream)
}

struct Input<'a> {
    rest: &'a [u8],
    length: usize,
    /// The expected class descriptor of the next array.
    array_class: &'static [u8],
}

impl<'a> Input<'a> {
    fn error(&self, expected: &'static str) -> FormatError {
        FormatError { expected, position: self.length - self.rest.len() }
    }

    fn literal(&mut self, bytes: &[u8], what: &'static str) -> Result<(), FormatError> {
        self.rest = self.rest.strip_prefix(bytes).ok_or_else(|| self.error(what))?;
        Ok(())
    }

    fn take(&mut self, count: usize, what: &'static str) -> Result<&'a [u8], FormatError> {
        let (taken, rest) = self.rest.split_at_checked(count).ok_or_else(|| self.error(what))?;
        self.rest = rest;
        Ok(taken)
    }

    fn length(&mut self) -> Result<usize, FormatError> {
        let (bytes, rest) = self.rest.split_first_chunk().ok_or_else(|| self.error("a length"))?;
        let length = i32::from_be_bytes(*bytes).try_into().map_err(|_| self.error("a length"))?;
        self.rest = rest;
        Ok(length)
    }

    fn array(&mut self) -> Result<Bytes, FormatError> {
        let class = std::mem::replace(&mut self.array_class, KNOWN_ARRAY_CLASS);
        self.literal(&[ARRAY], "an array")?;
        self.literal(class, "the class byte[]")?;
        let length = self.length()?;
        self.take(length, "as many bytes as the array's length says").map(Bytes::copy_from_slice)
    }
}

#[cfg(test)]
mod tests;
