//! Windowed keys in topics, as Kafka's `TimeWindowedSerializer` and `SessionWindowedSerializer`
//! write them.

use super::{Codec, Fetch, Format, FormatError, Purpose};
use crate::{Type, Value, Window};
use bytes::{Buf, BufMut, Bytes, BytesMut};

impl Format {
    /// The key, then the window's start. The end is not written: it is `size_ms` later.
    pub fn time_windowed(key: Format, size_ms: i64) -> Format {
        Format::new(Windowed { key, size_ms: Some(size_ms) })
    }

    /// The key, then the session's end, then its start.
    pub fn session_windowed(key: Format) -> Format {
        Format::new(Windowed { key, size_ms: None })
    }
}

#[derive(Debug)]
struct Windowed {
    key: Format,
    /// `None` for sessions.
    size_ms: Option<i64>,
}

impl Codec for Windowed {
    fn window_bytes(&self) -> usize {
        size_of::<i64>() * if self.size_ms.is_some() { 1 } else { 2 }
    }

    fn uses_registry(&self) -> bool {
        self.key.uses_registry()
    }

    fn fetch(&self, purpose: Purpose<'_>) -> Option<Fetch<'_>> {
        self.key.fetch(purpose)
    }

    fn subject(&self) -> Option<(&str, Option<&str>)> {
        self.key.subject()
    }

    fn name(&self) -> String {
        match self.size_ms {
            Some(size_ms) => format!("windowed({}, {size_ms} ms)", self.key),
            None => format!("session({})", self.key),
        }
    }

    fn type_of(&self) -> Type {
        Window::key_type()
    }

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        let Some(length) = bytes.len().checked_sub(self.window_bytes()) else {
            return Err(FormatError::Codec(format!(
                "{} bytes are not a windowed key",
                bytes.len()
            )));
        };
        let mut times = bytes.slice(length..);
        let first = times.get_i64();
        let window = match self.size_ms {
            Some(size_ms) => Window { start_ms: first, end_ms: first.saturating_add(size_ms) },
            None => Window { start_ms: times.get_i64(), end_ms: first },
        };
        Ok(window.with_key(self.key.read(Some(&bytes.slice(..length)))?))
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
        let Some((key, window)) = Window::split_key(value) else {
            return Err(FormatError::Codec(format!("a {} is not a windowed key", value.type_of())));
        };
        if let Some(size_ms) =
            self.size_ms.filter(|ms| window.start_ms.saturating_add(*ms) != window.end_ms)
        {
            let Window { start_ms, end_ms } = window;
            return Err(FormatError::Codec(format!(
                "the window from {start_ms} to {end_ms} is not {size_ms} ms long: write it in the format of sessions"
            )));
        }
        let key = self.key.write(key)?.unwrap_or_default();
        let mut out = BytesMut::with_capacity(key.len() + self.window_bytes());
        out.put_slice(&key);
        if self.size_ms.is_none() {
            out.put_i64(window.end_ms);
        }
        out.put_i64(window.start_ms);
        Ok(out.freeze())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Serde;

    #[test]
    fn windowed_keys_match_kafka_encoding() {
        let key = Window { start_ms: 5, end_ms: 15 }.with_key(Value::text("k"));
        let time = Format::time_windowed(Serde::String.into(), 10);
        let session = Format::session_windowed(Serde::String.into());
        for (format, expected) in [
            (time, &b"k\0\0\0\0\0\0\0\x05"[..]),
            (session, b"k\0\0\0\0\0\0\0\x0f\0\0\0\0\0\0\0\x05"),
        ] {
            let bytes = format.write(&key).unwrap().unwrap();
            assert_eq!(bytes, expected);
            assert_eq!(format.read(Some(&bytes)), Ok(key.clone()));
            assert!(format.read(Some(&bytes.slice(2..))).is_err());
            assert!(format.write(&Value::text("k")).is_err());
        }
    }
}
