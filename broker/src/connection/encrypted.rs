//! Writes segments through TLS.
//!
//! Up to [`PIECE_BYTES`] go to rustls at once, whatever segments they are of: it cuts them into full records, and one system call writes
//! those. File ranges are read into a buffer of the thread, so a connection holds nothing but the records that its socket has not taken.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::os::unix::fs::FileExt;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use protocol::Segment;
use tokio::io::AsyncWrite;
use transport::Stream;

use super::output::MAX_SLICES;

/// As much as an encrypted [`Stream`] takes when nothing waits in it. A read of a cold file blocks for less than a `sendfile` does.
const PIECE_BYTES: usize = 128 * 1024;
/// Unused bytes at the front of the buffer. rustls copies from it to five bytes behind the start of a page, and AMD's processors copy
/// twenty times as slowly when the target's place in its page is just behind the source's (glibc's bug 30994).
const SKIPPED_BYTES: usize = 2048;

thread_local! {
    static FROM_FILES: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Writes a piece from the front of `segments`, and says how long it was. The stream has to be flushed in the end.
pub(super) fn poll_write(
    cx: &mut Context<'_>,
    stream: &mut Stream,
    segments: &VecDeque<Segment>,
) -> Poll<io::Result<usize>> {
    // What the stream did not take would have to be read again.
    ready!(Pin::new(&mut *stream).poll_flush(cx))?;
    FROM_FILES.with_borrow_mut(|buffer| {
        buffer.resize(SKIPPED_BYTES + PIECE_BYTES, 0);
        let (mut free, mut left) = (&mut buffer[SKIPPED_BYTES..], PIECE_BYTES);
        let mut slices = [IoSlice::new(&[]); MAX_SLICES];
        let mut count = 0;
        for (slice, segment) in slices.iter_mut().zip(segments) {
            let len = segment.len().min(left);
            *slice = match segment {
                Segment::Bytes(bytes) => IoSlice::new(&bytes[..len]),
                Segment::File(range) => {
                    let (read, rest) = std::mem::take(&mut free).split_at_mut(len);
                    free = rest;
                    range.file.read_exact_at(read, range.position)?;
                    IoSlice::new(read)
                }
            };
            (count, left) = (count + 1, left - len);
            if left == 0 {
                break;
            }
        }
        Pin::new(stream).poll_write_vectored(cx, &slices[..count])
    })
}
