//! [`Encoder`]: writes the protocol's primitive types into a list of segments.

use bytes::{BufMut, Bytes, BytesMut};

use crate::{Records, Segment, Str, Uuid};

/// Minimum size at which bytes and records become a separate segment instead of being copied.
pub const ZERO_COPY_FROM_BYTES: usize = 4096;

/// Initial buffer capacity, enough for most messages.
const FIRST_CAPACITY_BYTES: usize = 512;

/// Error encoding a value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EncodeError {
    /// This message has no such version.
    #[error("{message} has no version {version}")]
    UnsupportedVersion {
        /// Kafka's name of the message.
        message: &'static str,
        /// The version asked for.
        version: i16,
    },
    /// The field is set but not supported in this version.
    #[error("version {version} of {message} cannot carry {field}")]
    UnsupportedField {
        /// Kafka's name of the struct.
        message: &'static str,
        /// Kafka's name of the field.
        field: &'static str,
        /// The version asked for.
        version: i16,
    },
    /// The field is null, which this version of the message does not allow.
    #[error("version {version} of {message} cannot carry null as {field}")]
    Null {
        /// Kafka's name of the struct.
        message: &'static str,
        /// Kafka's name of the field.
        field: &'static str,
        /// The version asked for.
        version: i16,
    },
    /// A contiguous buffer was requested, but a segment is in a file.
    #[error("a message with a part in a file cannot be made one piece of memory")]
    File,
    /// A value exceeds the range of its length field.
    #[error("{what} of {len} bytes or elements is too long for the protocol")]
    TooLong {
        /// The oversized value.
        what: &'static str,
        /// Its length.
        len: usize,
    },
}

type Result<T> = std::result::Result<T, EncodeError>;

/// Collects an encoded message. Large bytes fields and records are shared, not copied.
#[derive(Debug, Default)]
pub struct Encoder {
    /// The first buffer stays open, so that a frame's length can be written into it at the end.
    head: Option<BytesMut>,
    done: Vec<Segment>,
    buffer: BytesMut,
    /// Nesting depth of tagged fields, which must stay in one buffer for their size prefix.
    tagged_depth: u32,
}

macro_rules! integers {
    ($($name:ident: $type:ty),*) => {$(
        #[doc = concat!("A big-endian `", stringify!($type), "`.")]
        #[inline]
        pub fn $name(&mut self, value: $type) {
            self.buffer.extend_from_slice(&value.to_be_bytes());
        }
    )*};
}

impl Encoder {
    /// Creates an empty encoder.
    pub fn new() -> Self {
        Self::with_capacity(FIRST_CAPACITY_BYTES)
    }

    /// Creates an empty encoder with a capacity of `bytes`.
    pub fn with_capacity(bytes: usize) -> Self {
        Self { buffer: BytesMut::with_capacity(bytes), ..Self::default() }
    }

    integers!(i8: i8, i16: i16, u16: u16, i32: i32, u32: u32, i64: i64, f64: f64);

    /// Writes a boolean as one byte.
    #[inline]
    pub fn bool(&mut self, value: bool) {
        self.i8(i8::from(value));
    }

    /// Writes a 16-byte UUID.
    #[inline]
    pub fn uuid(&mut self, value: Uuid) {
        self.buffer.extend_from_slice(&value.0);
    }

    /// Writes an unsigned varint.
    #[inline]
    pub fn uvarint(&mut self, value: u32) {
        self.uvarlong(u64::from(value));
    }

