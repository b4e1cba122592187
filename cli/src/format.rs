//! Key and value formats of `produce` and `consume`.

mod json;

use bytes::Bytes;
use clap::ValueEnum;

/// Human-readable formats compatible with Kafka's serializers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    // UTF-8 text. Doc comments on these variants would switch clap to its long help layout.
    String,
    // Kafka's Integer: 4 bytes, big-endian.
    Int,
    // Kafka's Long: 8 bytes, big-endian.
    Long,
    // Validated on input, compacted on output.
    Json,
    // Bytes as hexadecimal digits.
    Hex,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FormatError {
    #[error("'{0}' is not a whole number between -2^31 and 2^31 - 1")]
    Int(String),
    #[error("'{0}' is not a whole number between -2^63 and 2^63 - 1")]
    Long(String),
    #[error("'{text}' is not JSON: {reason}")]
    Json { text: String, reason: String },
    #[error("'{0}' is not an even number of hexadecimal digits")]
    Hex(String),
}

impl Format {
    /// Encodes `text` as record bytes.
    ///
    /// # Errors
    /// If `text` is invalid in this format.
    pub(crate) fn encode(self, text: &str) -> Result<Bytes, FormatError> {
        match self {
            Self::String => Ok(Bytes::copy_from_slice(text.as_bytes())),
            Self::Int => {
                let number: i32 =
                    text.trim().parse().map_err(|_| FormatError::Int(text.to_owned()))?;
                Ok(Bytes::copy_from_slice(&number.to_be_bytes()))
            }
            Self::Long => {
                let number: i64 =
                    text.trim().parse().map_err(|_| FormatError::Long(text.to_owned()))?;
                Ok(Bytes::copy_from_slice(&number.to_be_bytes()))
            }
            Self::Json => json::compact(text).map(Bytes::from).map_err(|error| FormatError::Json {
                text: text.to_owned(),
                reason: error.to_string(),
            }),
            Self::Hex => hex::decode(text.trim())
                .map(Bytes::from)
                .map_err(|_| FormatError::Hex(text.to_owned())),
        }
    }

    /// Decodes `bytes` as text. Invalid data is shown as `0x…` so that consuming can continue.
    pub(crate) fn decode(self, bytes: Option<&[u8]>) -> String {
        let Some(bytes) = bytes else { return "null".to_owned() };
        self.try_decode(bytes).unwrap_or_else(|| format!("0x{}", hex::encode(bytes)))
    }

    /// Decodes `bytes` as text, if they are valid in this format.
    pub(crate) fn try_decode(self, bytes: &[u8]) -> Option<String> {
        match self {
            Self::String => Some(String::from_utf8_lossy(bytes).into_owned()),
            Self::Int => bytes.try_into().ok().map(|raw| i32::from_be_bytes(raw).to_string()),
            Self::Long => bytes.try_into().ok().map(|raw| i64::from_be_bytes(raw).to_string()),
            Self::Json => std::str::from_utf8(bytes).ok().and_then(|text| json::compact(text).ok()),
            Self::Hex => Some(hex::encode(bytes)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_round_trip() {
        for (format, text, decoded) in [
            (Format::String, "žluťoučký", "žluťoučký"),
            (Format::Int, "-2147483648", "-2147483648"),
            (Format::Long, "-42", "-42"),
            (Format::Json, "{ \"a\": [1, 2] }", "{\"a\":[1,2]}"),
            (Format::Json, "{\"id\": 23958446825181076828}", "{\"id\":23958446825181076828}"),
            (Format::Hex, "00ffA0", "00ffa0"),
        ] {
            let bytes = format.encode(text).expect("valid");
            assert_eq!(format.decode(Some(&bytes)), decoded);
        }
        assert_eq!(Format::Long.encode("1").expect("valid").as_ref(), [0, 0, 0, 0, 0, 0, 0, 1]);
    }

    #[test]
    fn invalid_long_or_json_is_rejected_or_shown_as_hex() {
        assert_eq!(Format::Int.encode("2147483648"), Err(FormatError::Int("2147483648".into())));
        assert_eq!(Format::Long.encode("1.5"), Err(FormatError::Long("1.5".into())));
        assert!(matches!(Format::Json.encode("{"), Err(FormatError::Json { .. })));
        assert_eq!(Format::Hex.encode("abc"), Err(FormatError::Hex("abc".into())));
        assert_eq!(Format::Long.decode(Some(b"abc")), "0x616263");
        assert_eq!(Format::Json.decode(Some(b"{")), "0x7b");
        assert_eq!(Format::String.decode(None), "null");
    }
}
