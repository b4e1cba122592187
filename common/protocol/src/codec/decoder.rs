//! [`Decoder`]: reads the protocol's primitive types out of one frame.

use bytes::Bytes;

use crate::{Records, Str, Uuid};

/// Maximum initial array capacity, so that a forged count cannot force a large allocation.
const ARRAY_FIRST_CAPACITY_BYTES: usize = 256 * 1024;

const MAX_STRING_BYTES: usize = i16::MAX as usize;
const STRING_TOO_LONG: DecodeError =
    DecodeError::Malformed { what: "string: longer than 32767 bytes" };

/// Error decoding a value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The bytes end before the value does.
    #[error("{what} needs {needed} bytes but {remaining} remain")]
    NotEnough {
        /// The value being read.
        what: &'static str,
        /// Bytes that are needed for it.
        needed: usize,
        /// Bytes that were left.
        remaining: usize,
    },
    /// The bytes are not a valid value.
    #[error("malformed {what}")]
    Malformed {
        /// Description of the problem.
        what: &'static str,
    },
    /// This message has no such version.
    #[error("{message} has no version {version}")]
    UnsupportedVersion {
        /// Kafka's name of the message.
        message: &'static str,
        /// The version asked for.
        version: i16,
    },
}

type Result<T> = std::result::Result<T, DecodeError>;

/// Reads primitive types from the front of a frame. After an error the position is unspecified.
#[derive(Debug, Clone)]
pub struct Decoder {
    bytes: Bytes,
    position: usize,
}

macro_rules! integers {
    ($($name:ident: $type:ty),*) => {$(
        #[doc = concat!("A big-endian `", stringify!($type), "`.")]
        #[inline]
        pub fn $name(&mut self) -> Result<$type> {
            const WIDTH: usize = size_of::<$type>();
            match self.bytes[self.position..].first_chunk::<WIDTH>() {
                Some(chunk) => {
                    self.position += WIDTH;
                    Ok(<$type>::from_be_bytes(*chunk))
                }
                None => Err(self.not_enough(stringify!($type), WIDTH)),
            }
        }
    )*};
}

impl Decoder {
    /// Creates a decoder at the start of `bytes`.
    pub fn new(bytes: Bytes) -> Self {
        Self { bytes, position: 0 }
    }

    /// Returns the number of unread bytes.
    #[inline]
    pub fn remaining(&self) -> usize {
        self.bytes.len() - self.position
    }

    /// Returns the number of bytes read.
    pub fn position(&self) -> usize {
        self.position
    }

    /// Returns the unread bytes without copying.
    pub fn rest(&self) -> Bytes {
        self.bytes.slice(self.position..)
    }

    #[cold]
    fn not_enough(&self, what: &'static str, needed: usize) -> DecodeError {
        DecodeError::NotEnough { what, needed, remaining: self.remaining() }
    }

    integers!(i8: i8, u8: u8, i16: i16, u16: u16, i32: i32, u32: u32, i64: i64, f64: f64);

    /// Reads a boolean. Any non-zero byte is true, as in Kafka.
    #[inline]
    pub fn bool(&mut self) -> Result<bool> {
        Ok(self.u8()? != 0)
    }

    /// Reads a 16-byte UUID.
    #[inline]
    pub fn uuid(&mut self) -> Result<Uuid> {
        match self.bytes[self.position..].first_chunk::<16>() {
            Some(chunk) => {
                self.position += 16;
                Ok(Uuid(*chunk))
            }
            None => Err(self.not_enough("uuid", 16)),
        }
    }

