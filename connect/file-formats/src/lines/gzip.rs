//! Writes a single gzip member incrementally, without keeping a compressor between pieces.
//!
//! Several members would be simpler, but Java's reader may stop after one of them without an error.

use flate2::{Compress, Compression, Crc, FlushCompress};

use crate::FileError;

pub(super) const MAGIC: [u8; 2] = [0x1f, 0x8b];

/// After the magic bytes: deflate, no flags, no time, an unknown system.
const HEADER: [u8; 8] = [8, 0, 0, 0, 0, 0, 0, 255];

/// An empty block that is marked as the last.
const LAST_BLOCK: [u8; 2] = [3, 0];

#[derive(Debug)]
pub(super) struct Gzip {
    level: Compression,
    has_header: bool,
    crc: Crc,
}

impl Gzip {
    pub(super) fn new(level: Compression) -> Gzip {
        Gzip { level, has_header: false, crc: Crc::new() }
    }

    /// Appends self-contained blocks that end on a byte boundary.
    pub(super) fn append(&mut self, input: &[u8], out: &mut Vec<u8>) -> Result<(), FileError> {
        if !std::mem::replace(&mut self.has_header, true) {
            out.extend(MAGIC.into_iter().chain(HEADER));
        }
        if input.is_empty() {
            return Ok(());
        }
        self.crc.update(input);
        let mut compressor = Compress::new(self.level, false);
        loop {
            out.reserve(input.len() / 4 + 64);
            let rest = &input[compressor.total_in() as usize..];
            compressor
                .compress_vec(rest, out, FlushCompress::Sync)
                .map_err(FileError::unwritable)?;
            if compressor.total_in() == input.len() as u64 && out.len() < out.capacity() {
                return Ok(());
            }
        }
    }

    pub(super) fn end(self, out: &mut Vec<u8>) {
        out.extend(LAST_BLOCK);
        out.extend(self.crc.sum().to_le_bytes());
        out.extend(self.crc.amount().to_le_bytes());
    }
}
