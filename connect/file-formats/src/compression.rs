//! Block and page decompression, with output limited to [`MAX_BLOCK_BYTES`].

use std::io::Read;

use crate::FileError;
use crate::reader::MAX_BLOCK_BYTES;

pub(crate) fn inflate(bytes: &[u8]) -> Result<Vec<u8>, FileError> {
    read_bounded(flate2::bufread::DeflateDecoder::new(bytes))
}

pub(crate) fn gunzip(bytes: &[u8]) -> Result<Vec<u8>, FileError> {
    read_bounded(flate2::bufread::MultiGzDecoder::new(bytes))
}

pub(crate) fn unzstd(bytes: &[u8]) -> Result<Vec<u8>, FileError> {
    read_bounded(zstd::Decoder::with_buffer(bytes).map_err(FileError::damaged)?)
}

pub(crate) fn unsnappy(bytes: &[u8]) -> Result<Vec<u8>, FileError> {
    if snap::raw::decompress_len(bytes).map_err(FileError::damaged)? > MAX_BLOCK_BYTES {
        return Err(too_large());
    }
    snap::raw::Decoder::new().decompress_vec(bytes).map_err(FileError::damaged)
}

/// LZ4 blocks do not store their decompressed size, so the buffer doubles until it fits.
pub(crate) fn unlz4(bytes: &[u8]) -> Result<Vec<u8>, FileError> {
    let mut capacity = (bytes.len() * 4 + 64).min(MAX_BLOCK_BYTES);
    loop {
        match lz4_flex::block::decompress(bytes, capacity) {
            Err(lz4_flex::block::DecompressError::OutputTooSmall { .. }) => {}
            result => return result.map_err(FileError::damaged),
        }
        if capacity == MAX_BLOCK_BYTES {
            return Err(too_large());
        }
        capacity = (capacity * 2).min(MAX_BLOCK_BYTES);
    }
}

fn read_bounded(decoder: impl Read) -> Result<Vec<u8>, FileError> {
    let mut decompressed = Vec::new();
    decoder
        .take(MAX_BLOCK_BYTES as u64 + 1)
        .read_to_end(&mut decompressed)
        .map_err(FileError::damaged)?;
    if decompressed.len() > MAX_BLOCK_BYTES {
        return Err(too_large());
    }
    Ok(decompressed)
}

fn too_large() -> FileError {
    FileError::too_large("a decompressed block", MAX_BLOCK_BYTES)
}