    /// Reads an unsigned varint of at most 32 bits.
    #[inline]
    pub fn uvarint(&mut self) -> Result<u32> {
        let mut value = 0_u32;
        for shift in [0, 7, 14, 21, 28] {
            let byte = self.u8()?;
            let bits = u32::from(byte & 0x7f);
            if shift == 28 && bits > 0x0f {
                break;
            }
            value |= bits << shift;
            if byte & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(DecodeError::Malformed { what: "varint: more than 32 bits" })
    }

    /// Reads an unsigned varint of at most 64 bits.
    pub fn uvarlong(&mut self) -> Result<u64> {
        let mut value = 0_u64;
        for shift in (0..70).step_by(7) {
            let byte = self.u8()?;
            let bits = u64::from(byte & 0x7f);
            if shift == 63 && bits > 1 {
                break;
            }
            value |= bits << shift;
            if byte & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(DecodeError::Malformed { what: "varlong: more than 64 bits" })
    }

    /// Reads a zigzag varint.
    pub fn varint(&mut self) -> Result<i32> {
        let value = self.uvarint()?;
        Ok((value >> 1) as i32 ^ -((value & 1) as i32))
    }

    /// Reads a zigzag varlong.
    pub fn varlong(&mut self) -> Result<i64> {
        let value = self.uvarlong()?;
        Ok((value >> 1) as i64 ^ -((value & 1) as i64))
    }

    /// Reads `len` bytes without copying.
    #[inline]
    pub fn take(&mut self, what: &'static str, len: usize) -> Result<Bytes> {
        if len > self.remaining() {
            return Err(self.not_enough(what, len));
        }
        let start = self.position;
        self.position += len;
        Ok(self.bytes.slice(start..self.position))
    }

    /// Reads a length or count, or `None` for null. Flexible versions use the `compact` form.
    #[inline]
    fn len_i32(&mut self, compact: bool) -> Result<Option<usize>> {
        if compact {
            return Ok((self.uvarint()? as usize).checked_sub(1));
        }
        Ok(usize::try_from(self.i32()?).ok())
    }

    /// Reads a nullable string. As in Kafka, any negative length means null, and invalid UTF-8
    /// becomes U+FFFD.
    #[inline]
    pub fn nullable_str(&mut self, compact: bool) -> Result<Option<Str>> {
        let len = if compact {
            (self.uvarint()? as usize).checked_sub(1)
        } else {
            usize::try_from(self.i16()?).ok()
        };
        let Some(len) = len else { return Ok(None) };
        if len > MAX_STRING_BYTES {
            return Err(STRING_TOO_LONG);
        }
        Str::from_utf8(self.take("string", len)?).or_else(|_| self.lossy_str(len)).map(Some)
    }

    /// Decodes the last `len` bytes. The result can be longer, and must still be encodable.
    #[cold]
    fn lossy_str(&self, len: usize) -> Result<Str> {
        let text = String::from_utf8_lossy(&self.bytes[self.position - len..self.position]);
        if text.len() > MAX_STRING_BYTES { Err(STRING_TOO_LONG) } else { Ok(Str::copy(&text)) }
    }

    /// Reads a string.
    #[inline]
    pub fn str(&mut self, compact: bool) -> Result<Str> {
        self.nullable_str(compact)?
            .ok_or(DecodeError::Malformed { what: "string: null is not allowed" })
    }

    /// Reads nullable bytes.
    #[inline]
    pub fn nullable_bytes(&mut self, compact: bool) -> Result<Option<Bytes>> {
        match self.len_i32(compact)? {
            Some(len) => self.take("bytes", len).map(Some),
            None => Ok(None),
        }
    }

    /// Reads length-prefixed bytes.
    #[inline]
    pub fn bytes(&mut self, compact: bool) -> Result<Bytes> {
        self.nullable_bytes(compact)?
            .ok_or(DecodeError::Malformed { what: "bytes: null is not allowed" })
    }

    /// Reads a nullable records field.
    pub fn nullable_records(&mut self, compact: bool) -> Result<Records> {
        Ok(self.nullable_bytes(compact)?.into())
    }

    /// Reads a records field.
    pub fn records(&mut self, compact: bool) -> Result<Records> {
        Ok(Records::Bytes(self.bytes(compact)?))
    }

    /// Reads a nullable array whose elements each occupy at least `element_min_bytes`.
    #[inline]
    pub fn nullable_array<T>(
        &mut self,
        compact: bool,
        element_min_bytes: usize,
        mut element: impl FnMut(&mut Self) -> Result<T>,
    ) -> Result<Option<Vec<T>>> {
        let Some(count) = self.len_i32(compact)? else { return Ok(None) };
        let needed = count.saturating_mul(element_min_bytes.max(1));
        if needed > self.remaining() {
            return Err(self.not_enough("array", needed));
        }
        let max_capacity = ARRAY_FIRST_CAPACITY_BYTES / size_of::<T>().max(1);
        let mut array = Vec::with_capacity(count.min(max_capacity));
        for _ in 0..count {
            array.push(element(self)?);
        }
        Ok(Some(array))
    }

    /// Reads an array. See [`Decoder::nullable_array`].
    #[inline]
    pub fn array<T>(
        &mut self,
        compact: bool,
        element_min_bytes: usize,
        element: impl FnMut(&mut Self) -> Result<T>,
    ) -> Result<Vec<T>> {
        self.nullable_array(compact, element_min_bytes, element)?
            .ok_or(DecodeError::Malformed { what: "array: null is not allowed" })
    }

    /// Reads the tagged fields of a flexible struct (KIP-482). `decode_field` receives each tag and
    /// a decoder over its bytes. Unknown fields are skipped.
    #[inline]
    pub fn tagged_fields(
        &mut self,
        mut decode_field: impl FnMut(u32, &mut Self) -> Result<()>,
    ) -> Result<()> {
        for _ in 0..self.uvarint()? {
            let tag = self.uvarint()?;
            let size = self.uvarint()? as usize;
            let field = self.take("tagged field", size)?;
            decode_field(tag, &mut Self::new(field))?;
        }
        Ok(())
    }

    /// Skips all tagged fields.
    #[inline]
    pub fn skip_tagged_fields(&mut self) -> Result<()> {
        for _ in 0..self.uvarint()? {
            self.uvarint()?;
            let size = self.uvarint()? as usize;
            if size > self.remaining() {
                return Err(self.not_enough("tagged field", size));
            }
            self.position += size;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Encoder;

    #[test]
    fn varints_round_trip_at_boundaries() {
        let mut e = Encoder::new();
        let longs = [0, -1, 1, 63, -64, 64, i64::from(i32::MAX), i64::MAX, i64::MIN];
        let ints = [0, -1, 1, 63, -64, 64, i32::MAX, i32::MIN];
        for value in longs {
            e.varlong(value);
        }
        for value in ints {
            e.varint(value);
        }
        e.uvarint(u32::MAX);
        let mut d = Decoder::new(e.finish_bytes().unwrap());
        for value in longs {
            assert_eq!(d.varlong(), Ok(value));
        }
        for value in ints {
            assert_eq!(d.varint(), Ok(value));
        }
        assert_eq!(d.uvarint(), Ok(u32::MAX));
        assert_eq!(d.remaining(), 0);
    }

    #[test]
    fn overlong_varints_are_malformed() {
        let mut d = Decoder::new(Bytes::from_static(&[0xff, 0xff, 0xff, 0xff, 0x1f]));
        assert!(matches!(d.uvarint(), Err(DecodeError::Malformed { .. })));
        let mut d = Decoder::new(Bytes::from_static(&[0xff; 11]));
        assert!(matches!(d.uvarlong(), Err(DecodeError::Malformed { .. })));
    }

    #[test]
    fn rejects_oversized_count_before_allocating() {
        let mut d = Decoder::new(Bytes::from_static(b"\x7f\xff\xff\xff\x00\x00"));
        let array = d.array(false, 1, Decoder::i8);
        assert_eq!(
            array,
            Err(DecodeError::NotEnough { what: "array", needed: 0x7fff_ffff, remaining: 2 })
        );
    }

    #[test]
    fn negative_lengths_mean_null() {
        let mut d = Decoder::new(Bytes::from_static(b"\xff\xfe\xff\xff\xff\xfe"));
        assert_eq!((d.nullable_str(false), d.nullable_bytes(false)), (Ok(None), Ok(None)));
    }

    #[test]
    fn replaces_invalid_utf8_and_rejects_strings_that_cannot_be_encoded() {
        let decode = |bytes: Vec<u8>| {
            let mut e = Encoder::new();
            e.bytes(&bytes.into(), true).unwrap();
            Decoder::new(e.finish_bytes().unwrap()).str(true)
        };
        assert_eq!(decode(b"na\xefve".into()).unwrap(), "na\u{fffd}ve");
        assert!(decode(vec![b'a'; MAX_STRING_BYTES]).is_ok());
        assert_eq!(decode(vec![b'a'; MAX_STRING_BYTES + 1]), Err(STRING_TOO_LONG));
        assert_eq!(decode(vec![0xff; MAX_STRING_BYTES / 2]), Err(STRING_TOO_LONG));
    }
}
