//! The bytes of a file, decompressed a little at a time if it is gzipped.

use std::io::Write;

use bytes::{Bytes, BytesMut};
use flate2::write::MultiGzDecoder;

use super::gzip;
use crate::reader::Window;
use crate::{FileError, Next};

/// Compressed bytes processed per step. They can expand a thousandfold.
const STEP_BYTES: usize = 4 << 10;

#[derive(Debug)]
pub(super) struct Decompressor {
    window: Window,
    /// Whether gzip detection is pending.
    should_detect_gzip: bool,
    gzip: Option<Box<MultiGzDecoder<Vec<u8>>>>,
}

impl Decompressor {
    /// Detects gzip from the first bytes if `gzipped` is `None`.
    pub(super) fn new(length: u64, gzipped: Option<bool>) -> Decompressor {
        let gzip = (gzipped == Some(true) && length > 0).then(decoder);
        Decompressor { window: Window::new(length), should_detect_gzip: gzipped.is_none(), gzip }
    }

    pub(super) fn supply(&mut self, bytes: Bytes) {
        if std::mem::take(&mut self.should_detect_gzip) && bytes.starts_with(&gzip::MAGIC) {
            self.gzip = Some(decoder());
        }
        self.window.supply(bytes);
    }

    /// Advances one step, possibly appending to `out`. Otherwise requests input or reports EOF.
    pub(super) fn step(&mut self, out: &mut BytesMut) -> Result<Option<Next>, FileError> {
        let input = &mut self.window.bytes;
        if !input.is_empty() {
            let Some(gzip) = &mut self.gzip else {
                out.extend_from_slice(&std::mem::take(input));
                return Ok(None);
            };
            let step = input.split_to(input.len().min(STEP_BYTES));
            gzip.write_all(&step).map_err(FileError::damaged)?;
            out.extend_from_slice(gzip.get_ref());
            gzip.get_mut().clear();
            return Ok(None);
        }
        if let Some(request) = self.window.request(0) {
            return Ok(Some(request));
        }
        let Some(gzip) = self.gzip.take() else { return Ok(Some(Next::End)) };
        out.extend_from_slice(&gzip.finish().map_err(FileError::damaged)?);
        Ok(None)
    }
}

fn decoder() -> Box<MultiGzDecoder<Vec<u8>>> {
    Box::new(MultiGzDecoder::new(Vec::new()))
}
