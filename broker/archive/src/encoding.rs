//! The encoding of everything but record batches: `VLTA`, the format version, a CRC-32C of the rest,
//! and JSON in one Zstandard frame.

use std::io::Read;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

const MAGIC: &[u8; 4] = b"VLTA";
const VERSION: u8 = 1;
const COMPRESSION_LEVEL: i32 = 1;
/// Limits the memory that a corrupt object can claim. A million partitions need less.
const MAX_JSON_BYTES: u64 = 2 << 30;

#[derive(Debug, thiserror::Error)]
pub(crate) enum DecodeError {
    #[error("it does not start with the archive's signature")]
    Signature,
    #[error("it has format version {0}")]
    Version(u8),
    #[error("its checksum does not match")]
    Checksum,
    #[error(transparent)]
    Compression(#[from] std::io::Error),
    #[error(transparent)]
    Json(#[from] serde_json::Error),
}

pub(crate) fn checksum(bytes: &[u8]) -> u32 {
    crc_fast::crc32_iscsi(bytes)
}

pub(crate) fn encode(value: &impl Serialize) -> Bytes {
    // Neither step can fail for plain structs in memory.
    let json = serde_json::to_vec(value).unwrap_or_default();
    let body = zstd::bulk::compress(&json, COMPRESSION_LEVEL).unwrap_or_default();
    [&MAGIC[..], &[VERSION], &checksum(&body).to_be_bytes(), &body].concat().into()
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    let rest = bytes.strip_prefix(MAGIC).ok_or(DecodeError::Signature)?;
    let (&version, rest) = rest.split_first().ok_or(DecodeError::Signature)?;
    if version != VERSION {
        return Err(DecodeError::Version(version));
    }
    let (crc, body) = rest.split_first_chunk().ok_or(DecodeError::Checksum)?;
    if u32::from_be_bytes(*crc) != checksum(body) {
        return Err(DecodeError::Checksum);
    }
    let mut json = Vec::new();
    zstd::Decoder::with_buffer(body)?.take(MAX_JSON_BYTES).read_to_end(&mut json)?;
    Ok(serde_json::from_slice(&json)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_every_changed_bit_and_truncation() {
        let value = vec!["topic".to_owned(); 20];
        let encoded = encode(&value);
        assert_eq!(decode::<Vec<String>>(&encoded).unwrap(), value);
        for bit in 0..encoded.len() * 8 {
            let mut changed = encoded.to_vec();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert!(decode::<Vec<String>>(&changed).is_err(), "bit {bit}");
            assert!(decode::<Vec<String>>(&encoded[..bit / 8]).is_err(), "byte {}", bit / 8);
        }
    }
}
