use std::fmt;
use std::io::{BufRead, Read, Write};

use bytes::Bytes;

use super::{RecordsError, snappy};

const GZIP_LEVEL: u32 = 6;
const ZSTD_LEVEL: i32 = 3;

/// The codec of a batch's records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum Compression {
    /// No compression.
    #[default]
    None,
    /// RFC 1952.
    Gzip,
    /// Snappy. Written with xerial framing, and read with or without it.
    Snappy,
    /// LZ4 frames with independent blocks.
    Lz4,
    /// Zstandard.
    Zstd,
}

impl Compression {
    /// Parses bits 0 to 2 of a batch's attributes.
    ///
    /// # Errors
    /// [`RecordsError::UnknownCompression`] for codes past 4.
    pub fn from_code(code: i16) -> Result<Self, RecordsError> {
        match code {
            0 => Ok(Self::None),
            1 => Ok(Self::Gzip),
            2 => Ok(Self::Snappy),
            3 => Ok(Self::Lz4),
            4 => Ok(Self::Zstd),
            other => Err(RecordsError::UnknownCompression(other)),
        }
    }

    /// Returns the value for bits 0 to 2 of a batch's attributes.
    pub fn code(self) -> i16 {
        match self {
            Self::None => 0,
            Self::Gzip => 1,
            Self::Snappy => 2,
            Self::Lz4 => 3,
            Self::Zstd => 4,
        }
    }

