//! [`Socket`]: a client's connection with its buffers.

use std::io;
use std::time::Duration;

use bytes::BytesMut;
use sql_types::Error;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::timeout;

use crate::wire::{Output, Severity};

/// The free space for each read.
const READ_BYTES: usize = 8 << 10;
/// A buffer that has grown to this size is released when it is empty.
const MAX_RETAINED_BYTES: usize = 256 << 10;
/// The time for writing the last messages of a connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Reason why a connection ends.
#[derive(Debug)]
pub(crate) enum End {
    /// The client has disconnected or asked to.
    Disconnected,
    /// The client receives this error first.
    Fatal(Error),
}

impl From<io::Error> for End {
    fn from(error: io::Error) -> Self {
        tracing::debug!(%error, "a SQL connection failed");
        Self::Disconnected
    }
}

impl From<Error> for End {
    fn from(error: Error) -> Self {
        Self::Fatal(error)
    }
}

/// All methods are cancel-safe.
#[derive(Debug)]
pub(crate) struct Socket<S> {
    pub(crate) reader: Reader<S>,
    pub(crate) out: Output,
}

/// The part of a [`Socket`] that can read while messages are added to the output.
#[derive(Debug)]
pub(crate) struct Reader<S> {
    pub(crate) stream: S,
    pub(crate) input: BytesMut,
}

impl<S: AsyncRead + Unpin> Reader<S> {
    async fn read(&mut self) -> Result<(), End> {
        release_if_large(&mut self.input);
        self.input.reserve(READ_BYTES);
        match self.stream.read_buf(&mut self.input).await? {
            0 => Err(End::Disconnected),
            _ => Ok(()),
        }
    }

    /// Reads until `split` finds a message in the input.
    pub(crate) async fn receive<T>(
        &mut self,
        split: impl Fn(&mut BytesMut) -> Result<Option<T>, Error>,
    ) -> Result<T, End> {
        loop {
            match split(&mut self.input)? {
                Some(message) => return Ok(message),
                None => self.read().await?,
            }
        }
    }

    /// Waits until the client disconnects, and meanwhile buffers up to `max_bytes` of its input.
    /// Behind more input than that, only a failed write reveals the end.
    pub(crate) async fn disconnected(&mut self, max_bytes: usize) -> End {
        while self.input.len() < max_bytes {
            if let Err(end) = self.read().await {
                return end;
            }
        }
        std::future::pending().await
    }
}

impl<S: AsyncWrite + Unpin> Socket<S> {
    pub(crate) fn new(stream: S, input: BytesMut) -> Self {
        Self { reader: Reader { stream, input }, out: Output::default() }
    }

    /// Writes the output. Fails if the client accepts none of it for `stall_timeout`.
    pub(crate) async fn flush(&mut self, stall_timeout: Duration) -> io::Result<()> {
        let stream = &mut self.reader.stream;
        let buffer = self.out.start_flush();
        if buffer.is_empty() {
            return Ok(());
        }
        while !buffer.is_empty() {
            if timeout(stall_timeout, stream.write_buf(buffer)).await?? == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
        }
        release_if_large(buffer);
        timeout(stall_timeout, stream.flush()).await?
    }

    pub(crate) async fn close(mut self, end: End) {
        if let End::Fatal(error) = end {
            // The message can contain the client's text.
            tracing::debug!(code = error.state().code(), "closing a SQL connection");
            self.out.error(Severity::Fatal, &error, "");
        }
        let close = async {
            self.flush(CLOSE_TIMEOUT).await?;
            self.reader.stream.shutdown().await
        };
        // The client may be gone, and nothing else remains to be done.
        let _ = timeout(CLOSE_TIMEOUT, close).await;
    }
}

fn release_if_large(buffer: &mut BytesMut) {
    if buffer.is_empty() && buffer.try_reclaim(MAX_RETAINED_BYTES) {
        *buffer = BytesMut::new();
    }
}
