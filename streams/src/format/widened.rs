//! Key format for co-partitioning with a topic whose format cannot represent every key.

use super::{Codec, Format, FormatError, Kind};
use crate::{Serde, Type, Value};
use bytes::Bytes;

impl Format {
    /// Extends this format with a fallback to the plain serde for keys that it cannot represent
    /// exactly. The name is unchanged, since representable keys keep their bytes and partition.
    pub(crate) fn widened(&self) -> Format {
        match &self.0 {
            Kind::Codec(codec) if codec.is_narrow() => Format::new(Widened {
                narrow: self.clone(),
                wide: Serde::for_type(&self.type_of()),
            }),
            _ => self.clone(),
        }
    }
}

#[derive(Debug)]
struct Widened {
    narrow: Format,
    wide: Serde,
}

impl Widened {
    /// Returns `None` if the narrow format rejects or alters the key.
    fn encode_losslessly(&self, key: &Value, wide: &Bytes) -> Option<Bytes> {
        let bytes = self.narrow.write(key).ok()??;
        let read = self.narrow.read(Some(&bytes)).ok()?;
        (self.wide.write(&read).ok()?? == *wide).then_some(bytes)
    }
}

impl Codec for Widened {
    fn name(&self) -> String {
        self.narrow.to_string()
    }

    fn type_of(&self) -> Type {
        self.narrow.type_of()
    }

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        self.wide.read(Some(bytes)).or_else(|_| self.narrow.read(Some(bytes)))
    }

    fn write(&self, key: &Value) -> Result<Bytes, FormatError> {
        let wide = self.wide.write(key)?.ok_or_else(|| FormatError::wrong_type(key, self))?;
        Ok(self.encode_losslessly(key, &wide).unwrap_or(wide))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_keys_round_trip_and_narrow_keys_keep_their_bytes() {
        let uuid = "123e4567-e89b-12d3-a456-426614174000";
        for (narrow, fits, other) in [
            (Format::int(), Value::Int(-7), Value::Int(5_000_000_000)),
            (Format::short(), Value::Int(7), Value::Int(40_000)),
            (Format::float(), Value::Double(0.5), Value::Double(0.1)),
            (Format::uuid(), Value::text(uuid), Value::text("guest")),
            (Format::uuid(), Value::text(uuid), Value::text(&uuid.to_uppercase())),
        ] {
            let format = narrow.widened();
            assert_eq!(format.write(&fits).unwrap(), narrow.write(&fits).unwrap());
            for key in [fits, other] {
                assert_eq!(format.read(format.write(&key).unwrap().as_ref()).unwrap(), key);
            }
        }
    }
}