    /// Returns the `compression.type` name: `none` (`uncompressed` on a topic), `gzip`, `snappy`,
    /// `lz4` or `zstd`.
    pub fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Gzip => "gzip",
            Self::Snappy => "snappy",
            Self::Lz4 => "lz4",
            Self::Zstd => "zstd",
        }
    }

    /// Parses a `compression.type`. Returns `None` for `producer` and unknown names.
    pub fn from_name(name: &str) -> Option<Self> {
        match name {
            "none" | "uncompressed" => Some(Self::None),
            "gzip" => Some(Self::Gzip),
            "snappy" => Some(Self::Snappy),
            "lz4" => Some(Self::Lz4),
            "zstd" => Some(Self::Zstd),
            _ => None,
        }
    }

    /// Compresses `data` into `out`. The level applies to gzip (1 to 9) and Zstandard (-131072 to
    /// 22).
    pub(super) fn compress(
        self,
        data: &[u8],
        level: Option<i32>,
        out: &mut Vec<u8>,
    ) -> Result<(), RecordsError> {
        let to_error = |e: &dyn fmt::Display| self.codec_error(e);
        match self {
            Self::None => out.extend_from_slice(data),
            Self::Gzip => {
                let level = level.and_then(|level| u32::try_from(level).ok());
                let level = flate2::Compression::new(level.unwrap_or(GZIP_LEVEL).min(9));
                let mut encoder = flate2::write::GzEncoder::new(out, level);
                encoder.write_all(data).map_err(|e| to_error(&e))?;
                encoder.finish().map_err(|e| to_error(&e))?;
            }
            Self::Snappy => snappy::compress(data, out).map_err(|e| to_error(&e))?,
            Self::Lz4 => {
                // Java reads independent blocks only.
                let info = lz4_flex::frame::FrameInfo::new()
                    .block_size(lz4_flex::frame::BlockSize::Max64KB)
                    .block_mode(lz4_flex::frame::BlockMode::Independent);
                let mut encoder = lz4_flex::frame::FrameEncoder::with_frame_info(info, out);
                encoder.write_all(data).map_err(|e| to_error(&e))?;
                encoder.finish().map_err(|e| to_error(&e))?;
            }
            Self::Zstd => {
                let level = level.unwrap_or(ZSTD_LEVEL);
                // Unlike a stream, this sizes the compressor's tables for the data.
                out.extend(zstd::bulk::compress(data, level).map_err(|e| to_error(&e))?);
            }
        }
        Ok(())
    }

    /// Decompresses to at most `limit` bytes. Uncompressed data is returned without a copy.
    ///
    /// # Errors
    /// [`RecordsError::Decompress`] for broken data, [`RecordsError::TooLarge`] past the limit.
    pub fn decompress(self, data: &Bytes, limit: usize) -> Result<Bytes, RecordsError> {
        if self == Self::None {
            return Ok(data.clone());
        }
        self.decompress_slice(data, limit).map(Bytes::from)
    }

    fn decompress_slice(self, data: &[u8], limit: usize) -> Result<Vec<u8>, RecordsError> {
        match self {
            Self::None => Ok(data.to_vec()),
            Self::Gzip => self.read_all(flate2::read::MultiGzDecoder::new(data), limit),
            Self::Snappy => snappy::decompress(data, limit),
            Self::Lz4 => self.read_blocks(lz4_flex::frame::FrameDecoder::new(data), limit),
            Self::Zstd => {
                self.check_zstd_frames(data)?;
                let decoder = zstd::stream::read::Decoder::with_buffer(data);
                self.read_all(decoder.map_err(|e| self.codec_error(&e))?, limit)
            }
        }
    }

    /// Rejects pre-0.8 zstd frames. Another crate enables the legacy decoders, which must not see
    /// untrusted input.
    fn check_zstd_frames(self, mut data: &[u8]) -> Result<(), RecordsError> {
        while !data.is_empty() {
            // Magic numbers of regular and skippable frames (RFC 8878).
            if !matches!(data, [0x28, 0xB5, 0x2F, 0xFD, ..] | [0x50..=0x5F, 0x2A, 0x4D, 0x18, ..]) {
                return Err(self.codec_error(&"unknown kind of frame"));
            }
            let length = zstd::zstd_safe::find_frame_compressed_size(data)
                .map_err(|code| self.codec_error(&zstd::zstd_safe::get_error_name(code)))?;
            data = data.get(length..).unwrap_or_default();
        }
        Ok(())
    }

    fn read_all(self, reader: impl Read, limit: usize) -> Result<Vec<u8>, RecordsError> {
        let mut out = Vec::new();
        let mut capped = reader.take(limit as u64 + 1);
        capped.read_to_end(&mut out).map_err(|e| self.codec_error(&e))?;
        if out.len() > limit {
            return Err(RecordsError::TooLarge { limit });
        }
        Ok(out)
    }

    /// Copies whole blocks, so that the output of a single block is allocated once.
    fn read_blocks(self, mut reader: impl BufRead, limit: usize) -> Result<Vec<u8>, RecordsError> {
        let mut out = Vec::new();
        loop {
            let block = reader.fill_buf().map_err(|e| self.codec_error(&e))?;
            let len = block.len();
            if len == 0 {
                return Ok(out);
            }
            if len > limit - out.len() {
                return Err(RecordsError::TooLarge { limit });
            }
            out.extend_from_slice(block);
            reader.consume(len);
        }
    }

    fn codec_error(self, reason: &dyn fmt::Display) -> RecordsError {
        RecordsError::Decompress { codec: self, reason: reason.to_string() }
    }
}

impl fmt::Display for Compression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zstd_accepts_multiple_frames_and_rejects_legacy_formats() {
        let frame = zstd::bulk::compress(b"ab", ZSTD_LEVEL).unwrap();
        let skipped = [0x50, 0x2A, 0x4D, 0x18, 1, 0, 0, 0, 9];
        let of_version_7 = [0x27, 0xB5, 0x2F, 0xFD, 0, 0, 0xC0, 0, 0];
        let read = |frames: &[&[u8]]| Compression::Zstd.decompress(&frames.concat().into(), 100);
        assert_eq!(read(&[&frame, &skipped, &frame]).unwrap(), "abab");
        assert!(read(&[&frame, &of_version_7]).is_err());
    }
}