    /// Writes an unsigned varlong.
    #[inline]
    pub fn uvarlong(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.buffer.put_u8(value as u8 | 0x80);
            value >>= 7;
        }
        self.buffer.put_u8(value as u8);
    }

    /// Writes a zigzag varint.
    pub fn varint(&mut self, value: i32) {
        self.uvarint((value << 1) as u32 ^ (value >> 31) as u32);
    }

    /// Writes a zigzag varlong.
    pub fn varlong(&mut self, value: i64) {
        self.uvarlong((value << 1) as u64 ^ (value >> 63) as u64);
    }

    /// Writes bytes without a length prefix.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Writes a 32-bit length or count. The compact form is a varint of the value plus one.
    #[inline]
    fn len_i32(&mut self, what: &'static str, len: usize, compact: bool) -> Result<()> {
        let Ok(length) = i32::try_from(len) else { return Err(EncodeError::TooLong { what, len }) };
        if compact {
            self.uvarint(length as u32 + 1);
        } else {
            self.i32(length);
        }
        Ok(())
    }

    /// Writes a null array or null bytes.
    #[inline]
    pub fn null_array(&mut self, compact: bool) {
        if compact { self.uvarint(0) } else { self.i32(-1) }
    }

    /// Writes an array's element count.
    #[inline]
    pub fn array_len(&mut self, len: usize, compact: bool) -> Result<()> {
        self.len_i32("array", len, compact)
    }

    /// Writes a string.
    #[inline]
    pub fn str(&mut self, text: &str, compact: bool) -> Result<()> {
        let Ok(len) = i16::try_from(text.len()) else {
            return Err(EncodeError::TooLong { what: "string", len: text.len() });
        };
        if compact {
            self.uvarint(len as u32 + 1);
        } else {
            self.i16(len);
        }
        self.buffer.extend_from_slice(text.as_bytes());
        Ok(())
    }

    /// Writes a nullable string.
    #[inline]
    pub fn nullable_str(&mut self, text: Option<&Str>, compact: bool) -> Result<()> {
        match text {
            Some(text) => self.str(text, compact)?,
            None if compact => self.uvarint(0),
            None => self.i16(-1),
        }
        Ok(())
    }

    /// Writes length-prefixed bytes.
    pub fn bytes(&mut self, bytes: &Bytes, compact: bool) -> Result<()> {
        self.len_i32("bytes", bytes.len(), compact)?;
        self.put_shared(bytes);
        Ok(())
    }

    /// Writes nullable bytes.
    pub fn nullable_bytes(&mut self, bytes: Option<&Bytes>, compact: bool) -> Result<()> {
        match bytes {
            Some(bytes) => self.bytes(bytes, compact)?,
            None => self.null_array(compact),
        }
        Ok(())
    }

    /// Writes a nullable records field.
    pub fn nullable_records(&mut self, records: &Records, compact: bool) -> Result<()> {
        match records {
            Records::Null => self.null_array(compact),
            Records::Bytes(bytes) => self.bytes(bytes, compact)?,
            Records::Segments(segments) => {
                self.len_i32("records", records.len(), compact)?;
                for segment in segments {
                    match segment {
                        Segment::Bytes(bytes) => self.put_shared(bytes),
                        Segment::File(_) => {
                            self.close_buffer();
                            self.done.push(segment.clone());
                        }
                    }
                }
            }
        }
        Ok(())
    }

    /// Copies small content and shares large content.
    fn put_shared(&mut self, bytes: &Bytes) {
        if bytes.len() < ZERO_COPY_FROM_BYTES || self.tagged_depth > 0 {
            self.buffer.extend_from_slice(bytes);
        } else {
            self.close_buffer();
            self.done.push(Segment::Bytes(bytes.clone()));
        }
    }

    fn close_buffer(&mut self) {
        if self.head.is_none() {
            self.head = Some(self.buffer.split());
        } else if !self.buffer.is_empty() {
            self.done.push(Segment::Bytes(self.buffer.split().freeze()));
        }
    }

    /// Writes a tag, a size and the output of `value`, which must have no file segments.
    pub fn tagged_field(
        &mut self,
        tag: u32,
        value: impl FnOnce(&mut Self) -> Result<()>,
    ) -> Result<()> {
        self.uvarint(tag);
        let start = self.buffer.len();
        self.tagged_depth += 1;
        let result = value(self);
        self.tagged_depth -= 1;
        result?;
        // The size prefix has variable width, so append it and rotate it to the front.
        let end = self.buffer.len();
        let size = end - start;
        let Ok(size) = u32::try_from(size) else {
            return Err(EncodeError::TooLong { what: "tagged field", len: size });
        };
        self.uvarint(size);
        let width = self.buffer.len() - end;
        self.buffer[start..].rotate_right(width);
        Ok(())
    }

    /// Returns the number of bytes written.
    pub fn len(&self) -> usize {
        self.head.as_ref().map_or(0, BytesMut::len)
            + self.done.iter().map(Segment::len).sum::<usize>()
            + self.buffer.len()
    }

    /// Returns whether nothing was written.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the encoded segments.
    pub fn finish(mut self) -> Vec<Segment> {
        self.close_buffer();
        let mut segments = Vec::with_capacity(1 + self.done.len());
        segments.extend(self.head.map(|head| Segment::Bytes(head.freeze())));
        segments.append(&mut self.done);
        segments
    }

    /// Fills in the frame length, reserved by an initial `i32`, and returns the segments.
    pub(crate) fn finish_frame(mut self) -> Result<Vec<Segment>> {
        let len = self.len() - size_of::<i32>();
        let Ok(length) = i32::try_from(len) else {
            return Err(EncodeError::TooLong { what: "frame", len });
        };
        let first = self.head.as_mut().unwrap_or(&mut self.buffer);
        first[..size_of::<i32>()].copy_from_slice(&length.to_be_bytes());
        Ok(self.finish())
    }

    /// Returns the encoded message as one buffer.
    ///
    /// # Errors
    /// When a file segment was written: only responses that carry [`Records::Segments`] have one.
    pub fn finish_bytes(self) -> Result<Bytes> {
        join(self.finish())
    }
}

