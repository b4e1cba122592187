//! Avro's object container files: a header with the schema, then blocks of values, each followed by
//! the header's marker.

mod header;
mod reader;
mod writer;

use std::io::Write;

use bytes::Bytes;

pub(crate) use self::reader::Reader;
pub(crate) use self::writer::{Plan, Writer};
use crate::{FileError, compression};

const MAGIC: &[u8] = b"Obj\x01";
const SCHEMA_KEY: &[u8] = b"avro.schema";
const CODEC_KEY: &[u8] = b"avro.codec";

type Marker = [u8; 16];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Codec {
    Null,
    Deflate,
    Snappy,
    Zstandard,
}

impl Codec {
    pub(crate) const ALL: [Codec; 4] =
        [Codec::Null, Codec::Deflate, Codec::Snappy, Codec::Zstandard];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Codec::Null => "null",
            Codec::Deflate => "deflate",
            Codec::Snappy => "snappy",
            Codec::Zstandard => "zstandard",
        }
    }

    fn compress(self, block: Vec<u8>) -> std::io::Result<Vec<u8>> {
        match self {
            Codec::Null => Ok(block),
            Codec::Deflate => {
                let mut encoder =
                    flate2::write::DeflateEncoder::new(Vec::new(), Default::default());
                encoder.write_all(&block)?;
                encoder.finish()
            }
            Codec::Snappy => {
                let mut compressed = snap::raw::Encoder::new().compress_vec(&block)?;
                compressed.extend(checksum(&block));
                Ok(compressed)
            }
            Codec::Zstandard => zstd::bulk::compress(&block, zstd::DEFAULT_COMPRESSION_LEVEL),
        }
    }

    fn decompress(self, block: Bytes) -> Result<Bytes, FileError> {
        let uncompressed = match self {
            Codec::Null => return Ok(block),
            Codec::Deflate => compression::inflate(&block)?,
            Codec::Zstandard => compression::unzstd(&block)?,
            Codec::Snappy => {
                let invalid = || FileError::damaged("a block has a wrong checksum");
                let (compressed, expected_crc) = block.split_last_chunk().ok_or_else(invalid)?;
                let uncompressed = compression::unsnappy(compressed)?;
                if checksum(&uncompressed) != *expected_crc {
                    return Err(invalid());
                }
                uncompressed
            }
        };
        Ok(uncompressed.into())
    }
}

fn checksum(uncompressed: &[u8]) -> [u8; 4] {
    let mut crc = flate2::Crc::new();
    crc.update(uncompressed);
    crc.sum().to_be_bytes()
}