/// Concatenates in-memory segments.
pub(crate) fn join(mut segments: Vec<Segment>) -> Result<Bytes> {
    if segments.len() == 1
        && let Some(Segment::Bytes(bytes)) = segments.pop_if(|s| matches!(s, Segment::Bytes(_)))
    {
        return Ok(bytes);
    }
    let mut joined = BytesMut::with_capacity(segments.iter().map(Segment::len).sum());
    for segment in segments {
        match segment {
            Segment::Bytes(bytes) => joined.extend_from_slice(&bytes),
            Segment::File(_) => return Err(EncodeError::File),
        }
    }
    Ok(joined.freeze())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_large_bytes_and_counts_their_length() {
        let large = Bytes::from(vec![7; ZERO_COPY_FROM_BYTES]);
        let mut e = Encoder::new();
        e.i32(0);
        e.i16(3);
        e.bytes(&large, false).unwrap();
        e.i8(1);
        let segments = e.finish_frame().unwrap();
        assert_eq!(segments.len(), 3);
        let Segment::Bytes(shared) = &segments[1] else { panic!("bytes are expected") };
        assert_eq!(shared.as_ptr(), large.as_ptr());
        let Segment::Bytes(head) = &segments[0] else { panic!("bytes are expected") };
        let len = i32::from_be_bytes(head[..4].try_into().unwrap());
        assert_eq!(len as usize, 2 + 4 + large.len() + 1);
    }

    #[test]
    fn prefixes_tagged_field_with_size() {
        let mut e = Encoder::new();
        e.tagged_field(5, |e| {
            e.raw(&[9; 200]);
            Ok(())
        })
        .unwrap();
        let bytes = e.finish_bytes().unwrap();
        assert_eq!(bytes[..3], [5, 0xc8, 0x01]);
        assert!(bytes[3..].iter().all(|b| *b == 9) && bytes.len() == 203);
    }

    #[test]
    fn rejects_oversized_string() {
        let text = "x".repeat(40_000);
        assert_eq!(
            Encoder::new().str(&text, true),
            Err(EncodeError::TooLong { what: "string", len: 40_000 })
        );
    }
}
